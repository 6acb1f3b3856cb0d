capstan: 1
name: watch-over-failover
title: Watchers go on over crashes of the members that they watch
teaches: |
  Everything in Kubernetes depends on watches: a controller that misses one event, or sees two in the wrong order, acts on a
  state that never was. Each watcher here must get every change once and in order, over crashes and cuts of the member that
  it watches, and must never travel back in time (etcd issue 15271: after a partition a watch did).
cluster:
  profile: fast
  only: store
  masters: 3
workload:
  type: watch
  at: masters
  clients: 4
  rate: 20
  keys: 4
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- kill: one of members
  for: 1s
  every: 3s
  repeat: 3
- partition: {shape: isolate, of: members}
  at: 10s
  for: 2s
- wait: 5s
tests: [store-watch-resumption]
checks:
- watch-order
- watch-complete
- lost-writes
- converged
- faults-hit: {atLeast: 35}
