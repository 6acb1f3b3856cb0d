capstan: 1
name: lock-holder-cut-off
title: The holder of a lock is cut off, and another client gets the lock
teaches: |
  A lock in a replicated store is a key under a lease: when its holder falls silent the lease expires, and the next client
  may have it. That is only safe as long as the holder knows by its own clock when its lease is over, and stops in time;
  requests that it has already sent may still arrive (Kleppmann 2016; Jepsen's etcd report of 2020 found the locks broken).
  Here holders are cut off from the store again and again, and the store's leader is killed in between; at no moment may two
  clients believe that they hold the lock.
cluster:
  profile: fast
  only: store
  masters: 3
workload:
  type: lock
  clients: 6
  rate: 5
  keys: 2
  at: [masters]
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- partition: {shape: isolate, of: members}
  for: 3s
  every: 5s
  repeat: 3
- wait: 3s
- kill: leader:store
  for: 1s
- wait: 10s
tests: [leader-state]
checks:
- lock-exclusive
- linearizable: {model: lock}
- one-leader-per-term
- converged
- faults-hit: {atLeast: 120}
