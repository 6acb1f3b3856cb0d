capstan: 1
name: stays-terminating
title: Pods of a lost node stay Terminating, and why
teaches: |
  After a node is lost its pods are evicted, which is a deletion like any other: marked by the control plane, carried out by
  the kubelet. Without a kubelet there is no end: they show as Terminating until the node is back or its Node object is
  deleted. They count for nothing meanwhile: the ReplicaSet makes others, and no Service leads to them (Kubernetes issues
  55713, 72226). Nothing is stuck; the control plane waits for a confirmation.
cluster:
  profile: fast
  masters: 3
  workers: 3
  objects: [deployment-spread.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
  - endpoints web = 6
  after: 90s
timeline:
- poweroff: worker-0
  name: outage
- await: node worker-0 is Unknown
  within: 10s
- await: pods app=web terminating >= 1
  within: 40s
- await: pods app=web ready = 6
  within: 40s
- await: endpoints web = 6
  within: 10s
- wait: 5s
- await: pods app=web terminating >= 1
  within: 1s
- say: Six pods serve; those of the lost node still wait for a kubelet that says that they have ended.
- heal: outage
- await: pods app=web terminating = 0
  within: 40s
tests: [toleration-time, graceful-deletion]
checks:
- evicted-by-the-rules
- deletion-announced
- terminating-explained
- bound-once
- one-incarnation
- nothing-new-on-not-ready-nodes
- no-dead-endpoints: {within: 5s}
- faults-hit
