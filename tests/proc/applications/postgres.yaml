# PostgreSQL with a primary, db-0, and a replica. An init container takes its role from its host name.
apiVersion: v1
kind: Secret
metadata: {name: db}
stringData: {password: open-sesame}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: db-scripts}
data:
  role.sh: |
    ordinal=$(hostname | sed 's/.*-//')
    echo "my ordinal is $ordinal"
    if [ "$ordinal" != 0 ] && [ ! -s "$PGDATA/PG_VERSION" ]; then
        until pg_basebackup --host db-0.db --username postgres --pgdata "$PGDATA" \
            --write-recovery-conf --checkpoint fast --no-sync; do sleep 1; done
    fi
  replication.sh: |
    echo "host replication all all scram-sha-256" >>"$PGDATA/pg_hba.conf"
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  replicas: 2
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {labelSelector: {matchLabels: {app: db}}, topologyKey: kubernetes.io/hostname}
      initContainers:
        - name: role
          image: postgres:debian
          command: [sh, -e, /scripts/role.sh]
          env: [{name: PGPASSWORD, valueFrom: {secretKeyRef: {name: db, key: password}}}]
          volumeMounts:
            - {name: data, mountPath: /var/lib/postgresql/data}
            - {name: scripts, mountPath: /scripts}
      containers:
        - name: postgres
          image: postgres:debian
          args: [-c, fsync=off]
          env: [{name: POSTGRES_PASSWORD, valueFrom: {secretKeyRef: {name: db, key: password}}}]
          ports: [{containerPort: 5432}]
          startupProbe:
            exec: {command: [pg_isready, --host, 127.0.0.1, --username, postgres]}
            periodSeconds: 1
            timeoutSeconds: 30
            failureThreshold: 300
          readinessProbe:
            exec: {command: [pg_isready, --host, 127.0.0.1, --username, postgres]}
            timeoutSeconds: 30
          volumeMounts:
            - {name: data, mountPath: /var/lib/postgresql/data}
            - {name: scripts, mountPath: /docker-entrypoint-initdb.d/replication.sh, subPath: replication.sh}
      volumes:
        - {name: scripts, configMap: {name: db-scripts}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec:
  clusterIP: None
  selector: {app: db}
  ports: [{port: 5432}]
