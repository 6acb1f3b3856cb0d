# A replica set of three members, and a Job that initiates it.
apiVersion: v1
kind: Service
metadata: {name: mongodb}
spec:
  clusterIP: None
  publishNotReadyAddresses: true    # the members need each other's names to become ready
  selector: {app: mongodb}
  ports: [{name: client, port: 27017}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: initiate}
spec:
  template:
    spec:
      restartPolicy: OnFailure
      containers:
      - name: initiate
        image: mongo:5.0
        command: [sh, -c, 'until mongo --quiet --host mongodb-0.mongodb --eval "$SCRIPT"; do sleep 2; done']
        env:
        - name: SCRIPT
          value: |
            const members = [0, 1, 2].map(id => ({_id: id, host: `mongodb-${id}.mongodb:27017`}));
            const settings = {electionTimeoutMillis: 3000, heartbeatIntervalMillis: 500};  // so that short faults cause elections
            const answer = rs.initiate({_id: "rs", members, settings});
            quit(answer.ok || answer.codeName == "AlreadyInitialized" ? 0 : 1);
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: mongodb}
spec:
  serviceName: mongodb
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: mongodb}}
  template:
    metadata: {labels: {app: mongodb}}
    spec:
      terminationGracePeriodSeconds: 3
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: mongodb}}}
      containers:
      - name: mongodb
        image: mongo:5.0
        args:
        - mongod
        - --replSet=rs
        - --bind_ip_all
        - --quiet
        - --wiredTigerCacheSizeGB=0.25
        - --enableFreeMonitoring=off
        - --setParameter=diagnosticDataCollectionEnabled=false
        - --setParameter=shutdownTimeoutMillisForSignaledShutdown=1000
        readinessProbe:
          exec:
            command: [mongo, --quiet, --eval, 'const me = db.hello(); quit(me.primary && (me.isWritablePrimary || me.secondary) ? 0 : 1)']
          periodSeconds: 4
          timeoutSeconds: 8
          failureThreshold: 1
        volumeMounts: [{name: data, mountPath: /data/db}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
