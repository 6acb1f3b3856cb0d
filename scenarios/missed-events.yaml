capstan: 1
name: missed-events
title: One apiserver leaves events out of its watches
teaches: |
  An event that is never delivered leaves a controller with a wrong view, for as long as nothing else happens to that
  object. Sieve (OSDI 2022) calls it unobserved state. Level-triggered controllers, which look at all objects from time to
  time, are not safe either: they look at a cache, and the cache is wrong. Here one apiserver leaves out a third of the
  changes of pods; its clients are cured only by a new list, as after a restart.
cluster:
  profile: fast
  masters: 3
  workers: 3
  objects: [deployment-spread.yaml]
workload:
  type: objects
  clients: 6
  rate: 5
  options: {observers: 3}
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
  after: 120s
timeline:
- api: {way: missed, targets: apiserver-0, probability: 33%, kinds: [Pod, ConfigMap]}
  name: gaps
  for: 8s
- delete: {kind: Pod, labels: app=web, amount: "50%"}
- wait: 3s
- scale: {object: deployment/web, replicas: 4}
- wait: 8s
- say: What was missed stays missed until the client restarts.
- restart: kind:controller-manager
- restart: kind:kubelet
- await: pods app=web ready = 4
  within: 60s
checks:
- one-incarnation
- bound-once
- watch-tells-all: {}
  expect: violated
  because: that is the fault
- faults-hit
