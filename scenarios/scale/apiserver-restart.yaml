capstan: 1
name: apiserver-restart
title: The only apiserver restarts under 1,000 kubelets
teaches: |
  Thousands of watches break at once, and the new apiserver has no history to resume them from: every kubelet lists its Node
  and its pods again. The nodes stay Ready only if their Leases get through that crowd within the grace period, which is why
  clients back off with jitter, and why the apiserver keeps pods indexed by node.
cluster:
  masters: 1
  workers: 1000
  profile: kubernetes
  journal: events
  objects: [deployment-spread.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - endpoints web = 6
  after: 10s
timeline:
- kill: apiserver-0
  for: 10s
- wait: 8s
- await: apiserver-0 is down
  within: 1s
- wait: 37s
- await: all nodes are Ready
  within: 1s
checks:
- bound-once
- one-incarnation
- faults-hit
