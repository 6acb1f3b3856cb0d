capstan: 1
name: etcd-weak
title: Each member of etcd answers reads from its own copy
worlds: [proc]
realImages: true
cluster: {objects: [manifest.yaml]}
workload:
  type: register
  reads: serializable
  timeout: 3s
  client: {use: etcd, within: 1m, env: {ETCD_ENDPOINTS: "etcd-0.etcd:2379,etcd-1.etcd:2379,etcd-2.etcd:2379"}}
checks: [{linearizable: {serializable: true}}, lost-writes]    # without the option, the check leaves such reads out
nemesis: {pods: app=etcd, down: minority}
