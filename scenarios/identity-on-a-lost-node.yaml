capstan: 1
name: identity-on-a-lost-node
title: A pod with an identity is on an unreachable node
teaches: |
  A StatefulSet promises at most one pod of each name. When the node of web-0 is cut off, its pod is deleted, but only its
  kubelet could confirm that it has ended: it stays Terminating, and no other web-0 may start, for hours if need be
  (Kubernetes issues 72226, 74689). That is no fault of the controller but CAP in miniature: the name is kept consistent,
  and the service is not available. When the network heals, the kubelet ends the old pod, and the new one may start.
cluster:
  profile: fast
  masters: 3
  workers: 3
  objects: [pod-web-0.yaml]
steadyState:
  conditions:
  - all nodes are Ready
timeline:
- await: pod web-0 is Ready
  within: 30s
- isolate: node-of:web-0
  name: lost
- await: nodes notready = 1
  within: 10s
- delete: {kind: Pod, name: web-0}
- await: pod web-0 is gone
  within: 8s
  expect: never
- say: web-0 stays Terminating; its node has not said that it ended.
- heal: lost
- await: pod web-0 is gone
  within: 30s
- apply: pod-web-0.yaml
- await: pod web-0 is Ready
  within: 30s
tests: [graceful-deletion]
checks:
- one-incarnation
- one-running-pod-per-identity
- deletion-announced
- terminating-explained
- bound-once
- faults-hit
