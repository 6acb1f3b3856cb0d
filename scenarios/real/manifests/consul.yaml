# Three servers of Consul. Each looks for a private address among its interfaces, since no setting gives it one.
apiVersion: v1
kind: Service
metadata:
  name: consul
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: consul}
  ports:
  - {name: http, port: 8500}
  - {name: server, port: 8300}
  - {name: gossip-tcp, port: 8301}
  - {name: gossip-udp, port: 8301, protocol: UDP}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: consul
spec:
  serviceName: consul
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: consul}
  template:
    metadata:
      labels: {app: consul}
    spec:
      containers:
      - name: consul
        image: consul:1.7
        command:
        - consul
        - agent
        - -server
        - -bootstrap-expect=3
        - -data-dir=/consul/data
        - -client=0.0.0.0
        # A pod knows its own name before the DNS knows any. Given the pods' names, each server would join only itself.
        - -retry-join=consul.default.svc.cluster.local
        - -retry-interval=2s
        - -hcl=disable_update_check=true
        # Otherwise the leader removes a failed server within 10 s, and the lists show it as "left".
        - -hcl=autopilot{cleanup_dead_servers=false}
        ports:
        - {name: http, containerPort: 8500}
        - {name: server, containerPort: 8300}
        - {name: gossip-tcp, containerPort: 8301}
        - {name: gossip-udp, containerPort: 8301, protocol: UDP}
        readinessProbe:
          httpGet: {path: /v1/status/leader, port: http}
          periodSeconds: 2
        volumeMounts:
        - {name: data, mountPath: /consul/data}
      volumes:
      - {name: data, emptyDir: {}}
