capstan: 1
name: statefulset-forced
title: A StatefulSet's pod is deleted by force, and two of them run
teaches: |
  web-1 is Terminating on a node that does not answer, and the set stands still. kubectl delete --force --grace-period=0
  removes the object, and the controller makes a new web-1 at once. But force reaches only the API: if the machine runs and
  is merely cut off, the old web-1 goes on, with the same name, the same claim and the same place in a quorum. The promise
  of at most one pod of each name then depends on what the administrator knew of the machine. The check names both pods,
  with times.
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
- isolate: node-of:web-1
  name: lost
- await: pod web-1 is Terminating
  within: 40s
- delete: {kind: Pod, name: web-1, grace: 0s}
- await: statefulset web ready = 3
  within: 30s
- say: The set is complete again, and one web-1 too many runs on the other side of the partition.
- wait: 3s
- heal: lost
- await: all nodes are Ready
  within: 30s
tests: [pod-creation]
checks:
- one-running-pod-per-identity: {}
  expect: violated
  because: force does not reach a node that cannot be reached
- bound-once
- faults-hit
