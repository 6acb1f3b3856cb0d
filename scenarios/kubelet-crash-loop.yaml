capstan: 1
name: kubelet-crash-loop
title: A kubelet dies again and again, and its containers run on
teaches: |
  The kubelet starts containers but is not their parent's life: they run on while it is dead, and when it is back it must find
  them and take them for its own instead of starting others. If its boots are shorter than what a renewal of its Lease needs,
  the node is Unknown all the same, and its pods are evicted when the toleration is over.
cluster:
  profile: fast
  masters: 3
  workers: 3
  objects: [deployment-spread.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
  after: 60s
timeline:
- crashLoop: {targets: kubelet-0, up: 2s}
  name: loop
  for: 12s
- wait: 13s
- await: event Starting on node/worker-0 seen >= 3
  within: 1s
- await: pods app=web restarts > 0
  within: 1s
  expect: never
tests: [container-adoption]
checks:
- one-incarnation
- addresses-distinct
- bound-once
- own-status
- ready-again
- faults-hit: {atLeast: 4}
