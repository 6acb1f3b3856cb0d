# Makes the server of postgres-replica.yaml a primary, as an operator or Patroni would at a failover.
apiVersion: batch/v1
kind: Job
metadata: {name: promote}
spec:
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: psql
        image: postgres:16
        command: [psql, --host, replica, --username, postgres, --command, SELECT pg_promote()]
        env:
        - {name: PGPASSWORD, valueFrom: {secretKeyRef: {name: postgres, key: password}}}
