replicas: 2
leaseSeconds: 6
failurePolicy: Fail
