# An ensemble of three ZooKeeper servers.
apiVersion: v1
kind: Service
metadata: {name: zookeeper}
spec:
  clusterIP: None
  publishNotReadyAddresses: true    # the members need each other's names to become ready
  selector: {app: zookeeper}
  ports: [{name: client, port: 2181}, {name: peer, port: 2888}, {name: election, port: 3888}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: zookeeper}
data:
  zoo.cfg: |
    dataDir=/data
    clientPort=2181
    tickTime=1000
    initLimit=10
    syncLimit=5
    preAllocSize=1024
    fastleader.maxNotificationInterval=2000
    quorumListenOnAllIPs=true
    admin.enableServer=false
    server.1=zookeeper-0.zookeeper:2888:3888
    server.2=zookeeper-1.zookeeper:2888:3888
    server.3=zookeeper-2.zookeeper:2888:3888
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: zookeeper}
spec:
  serviceName: zookeeper
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: zookeeper}}
  template:
    metadata: {labels: {app: zookeeper}}
    spec:
      terminationGracePeriodSeconds: 3
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: zookeeper}}}
      containers:
      - name: zookeeper
        image: zookeeper:3.8
        command: [sh, -ec, 'echo $((${HOSTNAME##*-} + 1)) >/data/myid; exec zkServer.sh start-foreground']
        env:
        # A pod that is replaced has a new address, so the JVM must not remember the old one.
        - {name: JVMFLAGS, value: -Xmx96m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dsun.net.inetaddr.ttl=1}
        startupProbe:
          # ZooKeeper does not sync its first snapshot, and never starts again if a power cut takes it.
          exec: {command: [sh, -c, test -s /data/version-2/currentEpoch && sync /data/version-2/snapshot.*]}
          periodSeconds: 1
          timeoutSeconds: 3
          failureThreshold: 120
        readinessProbe:
          # A server has a mode only while it is part of a quorum.
          exec: {command: [sh, -c, echo srvr | nc -w 2 127.0.0.1 2181 | grep -q Mode]}
          periodSeconds: 2
          timeoutSeconds: 3
          failureThreshold: 1
        volumeMounts:
        - {name: data, mountPath: /data}
        - {name: config, mountPath: /conf/zoo.cfg, subPath: zoo.cfg}
      volumes: [{name: config, configMap: {name: zookeeper}}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
