capstan: 1
name: daemonset-flapping-node
title: A node comes and goes, and its DaemonSet's pod stays
teaches: |
  Pods of a DaemonSet tolerate a node that is not ready or unreachable, so they are not evicted when it flaps: there is no
  other place for them. The pod shows Running all the while, although the node is silent (Kubernetes issue 55713 and
  others). There is one pod per node, never two, however often the node comes back; a controller that counted only what it
  can reach would make another one. Other pods tolerate a lost node for only one second here, so each cut would evict them.
cluster:
  profile: fast
  masters: 3
  workers: 3
  dns: false
  timers: {default-toleration-seconds: 1s}
  objects: [daemonset-log-agent.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - daemonset kube-system/log-agent ready = 3
  after: 60s
timeline:
- isolate: worker-1
  for: 4s
  every: 7s
  repeat: 3
- await: node worker-1 is NotReady
  within: 10s
- await: pods kube-system/app=log-agent count != 3
  within: 20s
  expect: never
tests: [toleration-time]
checks:
- daemonset-coverage
- one-incarnation
- bound-once
- ready-again
- nodes-get-their-grace
- pods-bounded
- faults-hit
