# A pod in which a person tries the other applications.
apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - {name: client, image: "redis:debian", command: [sleep, "3600"]}
