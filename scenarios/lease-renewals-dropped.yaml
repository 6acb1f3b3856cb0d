capstan: 1
name: lease-renewals-dropped
title: Only the heartbeats of one node are lost
teaches: |
  The node is well, its pods answer, and every message passes but one kind. First only lease.renew is lost: the node is
  marked Unknown, its kubelet sees that and reports Ready again, and so on. The node flaps, and no pod is evicted, because
  each time the toleration starts anew. Then its status is lost too, and to the control plane it is dead: its healthy pods
  are evicted. A failure detector sees messages, not health. Since the kubelet still receives everything, it ends its pods
  when they are deleted, and nothing stays Terminating, unlike on a node that is really gone.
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
- loss: {from: kubelet-1, kinds: ["lease.renew*"]}
  name: no-lease
- await: node worker-1 is Unknown
  within: 10s
- await: node worker-1 is Ready
  within: 15s
- await: pods app=web terminating >= 1
  within: 17s
  expect: never
- say: It flaps, and keeps its pods.
- loss: {from: kubelet-1, kinds: ["node.*"]}
  name: no-status
- await: node worker-1 is Unknown
  within: 10s
- await: pods app=web on worker-1 = 0
  within: 40s
- await: pods app=web ready = 6
  within: 30s
- await: pods app=web terminating = 0
  within: 15s
- heal: no-lease
- heal: no-status
- await: all nodes are Ready
  within: 15s
tests: [controller-manager, pod-creation]
checks:
- nodes-get-their-grace
- evicted-by-the-rules
- deleted-pods-end
- bound-once
- one-incarnation
- nothing-new-on-not-ready-nodes
- faults-hit
