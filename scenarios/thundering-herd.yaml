capstan: 1
name: thundering-herd
title: The network heals, and all clients ask at once
teaches: |
  While masters and workers are cut off from each other nothing is done; when the line is back every kubelet and proxy
  lists its objects anew, all within one back-off. If the servers answer more slowly than the clients retry, the system stays
  down although nothing is broken any more (metastable failures, Bronson and others 2021). Back-off with jitter and bounded
  queues help a cluster over it: here it must be whole again soon, by itself.
cluster:
  profile: fast
  masters: 3
  workers: 8
  dns: false
  objects: [deployment-spread.yaml, daemonset-log-agent.yaml]
workload:
  type: objects
  clients: 3
  rate: 5
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
  - daemonset kube-system/log-agent ready = 8
  after: 30s
timeline:
- partition: "masters | workers"
  name: line
- await: all nodes are NotReady
  within: 8s
- wait: 5s
# The apiservers are slow before the line is back, so that the first lists meet them.
- api: {way: slow, by: 200ms, verbs: [list, watch]}
  name: sluggish
  for: 4s
- heal: line
- await: all nodes are Ready
  within: 20s
tests: [controller-manager]
checks:
- evicted-by-the-rules
- ready-again
- daemonset-coverage
- one-incarnation
- availability: {atLeast: 80%}
- faults-hit
