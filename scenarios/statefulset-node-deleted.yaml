capstan: 1
name: statefulset-node-deleted
title: A StatefulSet's node is off, and its Node object is deleted
teaches: |
  Deleting a Node says that the machine will not come back. Pods bound to a node that does not exist are removed after
  40 to 60 s (here 2 to 3 s), and a StatefulSet then replaces them. Cloud providers do the same when an instance is
  gone. As with the out-of-service taint, the cluster believes it: at most one pod of each name runs if the machine is really
  off, as here. A machine that comes back registers again, as a new and empty node. Replace poweroff by isolate, and the check
  finds two pods of one name.
cluster:
  profile: fast
  masters: 3
  workers: 3
  objects: [statefulset-web.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - statefulset web is rolled out
  after: 60s
timeline:
- await: pods app=web on worker-1 >= 1
  within: 5s
- poweroff: worker-1
  name: outage
- await: node worker-1 is Unknown
  within: 10s
- delete: {kind: Node, name: worker-1}
- await: pods app=web on worker-1 = 0
  within: 20s
- await: statefulset web ready = 3
  within: 30s
- heal: outage
- await: nodes ready = 3
  within: 30s
tests: [pod-creation]
checks:
- one-running-pod-per-identity
- bound-to-what-is
- bound-once
- faults-hit
