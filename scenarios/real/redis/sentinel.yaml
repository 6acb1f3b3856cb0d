capstan: 1
name: redis-sentinel
title: Sentinel replaces a master that does not wait for its replicas
worlds: [proc]
realImages: true
cluster: {objects: [sentinel-manifest.yaml]}
workload:
  type: append
  rate: 10
  timeout: 3s
  client: {use: redis, within: 1m, env: {REDIS_SENTINELS: "redis-0.redis,redis-1.redis,redis-2.redis"}}
steadyState:
- pods app=redis where "redis-cli role" prints master = 1    # a master that was replaced is Ready too
nemesis: {pods: app=redis, down: minority}
