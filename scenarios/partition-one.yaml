capstan: 1
name: partition-one
title: One member of three is cut off, again and again
teaches: |
  The smallest partition, and the one that a replicated store is built for: two of three members are still a majority. When
  a follower is cut off only the clients beside it notice; when it is the leader, there is a new one after an election
  timeout. Clients of the lonely member are refused until it is back (Jepsen's partition-node).
cluster:
  profile: fast
  only: store
  masters: 3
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
- partition: {shape: isolate, of: members}
  for: 1500ms
  every: 3s
  repeat: 4
- wait: 3s
- await: store is writable
  within: 5s
tests: [quorums, catching-up]
checks:
- linearizable: {model: register}
- one-leader-per-term
- lost-writes
- converged
- faults-hit: {atLeast: 120}
