capstan: 1
name: postgres-power-cut
title: PostgreSQL keeps its commits through a power cut, unless a setting lets it answer sooner
teaches: |
  By default PostgreSQL acknowledges a commit only after it has synced its write-ahead log. With synchronous_commit=off it syncs
  the log a moment later, so a power cut takes the newest commits and leaves a sound database. With fsync=off it never syncs,
  and all that the kernel has not written back is at risk. Three servers with these settings share one machine here.
worlds: [proc]
realImages: true
cluster:
  profile: fast
  masters: 1
  workers: 1
  objects:
  - {apiVersion: v1, kind: Service, metadata: {name: db}, spec: {clusterIP: None, selector: {app: db}}}
  - apiVersion: v1
    kind: Pod
    metadata: {name: defaults, labels: {app: db}}
    spec:
      hostname: defaults
      subdomain: db
      containers:
      - &container
        name: postgres
        image: postgres:16
        env: [{name: POSTGRES_PASSWORD, value: not-a-secret}, {name: PGDATA, value: /var/lib/postgresql/data/pgdata}]
        readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 1, timeoutSeconds: 5}
        volumeMounts: [{name: data, mountPath: /var/lib/postgresql/data}]
      volumes: [{name: data, emptyDir: {}}]
  - apiVersion: v1
    kind: Pod
    metadata: {name: async-commit, labels: {app: db}}
    spec:
      hostname: async-commit
      subdomain: db
      containers: [{args: [-c, synchronous_commit=off], <<: *container}]
      volumes: [{name: data, emptyDir: {}}]
  - apiVersion: v1
    kind: Pod
    metadata: {name: no-fsync, labels: {app: db}}
    spec:
      hostname: no-fsync
      subdomain: db
      containers: [{args: [-c, fsync=off], <<: *container}]
      volumes: [{name: data, emptyDir: {}}]
workloads:
- name: defaults
  <<: &workload {type: append, clients: 1, rate: 50, timeout: 10s, options: {length: 1, appends: 100%}}
  client: {use: postgres, within: 1m, env: {POSTGRES_URL: "postgresql://postgres:not-a-secret@defaults.db/postgres"}}
- name: async-commit
  <<: *workload
  client: {use: postgres, within: 1m, env: {POSTGRES_URL: "postgresql://postgres:not-a-secret@async-commit.db/postgres"}}
- name: no-fsync
  <<: *workload
  client: {use: postgres, within: 1m, env: {POSTGRES_URL: "postgresql://postgres:not-a-secret@no-fsync.db/postgres"}}
steadyState: {within: 3m, after: 2m, conditions: [pods app=db ready = 3]}
duration: 1s
settle: 0s
timeline:
# The image's set-up does not sync all that it writes, such as pg_hba.conf, which a server that has run for a while has on disk.
- await: pods app=db where "sync && echo done" prints done = 3
- &cut
  sequence:
  - await: operations of defaults answering >= 10
  - await: operations of no-fsync answering >= 10
  - await: operations of async-commit answering >= 50
  - {poweroff: worker-0, for: 500ms, blocking: true}
- *cut        # three times, since a cut right after a sync loses nothing
- *cut
tests: [volume-syncs]
checks:
- lost-writes: {workload: async-commit}
  expect: violated
  because: the server answers before it syncs its log
- lost-writes: {workload: no-fsync}
  expect: violated
  because: the server never syncs its log
- lost-writes: {workload: defaults}
- faults-hit
