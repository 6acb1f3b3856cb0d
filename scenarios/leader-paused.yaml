capstan: 1
name: leader-paused
title: The store's leader is paused, and wakes up believing that it still leads
teaches: |
  A paused process does not know that it stood still. When it wakes up it is the leader of an old term, its clock has
  jumped, and its clients' requests are still in its queue. Raft lets it commit nothing: the first answer of the others
  tells it of the newer term. A read that it answered from its own memory would be stale, so it must ask a majority first.
cluster:
  profile: fast
  only: store
  masters: 3
workload:
- type: register
  name: clerks
  clients: 5
  rate: 10
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 1s
- pause: leader:store
  name: nap
  for: 4s
- await: leader:store changed
  within: 4s
- wait: 6s
- pause: leader:store
  for: 500ms
  every: 3s
  repeat: 3
settle: 3s
tests: [elections, leader-state]
checks:
- linearizable: {model: register}
- one-leader-per-term
- lost-writes
- converged
- faults-hit
