capstan: 1
name: etcd-weak
title: Each member of etcd answers reads from its own copy
worlds: [proc]
realImages: true
cluster: {objects: [manifest.yaml]}
workload:
  - type: register
    name: writers
    timeout: 3s
    client: &client {use: etcd, within: 1m, env: {ETCD_ENDPOINTS: "etcd-0.etcd:2379,etcd-1.etcd:2379,etcd-2.etcd:2379"}}
  # A write would hold up these clients at a member that is cut off, just when its copy goes stale.
  - type: register
    name: readers
    reads: serializable
    timeout: 3s
    options: {reads: 100%, writes: 0%, swaps: 0%, keysOf: writers}
    client: *client
checks: [linearizable, lost-writes]
nemesis: {pods: app=etcd, down: minority}
