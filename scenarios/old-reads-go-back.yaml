capstan: 1
name: old-reads-go-back
title: Serializable reads at whichever member answers go back in time
teaches: |
  A member answers a serializable read from its own state, without asking the others: fast, and possible on the wrong side
  of a partition. A client that is served by one member now and by another one later may see a new value and then an old
  one; even its own write may be missing. Session guarantees (Terry and others 1994) are lost, and staleness measures how
  much. A client that needs them must stay with one member, or carry a revision along.
cluster:
  profile: fast
  only: store
  masters: 3
workload:
  type: register
  at: masters
  clients: 6
  rate: 20
  keys: 1
  reads: serializable
  timeout: 600ms
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- partition: "store-2 | store-0, store-1"
  name: behind
  for: 5s
- wait: 2s
- kill: [store-0, store-1]
  for: 2s
- wait: 5s
tests: [catching-up]
checks:
- staleness: {mode: serializable, atMost: 7s}
  because: not longer than the cut lasts, and what it takes to catch up
- monotonic-reads: {mode: serializable}
  expect: violated
  because: clients of the other members are answered by the one that was left behind
- linearizable: {model: register, serializable: true}
  expect: violated
  because: serializable reads promise nothing of the kind
- lost-writes
- faults-hit: {atLeast: 60}
