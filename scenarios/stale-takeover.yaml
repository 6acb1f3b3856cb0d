capstan: 1
name: stale-takeover
title: A controller manager takes over with a cache that lacks its predecessor's pods
teaches: |
  A leader knows what it has written; its successor knows only what its watches have delivered. Here all caches freeze after
  a Deployment was scaled from 6 to 8 and before the two pods are created. Then the leader dies. The next one sees 6 of 8 and
  would create two more. So it first waits until its cache has reached the revision at which it took the Lease (Kubernetes:
  KEP-5647), and does nothing meanwhile. `capstan zoo takes-over-at-once` shows a manager that does not wait.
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
- api: {way: error, code: 429, targets: "kind:apiserver", verbs: [create], kinds: [Pod]}
  name: held-back
- scale: {object: deployment/web, replicas: 8}
- wait: 500ms
- api: {way: stale, targets: "kind:apiserver"}
  name: past
- heal: held-back
- wait: 2s
- kill: leader:controller-manager
- wait: 3s
- heal: past
- await: lease kube-controller-manager changed hands
  within: 10s
- await: deployment web is rolled out
  within: 30s
tests: [lease-takeover]
checks:
- replicas-not-exceeded
- one-holder-per-lease
- faults-hit: {atLeast: 150}
