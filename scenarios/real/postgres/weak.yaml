capstan: 1
name: postgres-weak
title: PostgreSQL acknowledges a commit before it syncs its log
worlds: [proc]
realImages: true
cluster:
  objects:
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {SYNCHRONOUS_COMMIT: "off"}}
  - manifest.yaml
workload:
  type: append
  rate: 10
  timeout: 3s
  client: {use: postgres, within: 1m, env: {POSTGRES_URL: "postgresql://postgres:not-a-secret@postgres-0.postgres/postgres"}}
nemesis: {pods: app=postgres, down: all}
