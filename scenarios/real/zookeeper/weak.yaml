capstan: 1
name: zookeeper-weak
title: Each ZooKeeper server answers reads from its own copy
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
    client: {command: [client.py], within: 90s, env: {READS: plain}}
nemesis: {pods: app=zookeeper, down: minority}
