# A cluster of three RabbitMQ nodes.
apiVersion: v1
kind: Service
metadata: {name: rabbitmq}
spec:
  clusterIP: None
  publishNotReadyAddresses: true    # the members need each other's names to become ready
  selector: {app: rabbitmq}
  ports: [{name: amqp, port: 5672}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: rabbitmq}
data:
  enabled_plugins: "[]."
  rabbitmq.conf: |
    log.console = true
    log.file = false
    load_definitions = /etc/rabbitmq/definitions.json
    # With the default of 60 s, the nodes would not notice a short partition.
    net_ticktime = 4
    cluster_partition_handling = autoheal
    cluster_formation.peer_discovery_backend = classic_config
    cluster_formation.discovery_retry_limit = 2
    cluster_formation.classic_config.nodes.0 = rabbit@rabbitmq-0.rabbitmq.default.svc.cluster.local
    cluster_formation.classic_config.nodes.1 = rabbit@rabbitmq-1.rabbitmq.default.svc.cluster.local
    cluster_formation.classic_config.nodes.2 = rabbit@rabbitmq-2.rabbitmq.default.svc.cluster.local
  definitions.json: |
    {
      "vhosts": [{"name": "/"}],
      "users": [{"name": "client", "password": "not-a-secret", "tags": ""}],
      "permissions": [{"vhost": "/", "user": "client", "configure": ".*", "write": ".*", "read": ".*"}],
      "policies": [
        {"vhost": "/", "name": "mirrored", "pattern": "^classic-", "apply-to": "queues",
         "definition": {"ha-mode": "all", "ha-sync-mode": "automatic"}}
      ]
    }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: rabbitmq}
spec:
  serviceName: rabbitmq
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: rabbitmq}}
  template:
    metadata: {labels: {app: rabbitmq}}
    spec:
      terminationGracePeriodSeconds: 3
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: rabbitmq}}}
      containers:
      - name: rabbitmq
        image: rabbitmq:3.10
        env:
        - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: RABBITMQ_NODENAME, value: rabbit@$(POD).rabbitmq.default.svc.cluster.local}
        - {name: RABBITMQ_USE_LONGNAME, value: "true"}
        - {name: RABBITMQ_ERLANG_COOKIE, value: not-a-secret}
        # One scheduler that does not spin while it waits leaves the processors to the other nodes.
        # net_setuptime limits how long a node stalls when it calls one that is cut off.
        - {name: RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS, value: +S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none -kernel net_setuptime 2}
        startupProbe:
          # A node does not sync all that it writes at its start. This does, as soon as port 5672 (hexadecimal 1628) is open.
          exec: {command: [sh, -c, 'grep -q ":1628 " /proc/net/tcp* && find /var/lib/rabbitmq/mnesia -type f -exec sync {} +']}
          periodSeconds: 1
          timeoutSeconds: 10
          failureThreshold: 300
        # A node opens this port last, when it has joined the cluster.
        readinessProbe: {tcpSocket: {port: 5672}, periodSeconds: 1, timeoutSeconds: 3, failureThreshold: 1}
        volumeMounts:
        - {name: data, mountPath: /var/lib/rabbitmq/mnesia}
        - {name: config, mountPath: /etc/rabbitmq}
      volumes: [{name: config, configMap: {name: rabbitmq}}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
