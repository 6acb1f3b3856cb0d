# Three Redis servers and three sentinels. redis-0 begins as the master. The scenario brings the ConfigMap `redis`.
# Redis and Sentinel record failovers in their configuration files, which last as long as the pod.
apiVersion: v1
kind: Service
metadata: {name: redis}
spec:
  clusterIP: None
  selector: {app: redis}
  ports: [{port: 6379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: redis}
spec:
  serviceName: redis
  replicas: 3
  selector: {matchLabels: {app: redis}}
  template:
    metadata: {labels: {app: redis}}
    spec:
      containers:
      - name: redis
        image: redis:7
        env: [{name: FIRST, value: redis-0.redis.default.svc.cluster.local.}]
        command:
        - sh
        - -ec
        - |
          if [ ! -f redis.conf ]; then
            role=
            if [ "$HOSTNAME" != redis-0 ]; then
              until master=$(getent hosts "$FIRST"); do sleep 1; done
              role="replicaof ${master%% *} 6379"
            fi
            { cat /etc/redis/redis.conf; echo; echo "$role"; } >redis.conf
          fi
          exec docker-entrypoint.sh redis-server /data/redis.conf
        ports: [{containerPort: 6379}]
        volumeMounts:
        - {name: data, mountPath: /data}
        - {name: config, mountPath: /etc/redis}
      volumes:
      - {name: data, emptyDir: {}}
      - {name: config, configMap: {name: redis}}
---
apiVersion: v1
kind: Service
metadata: {name: sentinel}
spec:
  clusterIP: None
  selector: {app: sentinel}
  ports: [{port: 26379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: sentinel}
spec:
  serviceName: sentinel
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: sentinel}}
  template:
    metadata: {labels: {app: sentinel}}
    spec:
      containers:
      - name: sentinel
        image: redis:7
        env: [{name: FIRST, value: redis-0.redis.default.svc.cluster.local.}]
        command:
        - sh
        - -ec
        - |
          if [ ! -f sentinel.conf ]; then
            # A sentinel that starts before the replicas would learn of them only ten seconds later.
            until redis-cli -h "$FIRST" info replication | grep -q connected_slaves:2; do sleep 1; done
            master=$(getent hosts "$FIRST")
            cat >sentinel.conf <<END
          sentinel monitor mymaster ${master%% *} 6379 2
          sentinel down-after-milliseconds mymaster 8000
          sentinel failover-timeout mymaster 10000
          END
          fi
          exec docker-entrypoint.sh redis-server /data/sentinel.conf --sentinel
        ports: [{containerPort: 26379}]
        volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, emptyDir: {}}]
