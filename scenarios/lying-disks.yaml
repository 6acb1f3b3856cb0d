capstan: 1
name: lying-disks
title: Disks that acknowledge a sync and have not done it, and then the power goes
teaches: |
  Everything that a consensus protocol promises rests on one sentence of the disk: it is written. Cheap drives, caches
  without a battery, and file systems after an error (PostgreSQL's fsyncgate, 2018; Rebello and others, ATC 2020) say it when
  it is not so. When the disks of all members lie and lose power at once, what was acknowledged is gone, and no protocol can
  help. Compare lost-unsynced-writes, where the disks are honest. The checks find that something is missing.
cluster:
  profile: fast
  only: store
  masters: 3
workload:
  type: register
  clients: 5
  rate: 20
  keys: 200
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- loseUnsynced: {targets: members, restart: 500ms}
- wait: 2s
- await: store is writable
  within: 15s
- wait: 3s
checks:
- lost-writes: {}
  expect: violated
  because: the disks said that they had kept them
- linearizable: {model: register}
  expect: violated
  because: what was read before the power went is not there after it
- faults-hit
