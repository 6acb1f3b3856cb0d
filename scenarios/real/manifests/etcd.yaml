# Three members of etcd. Their data lasts as long as their pods do.
apiVersion: v1
kind: Service
metadata:
  name: etcd
spec:
  clusterIP: None
  # A member is ready only with a majority, and it needs the others' names to find one.
  publishNotReadyAddresses: true
  selector: {app: etcd}
  ports:
  - {name: client, port: 2379}
  - {name: peer, port: 2380}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
spec:
  serviceName: etcd
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: etcd}
  template:
    metadata:
      labels: {app: etcd}
    spec:
      containers:
      - name: etcd
        image: gcr.io/etcd-development/etcd:v3.5.21
        command:
        - /usr/local/bin/etcd
        - --name=$(POD)
        - --data-dir=/data/etcd
        - --listen-client-urls=http://0.0.0.0:2379
        - --advertise-client-urls=http://$(POD).etcd:2379
        - --listen-peer-urls=http://0.0.0.0:2380
        - --initial-advertise-peer-urls=http://$(POD).etcd:2380
        - --initial-cluster=etcd-0=http://etcd-0.etcd:2380,etcd-1=http://etcd-1.etcd:2380,etcd-2=http://etcd-2.etcd:2380
        - --pre-vote=true
        # Three times the defaults, so that a busy machine does not cost the cluster its leader.
        - --heartbeat-interval=300
        - --election-timeout=3000
        env:
        - name: POD
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        - {name: ETCDCTL_DIAL_TIMEOUT, value: 10s}
        - {name: ETCDCTL_COMMAND_TIMEOUT, value: 10s}
        ports:
        - {name: client, containerPort: 2379}
        - {name: peer, containerPort: 2380}
        readinessProbe:
          httpGet: {path: /health, port: client}
          periodSeconds: 1
        volumeMounts:
        - {name: data, mountPath: /data}
      volumes:
      - {name: data, emptyDir: {}}
