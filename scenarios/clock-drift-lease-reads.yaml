capstan: 1
name: clock-drift-lease-reads
title: The leader's clock runs at half the speed, more than its lease allows for
teaches: |
  A lease needs one promise of clocks: that none runs much slower than another. Ours allows for 5 % (lease_clock_error). Here
  the clock of the leader's machine runs at half the speed; each time it is cut off, it counts its lease for twice as long as
  the others count their election timeout, and goes on answering while a new leader is taking writes. Stale reads, by the book:
  what a lease saves is paid for in trust in clocks. Linearizable reads, which ask a majority, do not mind.
cluster:
  profile: fast
  only: store
  masters: 3
workload:
  type: register
  clients: 9
  rate: 60
  keys: 1
  reads: lease
  at: [masters]
  timeout: 60ms
  options: {swaps: 0, writes: 0.2, reads: 0.8}
steadyState:
- store has a leader
- store is writable
timeline:
- kill: store-0
  for: 800ms
- wait: 2s
- moveLeader: store-0
- clockDrift: {targets: master-0, rate: 0.5}
  name: drift
- wait: 2s
- partition: "master-0 | master-1, master-2"
  for: 1s
- wait: 2s
- moveLeader: store-0
- wait: 1s
- partition: "master-0 | master-1, master-2"
  for: 1s
- wait: 2s
- moveLeader: store-0
- wait: 1s
- partition: "master-0 | master-1, master-2"
  for: 1s
- wait: 2s
checks:
- linearizable: {model: register}
  expect: violated
  because: the old leader reads under a lease that has expired by all other clocks
- one-leader-per-term
- faults-hit
