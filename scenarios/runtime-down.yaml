capstan: 1
name: runtime-down
title: A node's container runtime is down, and its containers go on
teaches: |
  Containers do not need their runtime to go on running. The kubelet still sends heartbeats, and says itself that its node
  is not ready, so the taint is not-ready instead of unreachable. When the pods' toleration ends they are evicted and
  replaced, but the old ones stay Terminating, since nothing can stop them before the runtime is back.
cluster:
  profile: fast
  masters: 1
  workers: 3
  objects: [deployment-spread.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
  - endpoints web = 6
  after: 60s
timeline:
- runtime: worker-2
  name: outage
- await: node worker-2 is NotReady
  within: 10s
- await: pods app=web terminating >= 1
  within: 30s
- await: pods app=web on worker-2 terminating = 0
  within: 5s
  expect: never
- heal: outage
- await: pods app=web terminating = 0
  within: 20s
- await: all nodes are Ready
  within: 10s
tests: [controller-manager]
checks:
- evicted-by-the-rules
- bound-once
- ended-with-their-pods
- one-incarnation
- faults-hit
