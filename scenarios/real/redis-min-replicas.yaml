capstan: 1
name: redis-min-replicas
title: min-replicas-to-write narrows the loss of a Redis master that is cut off
teaches: >
  This is the cut of real/redis-sentinel, with min-replicas-to-write 1 and min-replicas-max-lag 5. A master that no
  replica has contacted for more than 5 s now refuses writes with NOREPLICAS. Its clients ask the sentinels again,
  and find the new master. The writes of those first seconds are still acknowledged and lost, so the setting bounds
  the loss and does not prevent it. Its price is that no write succeeds until the failover is over.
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
        min-replicas-to-write 1
        min-replicas-max-lag 5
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
- await: operations failed >= 4                                      # the old master refuses them
  within: 1m                                                         # in the control, it never does
- await: pods app=redis where "redis-cli role" prints master = 2     # the sentinels have promoted a replica
  within: 2m
- await: operations answering >= 20                                  # the clients have found it
  within: 2m
- heal
checks:
- faults-hit
- lost-writes: {atMost: 100}          # 10 writes a second, for the 4 to 7 s until the master notices, and a margin
- lost-writes:
  expect: violated
  because: the old master acknowledges writes until its replicas have been silent for more than 5 s
controls:                             # `run --control` shows that the bound of 100 is due to the setting
- name: no-min-replicas
  checks: [lost-writes]
  objects:
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: redis}, data: {redis.conf: "repl-diskless-sync-delay 0\n"}}
