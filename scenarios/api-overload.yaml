capstan: 1
name: api-overload
title: Apiservers answer 429, and clients must slow down
teaches: |
  Too many requests is a definite answer: nothing has happened, come back later. Clients that come back at once make it worse;
  those that wait a little longer each time, with jitter, get through. Half of all writes of pods are turned away here for a
  while; the rollout takes longer, and nothing is done twice or forgotten.
cluster:
  profile: fast
  masters: 3
  workers: 3
  objects: [deployment-spread.yaml]
workload:
  type: objects
  clients: 4
  rate: 5
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
  after: 60s
timeline:
- api: {way: overloaded, probability: 50%, verbs: [create, update, patch, delete], users: [controller-manager-*, scheduler-*, kubelet-*, objects-*]}
  name: crowd
  for: 10s
- setImage: {object: deployment/web, image: "nginx:1.28"}
- wait: 10s
- await: deployment web is rolled out
  within: 40s
- await: pods app=web count = 6
  within: 40s
tests: [pod-creation]
checks:
- created-once
- replicas-not-exceeded: {slack: 3s}
- bound-once
- one-incarnation
- faults-hit: {atLeast: 100}
