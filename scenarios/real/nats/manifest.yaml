# Three NATS servers with JetStream. The hunt brings the ConfigMap `settings`.
apiVersion: v1
kind: Service
metadata: {name: nats}
spec:
  clusterIP: None
  publishNotReadyAddresses: true    # the members need each other's names to become ready
  selector: {app: nats}
  ports: [{name: client, port: 4222}, {name: cluster, port: 6222}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: nats}
data:
  nats.conf: |
    server_name: $POD
    http_port: 8222
    jetstream {
      store_dir: /data
      sync_interval: $SYNC_INTERVAL
    }
    cluster {
      name: nats
      port: 6222
      no_advertise: true
      routes: ["nats://nats-0.nats:6222", "nats://nats-1.nats:6222", "nats://nats-2.nats:6222"]
    }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: nats}
spec:
  serviceName: nats
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: nats}}
  template:
    metadata: {labels: {app: nats}}
    spec:
      terminationGracePeriodSeconds: 3
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: nats}}}
      containers:
      - name: nats
        image: nats:2.10
        args: [--config, /etc/nats/nats.conf]
        envFrom: [{configMapRef: {name: settings}}]
        env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
        readinessProbe: {httpGet: {path: /healthz, port: 8222}, periodSeconds: 1, timeoutSeconds: 3}
        volumeMounts:
        - {name: data, mountPath: /data}
        - {name: config, mountPath: /etc/nats}
      volumes: [{name: config, configMap: {name: nats}}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
