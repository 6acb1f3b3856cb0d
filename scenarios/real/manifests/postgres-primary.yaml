# One PostgreSQL server behind the Service `primary`. It accepts replicas, and does not wait for them at a commit.
apiVersion: v1
kind: Secret
metadata: {name: postgres}
stringData: {password: not-a-secret}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: postgres-init}
data:
  replication.sh: |
    echo "host replication all all scram-sha-256" >>"$PGDATA/pg_hba.conf"
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: primary}
spec:
  serviceName: primary
  replicas: 1
  selector: {matchLabels: {app: primary}}
  template:
    metadata: {labels: {app: primary}}
    spec:
      containers:
      - name: postgres
        image: postgres:16
        # The clients work on few rows and often deadlock. By default the server would look for that only after 1 s.
        args: [-c, deadlock_timeout=50ms]
        env:
        - {name: POSTGRES_PASSWORD, valueFrom: {secretKeyRef: {name: postgres, key: password}}}
        - {name: PGDATA, value: /var/lib/postgresql/data/pgdata}
        ports: [{containerPort: 5432}]
        # The image first starts a server for its init scripts, which does not listen on TCP.
        readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 1, timeoutSeconds: 5}
        volumeMounts:
        - {name: data, mountPath: /var/lib/postgresql/data}
        - {name: init, mountPath: /docker-entrypoint-initdb.d}
      volumes:
      - {name: init, configMap: {name: postgres-init}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: primary}
spec:
  selector: {app: primary}
  ports: [{port: 5432}]
