capstan: 1
name: nats-safe
title: JetStream syncs each message before it acknowledges it
worlds: [proc]
realImages: true
cluster:
  objects:
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {SYNC_INTERVAL: always}}
  - manifest.yaml
workload:
  type: set
  rate: 10
  timeout: 3s
  client: {command: [client.py], within: 90s}
nemesis: {pods: app=nats, down: all}
