capstan: 1
name: raftos-majority-of-four
title: In raftos two of four are a majority, twice
teaches: |
  A majority is more than half. The published package raftos counts it as half, rounded up, so that of four members two elect
  a leader, and two commit. Cut four into two and two, and both halves go on, each with a leader and a history of its own:
  split brain. One off, in one line, and no test with three members ever finds it. Change the engine to raft, and both halves
  refuse.
worlds: [sim]
cluster:
  profile: fast
  only: store
  masters: 4
  engine: raftos
workload:
  type: register
  clients: 4
  rate: 2
  keys: 1
  at: [masters]
  options: {swaps: 0}
timeline:
- wait: 2s
- partition: {between: "master-0, master-1 | master-2, master-3"}
  for: 28s
- wait: 28s
checks:
- linearizable: {model: register}
  expect: violated
  because: each half of four has a leader of its own, and both acknowledge
- faults-hit
