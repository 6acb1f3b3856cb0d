capstan: 1
name: full-disk
title: The leader's disk is full
teaches: |
  A member that cannot write its log must stop promising at once. Capstan's members end their process on ENOSPC; the others
  elect a leader with room, and once there is room again the member comes back with what it had. A member that continued in
  memory would break its promises at the next restart.
cluster:
  profile: fast
  only: store
  masters: 3
workload:
  type: register
  clients: 5
  rate: 20
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- disk: {targets: leader:store, way: full}
  name: full
  for: 4s
- await: leader:store changed
  within: 4s
- await: store is writable
  within: 4s
- wait: 5s
tests: [elections]
checks:
- linearizable: {model: register}
- one-leader-per-term
- lost-writes
- faults-hit
