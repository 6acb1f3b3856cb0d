capstan: 1
name: compaction-and-crashes
title: Snapshots, compaction and crashes under a whole key space
teaches: |
  A log cannot grow for ever: members take snapshots, cut their logs, and send the snapshot to members that lag too far.
  Here it happens every few dozen entries, while members crash and clients put, delete, read and compare over ranges. Each
  answer carries the revision of the whole key space, and all answers must fit one history.
cluster:
  profile: fast
  only: store
  masters: 3
  options: {snapshotEntries: 40, retainEntries: 5, walSegmentBytes: 8192, keepRevisions: 100}
workload:
  type: keyspace
  clients: 5
  rate: 15
  keys: 4
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- kill: one of members
  for: 1500ms
  every: 2500ms
  repeat: 4
- wait: 11s
- kill: follower:store
  for: 3s
- await: store is whole
  within: 2s
  expect: never
- wait: 3s
- await: store is whole
  within: 10s
tests: [catching-up]
checks:
- linearizable: {model: keyspace}
- one-leader-per-term
- log-matching-from-journal
- leader-completeness
- lost-writes
- converged
- faults-hit
