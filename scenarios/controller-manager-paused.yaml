capstan: 1
name: controller-manager-paused
title: The leading controller manager is paused in the middle of a rollout
teaches: |
  A garbage collection, a stopped virtual machine, a debugger: a process may stand still between deciding and writing. When it
  goes on, another one leads, and the first write of the old one is a decision about the past. Preconditions (resourceVersion,
  uid) and names that follow from the owner turn many such writes into conflicts. The pods of ReplicaSets and DaemonSets have
  random names, so nothing stops those: the woken manager creates pods beside its successor until its next renewal has failed,
  and the successor deletes the surplus. Without `excusePauses`, the check one-holder-per-lease names these writes.
cluster:
  profile: fast
  masters: 3
  workers: 3
  objects: [deployment-spread.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
  - lease kube-controller-manager is held
  after: 60s
timeline:
- setImage: {object: deployment/web, image: "nginx:1.28"}
- after: 300ms
  pause: leader:controller-manager
  name: nap
  for: 3s
- await: lease kube-controller-manager changed hands
  within: 10s
- wait: 4s
- pause: leader:controller-manager
  for: 1500ms
  every: 4s
  repeat: 2
- wait: 8s
- await: deployment web is rolled out
  within: 60s
- await: pods app=web count = 6
  within: 60s
tests: [lease-takeover]
checks:
- one-holder-per-lease: {excusePauses: true}
- replicas-not-exceeded: {slack: 3s}
- rollout-available: {slack: 3s}
- created-once
- bound-once
- faults-hit
