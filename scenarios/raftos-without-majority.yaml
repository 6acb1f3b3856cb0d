capstan: 1
name: raftos-without-majority
title: raftos takes two of four for a majority
teaches: |
  raftos counts a majority among the other members, and not among all. With four members, two are then enough. Cut four into
  two and two, and both halves acknowledge writes. With `majority: true` both halves refuse.
worlds: [sim]
duration: 4s
settle: 1s
cluster:
  profile: fast
  only: store
  masters: 4
  engine: raftos-repaired
  options: {majority: false}
workload: {type: register, clients: 4, rate: 5, keys: 1, at: [masters], timeout: 600ms}
timeline:
- wait: 500ms
- partition: {between: "master-0, master-1 | master-2, master-3"}
  for: 3s
- wait: 3s
checks:
- linearizable: {model: register}
  expect: violated
  because: each half has a leader of its own, and both acknowledge
- faults-hit
