capstan: 1
name: postgres-isolation
title: PostgreSQL has anomalies at read committed, and none at serializable
teaches: |
  No failure is needed for an anomaly, only transactions that overlap. At read committed, PostgreSQL's default, each statement
  sees the newest commits, so one transaction can see another one in part. That is all that this level promises, and no serial
  order explains it. At serializable the server refuses some transactions instead, and the application has to repeat them.
  The delay only makes the transactions longer, so that they overlap on a machine of any speed.
worlds: [proc]
realImages: true
cluster: {masters: 1, workers: 1, profile: kubernetes, objects: [postgres-primary.yaml]}
workloads:
- name: read-committed
  type: append
  clients: 3
  rate: 20
  keys: 3
  timeout: 10s
  at: worker-0
  client:
    use: postgres
    within: 1m
    env: {POSTGRES_URL: "postgresql://postgres:not-a-secret@primary/postgres", POSTGRES_ISOLATION: read committed}
- name: serializable
  type: append
  clients: 3
  rate: 20
  keys: 3
  timeout: 10s
  at: worker-0
  client:
    use: postgres
    within: 1m
    env: {POSTGRES_URL: "postgresql://postgres:not-a-secret@primary/postgres", POSTGRES_ISOLATION: serializable}
steadyState: {within: 2m, conditions: [statefulset primary is rolled out]}
duration: 1s
settle: 0s
timeline:
- {delay: 10ms, from: "pods:app=primary"}
- await: operations of read-committed ok >= 300
  within: 2m
- await: operations of serializable ok >= 150
  within: 2m
checks:
- list-append: {workload: read-committed, model: serializable}
  expect: violated
  because: each statement of a transaction takes a snapshot of its own
- list-append: {workload: read-committed, model: read-committed}
- list-append: {workload: serializable, model: serializable}
- lost-writes
- faults-hit
