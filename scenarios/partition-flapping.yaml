capstan: 1
name: partition-flapping
title: A link goes down and up faster than an election takes
teaches: |
  A flapping link is worse than a broken one: each time it comes back, the member behind it may bring a newer term and
  depose a healthy leader. Here one random member is cut off for 150 ms out of every 400 ms, less than an election timeout
  and more than a heartbeat. With PreVote the others keep their leader, and clients hardly notice.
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
- partition: {shape: isolate, of: members}
  for: 150ms
  every: 400ms
  repeat: 20
- wait: 9s
- await: store is writable
  within: 3s
tests: [catching-up]
checks:
- linearizable: {model: register}
- one-leader-per-term
- lost-writes
- converged
- availability: {kind: write, atLeast: 70%, within: 6s}
- faults-hit: {atLeast: 60}
