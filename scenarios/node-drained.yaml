capstan: 1
name: node-drained
title: A node is drained for maintenance, goes down, and comes back
teaches: |
  What is planned need not hurt: a cordoned node gets nothing new, a drained one gives its pods away first, with the time to
  end that they asked for, and only then loses its power. Compare it with a node that is lost without warning: there the
  pods' successors come after detection and toleration, here before.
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
  after: 60s
timeline:
- drain: worker-2
  name: maintenance
- await: pods app=web on worker-2 = 0
  within: 40s
- await: pods app=web ready = 6
  within: 40s
- poweroff: worker-2
  name: outage
  for: 5s
- await: node worker-2 is NotReady
  within: 10s
- await: all nodes are Ready
  within: 30s
- heal: maintenance
tests: [pod-creation, endpointslice-controller]
checks:
- bound-once
- no-overcommit
- nothing-new-on-not-ready-nodes
- no-dead-endpoints: {within: 5s}
- ended-with-their-pods
- one-incarnation
- faults-hit
