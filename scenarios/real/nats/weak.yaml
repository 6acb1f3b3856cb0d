capstan: 1
name: nats-weak
title: JetStream syncs its files every two minutes, as it does by default
worlds: [proc]
realImages: true
cluster:
  objects:
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {SYNC_INTERVAL: '"2m"'}}
  - manifest.yaml
workload:
  type: set
  rate: 10
  timeout: 3s
  client: {command: [client.py], within: 90s}
nemesis: {pods: app=nats, down: all}
