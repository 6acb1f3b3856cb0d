capstan: 1
name: redis-weak
title: Redis syncs its file once a second
worlds: [proc]
realImages: true
cluster:
  objects:
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {APPENDFSYNC: everysec}}
  - manifest.yaml
workload:
  type: append
  rate: 10
  timeout: 3s
  client: {use: redis, within: 1m, env: {REDIS_URL: "redis://redis-0.redis"}}
nemesis: {pods: app=redis, down: all}
