capstan: 1
name: redis-safe
title: Redis syncs its file before it answers
worlds: [proc]
realImages: true
cluster:
  objects:
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {APPENDFSYNC: always}}
  - manifest.yaml
workload:
  type: append
  rate: 10
  timeout: 3s
  client: {use: redis, within: 1m, env: {REDIS_URL: "redis://redis-0.redis"}}
nemesis: {pods: app=redis, down: all}
