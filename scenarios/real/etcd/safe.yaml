capstan: 1
name: etcd-safe
title: etcd asks a majority before it answers a read
worlds: [proc]
realImages: true
cluster: {objects: [manifest.yaml]}
workload:
  type: register
  timeout: 3s
  client: {use: etcd, within: 1m, env: {ETCD_ENDPOINTS: "etcd-0.etcd:2379,etcd-1.etcd:2379,etcd-2.etcd:2379"}}
nemesis: {pods: app=etcd, down: minority}
