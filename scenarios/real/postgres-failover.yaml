capstan: 1
name: postgres-failover
title: An asynchronous replica of PostgreSQL loses commits at a failover
teaches: |
  By default a primary acknowledges a commit once it is on its own disk, and sends it to its replicas afterwards. Here the
  replica falls behind because its link is cut, and then the primary dies. The promoted replica accepts writes as if nothing had
  happened, and the client follows it, but every commit since the cut is gone. The isolation level does not help: these
  transactions were serializable.
worlds: [proc]
realImages: true
cluster: {masters: 1, workers: 1, profile: kubernetes, objects: [postgres-primary.yaml, postgres-replica.yaml]}
workload:
  type: append
  clients: 1
  at: worker-0                                # the cut leaves this machine out, so the client reaches both pods
  rate: 20
  keys: 4
  timeout: 10s
  client:
    use: postgres
    within: 1m
    # The client takes the first of these hosts that accepts writes.
    env: {POSTGRES_URL: "postgresql://postgres:not-a-secret@primary,replica/postgres", POSTGRES_ISOLATION: serializable}
steadyState: {within: 2m, conditions: [statefulset replica is rolled out]}
duration: 1s
settle: 0s
timeline:
- await: operations ok >= 30
- await: pod replica-0 prints t for "psql -U postgres -Atc 'SELECT count(*) > 0 FROM capstan_lists'"
- partition: pods:app=primary | pods:app=replica
- await: operations answering >= 20           # these commits reach only the primary
- kill: pod:primary-0
- scale: {object: statefulset/primary, replicas: 0}       # so that it never comes back as a second primary
- await: pod primary-0 is gone
- apply: postgres-promote.yaml
- await: job promote is complete
- await: operations answering >= 20
checks:
- lost-writes: {}
  expect: violated
  because: the primary acknowledged commits that the replica never got
- faults-hit
