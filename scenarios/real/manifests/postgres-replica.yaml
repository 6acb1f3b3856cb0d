# An asynchronous replica of postgres-primary.yaml, behind the Service `replica`.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: replica}
spec:
  serviceName: replica
  replicas: 1
  selector: {matchLabels: {app: replica}}
  template:
    metadata: {labels: {app: replica}}
    spec:
      initContainers:
      - name: copy
        image: postgres:16
        command:
        - sh
        - -c
        - |
          [ -s "$PGDATA/PG_VERSION" ] ||
            until pg_basebackup --host primary --username postgres --pgdata "$PGDATA" --write-recovery-conf --checkpoint fast
            do sleep 1; done
        env:
        - {name: PGPASSWORD, valueFrom: {secretKeyRef: {name: postgres, key: password}}}
        - {name: PGDATA, value: /var/lib/postgresql/data/pgdata}
        volumeMounts:
        - {name: data, mountPath: /var/lib/postgresql/data}
      containers:
      - name: postgres
        image: postgres:16
        args: [-c, deadlock_timeout=50ms]
        env:
        - {name: PGDATA, value: /var/lib/postgresql/data/pgdata}
        ports: [{containerPort: 5432}]
        readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 1, timeoutSeconds: 5}
        volumeMounts:
        - {name: data, mountPath: /var/lib/postgresql/data}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: replica}
spec:
  selector: {app: replica}
  ports: [{port: 5432}]
