capstan: 1
name: all-zones-lost
title: All zones fall silent, and nothing is evicted
teaches: |
  When every node of every zone falls silent, the likelier cause is the control plane's own network. Evicting everything
  would turn a lost line into a lost service, so the controller stops all evictions (full disruption mode). The pods keep
  running, and when the line is back the nodes have only been NotReady for a while. Nodes are not all found silent at the
  same moment, so the first may have the NoExecute taint for a few seconds. Only pods with a shorter toleration are evicted.
cluster:
  profile: fast
  masters: 3
  workers: 4
  zones: [a, b]
  objects: [deployment-spread.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
  - endpoints web = 6
  after: 60s
timeline:
- partition: "masters | workers"
  name: line
- await: all nodes are NotReady
  within: 15s
- await: pods app=web terminating >= 1
  within: 25s
  expect: never
- heal: line
- await: all nodes are Ready
  within: 30s
- await: pods app=web restarts >= 1
  within: 3s
  expect: never
tests: [controller-manager]
checks:
- nodes-get-their-grace
- evicted-by-the-rules
- bound-once
- one-incarnation
- ready-again
- faults-hit
