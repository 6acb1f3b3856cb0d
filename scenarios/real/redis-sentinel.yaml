capstan: 1
name: redis-sentinel
title: Redis with Sentinel loses acknowledged writes when its master is cut off
teaches: >
  A Redis master acknowledges a write before any replica has it. Here the master is cut off from its replicas and
  from the sentinels, but not from its clients. The sentinels promote a replica, and for a while there are two
  masters. The clients notice nothing and keep writing to the old one. When the network heals, the old master becomes
  a replica and discards every write since the cut. real/redis-min-replicas limits that loss.
worlds: [proc]
realImages: true
cluster:
  masters: 1
  workers: 1
  profile: kubernetes
  objects:
  - apiVersion: v1
    kind: ConfigMap
    metadata: {name: redis}
    data:
      redis.conf: |
        repl-diskless-sync-delay 0
  - redis.yaml
workload:
  type: append
  clients: 2
  at: worker-0                        # the cut leaves this machine out, so the clients reach both sides
  rate: 5
  timeout: 10s
  options: {length: 1, appends: 100%}
  client:
    use: redis
    within: 1m
    env: {REDIS_SENTINELS: "sentinel-0.sentinel,sentinel-1.sentinel,sentinel-2.sentinel"}
steadyState:
  within: 2m
  after: 2m
  conditions:
  - pods app=sentinel where "redis-cli -p 26379 info sentinel" prints "*status=ok,*,slaves=2,sentinels=3" = 3
  - pods app=redis where "redis-cli info replication" prints master_link_status:up = 2
  - pods app=redis where "redis-cli role" prints master = 1
timeline:
- await: operations ok >= 20
- partition: >
    the pod of app=redis where "redis-cli role" prints master
    | pods:app=sentinel, pods:app=redis where "redis-cli role" prints slave
- await: operations answering >= 120                                 # the old master acknowledges them all
- await: pods app=redis where "redis-cli role" prints master = 2     # the sentinels have promoted a replica
  within: 2m
- await: pods app=redis where "redis-cli info replication" prints connected_slaves:1 >= 1     # the other follows it
  within: 2m
- heal
checks:
- faults-hit
- availability: {during: partition, atLeast: 99%}
- lost-writes: {atMost: 100}
  expect: violated
  because: the old master acknowledges writes for as long as the cut lasts, and discards them all afterwards
