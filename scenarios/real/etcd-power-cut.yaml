capstan: 1
name: etcd-power-cut
title: etcd keeps its writes through a power cut only if its syncs are made and are honest
teaches: |
  etcd syncs its log before it acknowledges a write. Three servers of one member each share a machine that loses power. The
  first has the defaults, and keeps everything. The second runs with --unsafe-no-fsync. The third has the defaults too, but its
  disk reports syncs that it has not made, as one with a volatile cache may. Both start again without an error, and without the
  newest writes. More members would not help if all of them lost power together.
worlds: [proc]
realImages: true
cluster:
  profile: fast
  masters: 1
  workers: 1
  objects:
  - {apiVersion: v1, kind: Service, metadata: {name: etcd}, spec: {clusterIP: None, selector: {app: etcd}}}
  - apiVersion: v1
    kind: Pod
    metadata: {name: defaults, labels: {app: etcd}}
    spec:
      hostname: defaults
      <<: &pod
        subdomain: etcd
        containers:
        - &container
          name: etcd
          image: gcr.io/etcd-development/etcd:v3.5.21
          command:
          - /usr/local/bin/etcd
          - --data-dir=/data/etcd
          - --listen-client-urls=http://0.0.0.0:2379
          - --advertise-client-urls=http://127.0.0.1:2379
          readinessProbe: {httpGet: {path: /health, port: 2379}, periodSeconds: 1}
          volumeMounts: [{name: data, mountPath: /data}]
        volumes: [{name: data, emptyDir: {}}]
  - apiVersion: v1
    kind: Pod
    metadata: {name: no-fsync, labels: {app: etcd}}
    spec: {hostname: no-fsync, containers: [{args: [--unsafe-no-fsync], <<: *container}], <<: *pod}
  - apiVersion: v1
    kind: Pod
    metadata: {name: lying-disk, labels: {app: etcd}}
    spec: {hostname: lying-disk, <<: *pod}
workloads:
- name: defaults
  <<: &workload {type: append, clients: 1, rate: 20, timeout: 5s, options: {length: 1, appends: 100%}}
  client: {use: etcd, within: 1m, env: {ETCD_ENDPOINTS: "defaults.etcd:2379"}}
- name: no-fsync
  <<: *workload
  client: {use: etcd, within: 1m, env: {ETCD_ENDPOINTS: "no-fsync.etcd:2379"}}
- name: lying-disk
  <<: *workload
  client: {use: etcd, within: 1m, env: {ETCD_ENDPOINTS: "lying-disk.etcd:2379"}}
steadyState: [pods app=etcd ready = 3]
duration: 1s
settle: 0s
timeline:
- &all-answer
  sequence:
  - await: operations of defaults answering >= 10
  - await: operations of no-fsync answering >= 10
  - await: operations of lying-disk answering >= 10
# This cut keeps everything, so the servers' set-up is on the disk. Even by default, etcd does not sync its first log's name.
- {poweroff: worker-0, unsynced: kept, for: 500ms, blocking: true}
- *all-answer
- {disk: "pod:lying-disk", way: lie}
- *all-answer
- {poweroff: worker-0, for: 500ms, blocking: true}
- *all-answer
tests: [volume-syncs]
checks:
- lost-writes: {workload: no-fsync}
  expect: violated
  because: etcd never syncs its log
- lost-writes: {workload: lying-disk}
  expect: violated
  because: the disk has not kept what etcd has synced
- lost-writes: {workload: defaults}
- faults-hit
