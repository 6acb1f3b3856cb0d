# Three Redis servers, each with a sentinel beside it. Both record failovers in their configuration files, which lie on the claim.
apiVersion: v1
kind: Service
metadata: {name: redis}
spec:
  clusterIP: None
  publishNotReadyAddresses: true    # the members need each other's names to become ready
  selector: {app: redis}
  ports: [{name: client, port: 6379}, {name: sentinel, port: 26379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: redis}
spec:
  serviceName: redis
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: redis}}
  template:
    metadata: {labels: {app: redis}}
    spec:
      terminationGracePeriodSeconds: 3
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: redis}}}
      containers:
      - name: redis
        image: redis:7
        command:
        - sh
        - -ec
        - |
          if [ ! -s redis.conf ]; then
            echo "replica-announce-ip $HOSTNAME.redis" >redis.conf
            [ "$HOSTNAME" = redis-0 ] || echo "replicaof redis-0.redis 6379" >>redis.conf
          fi
          exec docker-entrypoint.sh redis-server /data/redis.conf --appendonly yes --appendfsync always --repl-diskless-sync-delay 0
        readinessProbe:
          exec: {command: [sh, -c, redis-cli role | grep -qx -e master -e connected]}
          periodSeconds: 2
          timeoutSeconds: 3
        volumeMounts: [{name: data, mountPath: /data}]
      - name: sentinel
        image: redis:7
        command:
        - sh
        - -ec
        - |
          if [ ! -s sentinel.conf ]; then
            # A sentinel that starts before the replicas would learn of them only ten seconds later.
            until redis-cli -h redis-0.redis info replication | grep -q connected_slaves:2; do sleep 1; done
            printf 'sentinel %s\n' "resolve-hostnames yes" "announce-hostnames yes" "announce-ip $HOSTNAME.redis" \
              "monitor mymaster redis-0.redis 6379 2" "down-after-milliseconds mymaster 3000" "failover-timeout mymaster 6000" >sentinel.conf
          fi
          exec docker-entrypoint.sh redis-server /data/sentinel.conf --sentinel
        readinessProbe:
          exec: {command: [sh, -c, 'redis-cli -p 26379 info sentinel | grep -q "status=ok.*sentinels=3"']}
          periodSeconds: 2
          timeoutSeconds: 3
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
