capstan: 1
name: postgres-safe
title: PostgreSQL syncs its log before it acknowledges a commit
worlds: [proc]
realImages: true
cluster:
  objects:
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {SYNCHRONOUS_COMMIT: "on"}}
  - manifest.yaml
workload:
  type: append
  rate: 10
  timeout: 3s
  client: {use: postgres, within: 1m, env: {POSTGRES_URL: "postgresql://postgres:not-a-secret@postgres-0.postgres/postgres"}}
nemesis: {pods: app=postgres, down: all}
