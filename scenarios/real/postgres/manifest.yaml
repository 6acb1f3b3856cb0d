# One PostgreSQL server. The hunt brings the ConfigMap `settings`.
apiVersion: v1
kind: Service
metadata: {name: postgres}
spec:
  clusterIP: None
  selector: {app: postgres}
  ports: [{name: client, port: 5432}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: postgres-init}
data:
  # The image's set-up does not sync all that it writes. An early power cut would take pg_hba.conf, and lock the clients out.
  sync.sh: sync
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: postgres}
spec:
  serviceName: postgres
  replicas: 1
  selector: {matchLabels: {app: postgres}}
  template:
    metadata: {labels: {app: postgres}}
    spec:
      terminationGracePeriodSeconds: 3
      containers:
      - name: postgres
        image: postgres:16
        args: [-c, synchronous_commit=$(SYNCHRONOUS_COMMIT), -c, shared_buffers=16MB]
        envFrom: [{configMapRef: {name: settings}}]
        env:
        - {name: POSTGRES_PASSWORD, value: not-a-secret}
        - {name: PGDATA, value: /var/lib/postgresql/data/pgdata}
        readinessProbe:
          # It asks over TCP, because the server that runs during the set-up listens on the Unix socket only.
          exec: {command: [pg_isready, --host=127.0.0.1, --username=postgres]}
          periodSeconds: 1
          timeoutSeconds: 3
        volumeMounts:
        - {name: data, mountPath: /var/lib/postgresql/data}
        - {name: init, mountPath: /docker-entrypoint-initdb.d}
      volumes: [{name: init, configMap: {name: postgres-init}}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
