capstan: 1
name: torn-write
title: A follower's write-ahead log is torn in the middle of a record
teaches: |
  A crash during a write leaves half of a record behind. At the next start the member must see by the checksum where the log
  ends, take what is whole, and say so: what was torn was never acknowledged. A member that trusted it would apply garbage;
  one that refused to start would turn every power cut into an outage.
cluster:
  profile: fast
  only: store
  masters: 3
workload:
  type: register
  clients: 5
  rate: 20
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- disk: {targets: follower:store, way: tear, files: ["wal/*"]}
  name: tear
  for: 2s
- wait: 3s
- restart: members
- await: store is writable
  within: 10s
- wait: 2s
checks:
- linearizable: {model: register}
- one-leader-per-term
- lost-writes
- converged
- faults-hit
