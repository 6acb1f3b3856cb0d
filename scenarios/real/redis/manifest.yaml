# One Redis server with an append-only file. The hunt brings the ConfigMap `settings`.
apiVersion: v1
kind: Service
metadata: {name: redis}
spec:
  clusterIP: None
  selector: {app: redis}
  ports: [{name: client, port: 6379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: redis}
spec:
  serviceName: redis
  replicas: 1
  selector: {matchLabels: {app: redis}}
  template:
    metadata: {labels: {app: redis}}
    spec:
      terminationGracePeriodSeconds: 3
      containers:
      - name: redis
        image: redis:7
        args: [--appendonly, "yes", --appendfsync, $(APPENDFSYNC)]
        envFrom: [{configMapRef: {name: settings}}]
        readinessProbe:
          exec: {command: [sh, -c, redis-cli ping | grep -q PONG]}
          periodSeconds: 1
          timeoutSeconds: 3
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
