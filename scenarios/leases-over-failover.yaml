capstan: 1
name: leases-over-failover
title: Leases live on while the store's leaders die
teaches: |
  A lease is a promise about time, and the leader that counted it may die. Its successor does not know how much was left, so
  it gives each lease its full time again: a lease may live longer than requested, never shorter. A client that waits for
  the end must be patient; one that relies on the lease is safe. Here leaders are killed, paused and cut off while leases
  are granted, kept alive and left to expire.
cluster:
  profile: fast
  only: store
  masters: 3
workload:
  type: lease
  clients: 5
  rate: 4
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 3s
- kill: leader:store
  for: 1s
- wait: 4s
- pause: leader:store
  for: 2s
- wait: 5s
- partition: {shape: minority-with-leader, of: members}
  for: 2s
- wait: 6s
- await: store term >= 4  # each fault has ended the term of a leader
  within: 5s
tests: [leader-state]
checks:
- lease-not-early
- one-leader-per-term
- converged
- faults-hit: {atLeast: 35}
