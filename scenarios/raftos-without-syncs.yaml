capstan: 1
name: raftos-without-syncs
title: raftos loses acknowledged writes with the power
teaches: |
  raftos never syncs its files, so they reach the disk only when the kernel sees to it, after some five seconds. All masters
  lose power here, and with it the writes that they have acknowledged since then. With `syncs: true` no message leaves a
  member before the log that it tells of is on the disk.
worlds: [sim]
duration: 4s
settle: 1s
cluster:
  profile: fast
  only: store
  masters: 3
  engine: raftos-repaired
  options: {syncs: false}
workload: {type: register, clients: 2, rate: 10, keys: 5, timeout: 600ms}
timeline:
- wait: 2s
- kill: {targets: members, disk: synced}
  for: 200ms
- wait: 2s
checks:
- lost-writes:
  expect: violated
  because: no member had synced the last writes
- faults-hit
