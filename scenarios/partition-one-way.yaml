capstan: 1
name: partition-one-way
title: The leader's messages arrive but it receives none, then the other way round
teaches: |
  Wires fail in one direction. First the others' messages to the leader are lost: its heartbeats still arrive, so no member
  stands for election, but no acknowledgement comes back and no write commits. The leader must notice that by itself and
  step down (check quorum, Raft thesis 6.2). Then its own messages are lost: the others elect a new leader, and the old one
  receives its messages and follows.
cluster:
  profile: fast
  only: store
  masters: 3
workload:
  type: register
  at: masters
  clients: 5
  rate: 10
  timeout: 600ms
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- isolate: {targets: leader:store, direction: in}
  name: deaf
  for: 3s
- await: leader:store changed
  within: 3s
- wait: 4s
- isolate: {targets: leader:store, direction: out}
  name: mute
  for: 3s
- await: leader:store changed
  within: 3s
- wait: 3s
- await: store is writable
  within: 5s
tests: [elections]
checks:
- linearizable: {model: register}
- one-leader-per-term
- lost-writes
- converged
- faults-hit
