capstan: 1
name: raftos-under-loss
title: raftos on a network that loses and delays
teaches: |
  The published package raftos passes its own tests, on a network that loses nothing. Let messages be lost and overtake each
  other and its logs are cut behind entries that were acknowledged; let three clients write at once and the next entry that
  is applied acknowledges the latest write, whosever it was. The linearizability checker finds both in seconds. What is not
  tested under faults does not work under faults.
worlds: [sim]
cluster:
  profile: fast
  only: store
  masters: 3
  engine: raftos
workload:
  type: register
  clients: 3
  rate: 10
  keys: 1
timeline:
- wait: 2s
- parallel:
  - loss: 5%
    for: 25s
  - delay: {by: 20ms, distribution: exponential}
    for: 25s
- wait: 26s
checks:
- linearizable: {model: register}
  expect: violated
  because: acknowledged is not committed, and a late message cuts the log (docs/course/cap.md)
- faults-hit
