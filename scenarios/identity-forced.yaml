capstan: 1
name: identity-forced
title: The same pod, deleted by force, runs twice
teaches: |
  kubectl delete --force --grace-period=0 removes the object without waiting for the kubelet. On a node that is only cut off
  the container runs on, and a second web-0 starts elsewhere: two pods with one name, one volume, one place in a quorum. The
  documentation says not to do it unless one knows that the node is dead, and this is why. The check names both, with times.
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
# Until the node has this taint, the scheduler would put the second pod on it too.
- await: node node-of:web-0 has taint node.kubernetes.io/unreachable:NoSchedule
  within: 10s
- delete: {kind: Pod, name: web-0, grace: 0s}
- await: pod web-0 is gone
  within: 5s
- apply: pod-web-0.yaml
- await: pod web-0 is Ready
  within: 30s
- wait: 3s
- heal: lost
- wait: 5s
tests: [scheduler]
checks:
- one-running-pod-per-identity: {}
  expect: violated
  because: force does not reach a node that cannot be reached
- deletion-announced: {}
  expect: violated
  because: that is what force means
- bound-once
- faults-hit
