capstan: 1
name: raftos-without-confirm-reads
title: A deposed leader of raftos answers reads
teaches: |
  raftos answers a read at any member that takes itself for the leader. Here the leader is cut off from the other members, and
  its clock runs slowly, so it steps down long after they have elected another one. Meanwhile it answers with old values. With
  `confirmReads: true` it first asks a majority, and so answers nothing.
worlds: [sim]
duration: 4s
settle: 1s
cluster:
  profile: fast
  only: store
  masters: 3
  engine: raftos-repaired
  options: {confirmReads: false}
workload:
- {type: register, name: writers, clients: 2, rate: 10, keys: 1, timeout: 600ms, options: {reads: 0, writes: 1, swaps: 0}}
- {type: register, name: readers, clients: 2, rate: 10, keys: 1, options: {reads: 1, writes: 0, swaps: 0, keysOf: writers}}
timeline:
- wait: 500ms
- clockDrift: {targets: machine of leader:store, rate: 0.1}
  for: 3s
- isolate: {targets: machine of leader:store, kinds: ["raftos.*"]}
  for: 3s
- wait: 3s
checks:
- linearizable:
  expect: violated
  because: the old leader answers reads after the new one has acknowledged writes
- faults-hit
