capstan: 1
name: job-behind-a-partition
title: The pods of two Jobs are on an unreachable node
teaches: |
  A Job cannot know whether a pod behind a partition still works. By default it counts the pod as failed as soon as it is
  deleted, and starts another: the work is done at least once, here by two pods at the same time. With podReplacementPolicy
  Failed it waits until the kubelet confirms the end: never two at a time, but the Job stands still for as long as the node is
  away (Kubernetes issue 134038). There is no third way without the machine's own word: choose what your work can bear.
cluster:
  profile: fast
  masters: 3
  workers: 3
  dns: false
steadyState:
  conditions:
  - all nodes are Ready
warmUp:
- apply: job-partition.yaml
- await: pods job-name=twice running = 1
  within: 20s
- await: pods job-name=waits running = 1
  within: 20s
timeline:
- isolate: [worker-0]
  name: lost
- await: pods job-name=twice terminating = 1
  within: 40s
- await: pods job-name=twice running = 1
  within: 20s
- say: The Job twice has a second pod, while the first one still runs behind the partition.
- await: job twice failed = 1
  within: 10s
- await: job waits terminating = 1
  within: 5s
- await: pods job-name=waits running = 1
  within: 10s
  expect: never
- say: The Job waits has a pod out of reach, and starts no other.
- heal: lost
- await: job twice is complete
  within: 90s
- await: job waits is complete
  within: 90s
tests: [pod-creation]
checks:
- job-pods-counted-once
- one-incarnation
- bound-once
- deletion-announced
- terminating-explained
- faults-hit
