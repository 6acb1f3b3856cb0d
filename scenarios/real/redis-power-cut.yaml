capstan: 1
name: redis-power-cut
title: A power cut takes the last second from Redis, unless it syncs every write
teaches: |
  Redis writes each command to its append-only file before it answers. With appendfsync everysec, the default, it syncs that
  file once a second. A killed Redis then loses nothing, because the kernel still has the data, but a power cut takes all that
  came since the last sync. With appendfsync always, the answer waits for the sync. Both servers here share one machine.
worlds: [proc]
realImages: true
cluster:
  profile: fast
  masters: 1
  workers: 1
  objects:
  - {apiVersion: v1, kind: Service, metadata: {name: redis}, spec: {clusterIP: None, selector: {app: redis}}}
  - apiVersion: v1
    kind: Pod
    metadata: {name: everysec, labels: {app: redis}}
    spec:
      hostname: everysec
      subdomain: redis
      containers:
      - args: [--appendonly, "yes", --appendfsync, everysec]
        <<: &container
          name: redis
          image: redis:7
          readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 1}
          volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, emptyDir: {}}]
  - apiVersion: v1
    kind: Pod
    metadata: {name: always, labels: {app: redis}}
    spec:
      hostname: always
      subdomain: redis
      containers: [{args: [--appendonly, "yes", --appendfsync, always], <<: *container}]
      volumes: [{name: data, emptyDir: {}}]
workloads:
- name: everysec
  <<: &workload {type: append, clients: 1, rate: 50, timeout: 5s, options: {length: 1, appends: 100%}}
  client: {use: redis, within: 1m, env: {REDIS_URL: "redis://everysec.redis"}}
- name: always
  <<: *workload
  client: {use: redis, within: 1m, env: {REDIS_URL: "redis://always.redis"}}
steadyState: [pods app=redis ready = 2]
duration: 1s
settle: 0s
timeline:
- &cut
  sequence:
  - await: operations of everysec answering >= 70
  - await: operations of always answering >= 10
  - {poweroff: worker-0, for: 500ms, blocking: true}
- *cut        # three times, since a cut right after a sync loses nothing
- *cut
tests: [volume-syncs]
checks:
- lost-writes: {workload: everysec}
  expect: violated
  because: Redis answers up to a second before it syncs
- lost-writes: {workload: always}
- faults-hit
