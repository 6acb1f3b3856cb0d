capstan: 1
name: lost-unsynced-writes
title: All masters lose their power at once, and with it everything that was not synced
teaches: |
  An operating system acknowledges a write long before it is on the disk; when the power goes, what was not synced is gone,
  or half of it. A member of the store must therefore sync its log before it promises anything: its vote, or that it holds
  an entry. All masters lose their power at the same moment here, so that no other member's memory can make up for a missing
  sync, and nothing acknowledged may be missing afterwards (LazyFS; Jepsen's tests of etcd). In the sim a crash keeps a
  random part of what was not synced; real processes that are killed leave it to the kernel, which loses nothing.
cluster:
  profile: fast
  only: store
  masters: 3
workload:
  type: register
  clients: 5
  rate: 20
  keys: 50
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- poweroff: masters
  for: 500ms
  every: 3s
  repeat: 3
- wait: 9s
- poweroff: machine of leader:store
  for: 500ms
- wait: 2s
- await: store is writable
  within: 10s
tests: [syncs]
checks:
- linearizable: {model: register}
- one-leader-per-term
- term-never-back
- lost-writes
- converged
- faults-hit
