capstan: 1
name: bad-network-transactions
title: A network that loses, repeats, delays and reorders, under transactions
teaches: |
  No cut, only a bad network: one message in ten is lost, others are repeated, late and out of order. Each request must take
  effect once, however often it arrives, and no transaction may see half of another one. List-append histories show it: the
  contents of the lists give an order of the transactions, and a cycle in it is a contradiction (Elle, Kingsbury and Alvaro
  2020).
cluster:
  profile: fast
  only: store
  masters: 3
workload:
  type: append
  clients: 5
  rate: 10
  keys: 3
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- parallel:
  - loss: 10%
    for: 8s
  - duplicate: {probability: 30%, spread: 100ms}
    for: 8s
  - delay: {by: 10ms, jitter: 20ms, distribution: normal, correlation: 25%}
    for: 8s
  - reorder: {probability: 20%, window: 50ms}
    for: 8s
- wait: 9s
checks:
- list-append: {model: strict-serializable}
- lost-writes
- duplicated-writes
- one-leader-per-term
- converged
- faults-hit: {atLeast: 1000}
