# A replica set of three members, and a Job that initiates it.
apiVersion: v1
kind: Service
metadata:
  name: mongo
spec:
  clusterIP: None
  selector: {app: mongo}
  ports:
  - {name: mongo, port: 27017}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mongo
spec:
  serviceName: mongo
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: mongo}
  template:
    metadata:
      labels: {app: mongo}
    spec:
      containers:
      - name: mongo
        image: mongo:5.0
        command: [mongod, --replSet=rs, --bind_ip_all, --wiredTigerCacheSizeGB=0.25, --enableFreeMonitoring=off, --quiet]
        ports:
        - {name: mongo, containerPort: 27017}
        readinessProbe:
          tcpSocket: {port: mongo}
          periodSeconds: 2
        volumeMounts:
        - {name: data, mountPath: /data/db}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 1Gi}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: initiate
spec:
  template:
    spec:
      restartPolicy: OnFailure
      containers:
      - name: initiate
        image: mongo:5.0
        command: [sh, -c, 'until mongo --quiet --host mongo-0.mongo --eval "$SCRIPT"; do sleep 2; done']
        env:
        - name: SCRIPT
          value: |
            const members = [0, 1, 2].map(id => ({_id: id, host: `mongo-${id}.mongo:27017`}));
            const answer = rs.initiate({_id: "rs", members});
            print(answer.errmsg || "initiated");
            quit(answer.ok || answer.codeName == "AlreadyInitialized" ? 0 : 1);
