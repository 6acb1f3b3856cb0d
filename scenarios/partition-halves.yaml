capstan: 1
name: partition-halves
title: The store is cut into random halves, and only the larger one goes on
teaches: |
  Five members are cut into two and three, at random each time. The three go on; the two refuse writes and linearizable
  reads even if their leader is among them. An even number of members buys nothing: of four, cut into two and two, neither
  side would go on. This is why clusters have odd numbers of members (Jepsen's partition-random-halves).
cluster:
  profile: fast
  only: store
  masters: 5
workload:
  type: register
  clients: 6
  rate: 10
  at: [masters]
  timeout: 600ms
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- partition: {shape: halves, of: members}
  for: 2s
  every: 3500ms
  repeat: 3
- wait: 3s
- await: store is writable
  within: 5s
tests: [quorums, catching-up]
checks:
- linearizable: {model: register}
- one-leader-per-term
- lost-writes
- converged
- faults-hit: {atLeast: 200}
