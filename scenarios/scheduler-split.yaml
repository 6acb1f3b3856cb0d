capstan: 1
name: scheduler-split
title: The leading scheduler stands still for a while, and wakes up beside its successor
teaches: |
  Leader election by a Lease tells a scheduler that it led a moment ago, not that it leads now. One that was stopped wakes up
  with a queue of decisions made for a world that is gone, next to a successor that has placed the same pods. What keeps a pod
  on one node is not the Lease but the bind itself, which the apiserver refuses for a pod that has a node; and nodes are not
  overcommitted because the kubelet, too, says no.
cluster:
  profile: fast
  masters: 3
  workers: 3
  objects: [deployment-spread.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
  - lease kube-scheduler is held
  after: 60s
timeline:
- scale: {object: deployment/web, replicas: 12}
- pause: leader:scheduler
  name: nap
  for: 4s
- await: lease kube-scheduler changed hands
  within: 10s
- scale: {object: deployment/web, replicas: 16}
- wait: 5s
- isolate: leader:scheduler
  name: cut
  for: 4s
- scale: {object: deployment/web, replicas: 20}
- wait: 5s
- await: pods app=web ready = 20
  within: 40s
tests: [lease-takeover]
checks:
- bound-once
- no-overcommit
- one-holder-per-lease: {excusePauses: true}
- one-incarnation
- faults-hit
