capstan: 1
name: job-counted-once
title: Controller managers die at every step of counting a Job's pods
teaches: |
  To count means to write twice: the counter, and that this pod is counted. A manager may die between the two, and then a pod
  counts twice or never. Kubernetes splits it into three writes that its successor can tell apart: the uid goes into the status,
  the pod loses its finalizer, the uid becomes part of the counter. Each of them is killed here once after it was sent.
cluster:
  profile: fast
  masters: 3
  workers: 3
  dns: false
steadyState:
  conditions:
  - all nodes are Ready
  - lease kube-controller-manager is held
timeline:
- killAfter: {targets: leader:controller-manager, kinds: [job.update-status], n: 2, restart: 1s}
  name: uid-written
  for: 8s
- apply: job-sums.yaml
- await: job sums succeeded >= 1
  within: 30s
- killAfter: {targets: leader:controller-manager, kinds: [pod.patch], n: 1, restart: 1s}
  name: finalizer-taken
  for: 8s
- await: job sums succeeded >= 5
  within: 30s
- killAfter: {targets: leader:controller-manager, kinds: [pod.create], n: 1, restart: 1s}
  name: pod-created
  for: 8s
- await: job sums is complete
  within: 120s
- await: job sums succeeded = 12
  within: 1s
tests: [job-controller]
checks:
- job-pods-counted-once
- created-once
- bound-once
- one-incarnation
- faults-hit
