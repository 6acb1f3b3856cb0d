capstan: 1
name: api-errors
title: An apiserver answers 500 and 504, and the outcome is unknown
teaches: |
  Unlike 429, an internal error or a timeout does not say whether the write took effect. A client that takes it for a
  failure repeats what has happened; one that takes it for a success misses what has not. Only reading again and comparing
  helps. Here one apiserver answers a third of the writes like that, and carries out half of those.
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
- parallel:
  - api: {way: error, code: 500, targets: apiserver-0, probability: 33%, verbs: [create, update, patch, delete], users: [controller-manager-*, scheduler-*, kubelet-*, objects-*]}
    for: 8s
  - api: {way: error, code: 504, targets: apiserver-1, probability: 33%, verbs: [create, update, patch, delete], users: [controller-manager-*, scheduler-*, kubelet-*, objects-*]}
    for: 8s
- scale: {object: deployment/web, replicas: 10}
- wait: 4s
- setImage: {object: deployment/web, image: "nginx:1.28"}
- wait: 6s
- await: operations unknown >= 3
- await: deployment web is rolled out
  within: 60s
- await: pods app=web count = 10
  within: 60s
tests: [pod-creation]
checks:
- created-once
- replicas-not-exceeded: {slack: 3s}
- bound-once
- one-incarnation
- faults-hit: {atLeast: 15}
