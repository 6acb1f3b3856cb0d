capstan: 1
name: slow-disk-leader
title: The leader's disk is slow, and it stays leader
teaches: |
  A disk that takes 300 ms for a sync is not broken, and its member is not deposed: heartbeats need no disk. The followers
  are as fast as ever, and a majority of synced copies does not need the leader's own, so a well made store hides the slow
  disk altogether; one that syncs before it sends lets every client wait. Limping hardware is more common than dead
  hardware, and harder to see.
cluster:
  profile: fast
  only: store
  masters: 3
workload:
  type: register
  clients: 5
  rate: 10
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- disk: {targets: leader:store, way: slow, by: 300ms}
  name: limp
  for: 5s
- wait: 4s
- await: store is writable
  within: 3s
- wait: 4s
checks:
- linearizable: {model: register}
- one-leader-per-term
- lost-writes
- availability: {during: fault, atLeast: 90%}
  because: two of three disks are fast, and two are a majority
- converged
- faults-hit: {atLeast: 5}
