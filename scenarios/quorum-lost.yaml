capstan: 1
name: quorum-lost
title: Two of three masters are gone, and the workers go on alone
teaches: |
  Without a majority the store takes no write: nothing can be created, scheduled, evicted or marked. And yet what runs, runs:
  kubelets restart their containers and proxies lead to the pods that they knew last. A control plane that is down is a cluster
  that cannot change, not one that is down. Meanwhile the leading manager and scheduler lose their Leases. When the masters
  are back, new leaders are elected, and the new manager gives every node a whole grace period, so no healthy node is marked.
cluster:
  profile: fast
  masters: 3
  workers: 3
  objects: [deployment-spread.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
  - store is whole
  after: 90s
timeline:
- poweroff: 2 of masters
  name: outage
- await: store has no leader
  within: 10s
- await: store is writable
  within: 6s
  expect: never
- heal: outage
- await: store is writable
  within: 20s
- scale: {object: deployment/web, replicas: 8}
  when: all nodes are Ready
  within: 30s
- await: pods app=web ready = 8
  within: 40s
tests: [quorums]
checks:
- one-leader-per-term
- bound-once
- one-incarnation
- nodes-get-their-grace
- pods-bounded
- faults-hit
