capstan: 1
name: partition-majorities-ring
title: Every member reaches a majority, and no two reach the same one
teaches: |
  Each of five members reaches three, itself among them, and no two reach the same three. No side is right: a member that
  believes itself in the majority is, and so is its neighbour with another majority. A candidate may win votes that its
  predecessor never learns of. Terms and the overlap of any two majorities keep one truth (Jepsen's majorities-ring; partial
  partitions in the field: Alfatafta and others, OSDI 2020).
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
- partition: {shape: majorities-ring, of: members}
  for: 4s
  every: 6s
  repeat: 2
- wait: 6s
- await: store is writable
  within: 5s
tests: [catching-up]
checks:
- linearizable: {model: register}
- one-leader-per-term
- lost-writes
- converged
- faults-hit: {atLeast: 200}
