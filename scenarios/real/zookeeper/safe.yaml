capstan: 1
name: zookeeper-safe
title: A write through the quorum precedes each read of ZooKeeper
worlds: [proc]
realImages: true
cluster: {objects: [manifest.yaml]}
workload:
  - type: register
    name: writers
    timeout: 3s
    options: {swaps: 0%}
    client: {command: [client.py], within: 90s, env: {READS: fenced}}
  # A write would hold up these clients at a server that is cut off, just when its copy goes stale.
  - type: register
    name: readers
    timeout: 3s
    options: {reads: 100%, writes: 0%, swaps: 0%, keysOf: writers}
    client: {command: [client.py], within: 90s, env: {READS: fenced}}
nemesis: {pods: app=zookeeper, down: minority}
