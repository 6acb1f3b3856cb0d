capstan: 1
name: eventual-loses-acknowledged-writes
title: A store that answers on both sides of a cut loses what it has acknowledged
teaches: |
  The engine eventual answers every client, cut off or not. While the network is cut both sides take writes of the same keys
  and acknowledge them; when they meet again the later timestamp wins, and the other writes are gone. GitHub's databases had
  43 seconds of that in October 2018 and needed a day to repair it. The price of availability is listed here, write by
  write.
cluster:
  profile: fast
  only: store
  masters: 3
  engine: eventual
workload:
  type: register
  clients: 6
  rate: 10
  at: [masters]
  timeout: 600ms
  options: {swaps: 0}
steadyState:
- store is writable
timeline:
- wait: 2s
- partition: "master-0 | master-1, master-2"
  name: split
  for: 5s
- wait: 8s
settle: 5s
tests: [catching-up]
checks:
- availability: {during: partition, atLeast: 95%}
- linearizable: {model: register}
  expect: violated
  because: both sides answered, and neither could know of the other
- lost-writes: {}
  expect: violated
  because: one of two concurrent writes wins, and the other had been acknowledged
- converged
- faults-hit: {atLeast: 12}
