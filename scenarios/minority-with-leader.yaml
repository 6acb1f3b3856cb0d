capstan: 1
name: minority-with-leader
title: The leader is cut off with a minority, and may answer nothing
teaches: |
  A leader that cannot reach a majority is a leader in name only. It may not acknowledge a write, because the others will
  elect a new one and go on without it, and it may not answer a linearizable read, because it cannot know what they have
  written since. The majority side has a new leader after one election timeout; clients that sit with the old one wait or
  are refused until the network heals. Consistency is kept, and one side pays for it with availability: CAP.
  Writes that the old leader has still appended are never committed, and the new leader overwrites them after the healing.
seed: 3  # in the simulator, two writes then reach the old leader before it steps down
timerPhases: shared
cluster:
  profile: fast
  only: store
  masters: 5
workload:
- type: register
  name: clerks
  clients: 6
  rate: 10
  at: [masters]
  timeout: 600ms
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- partition:
    shape: minority-with-leader
    of: members
  name: split
  for: 6s
- await: leader:store changed
  within: 5s
- say: The majority has elected a leader of its own; the old one does not know it.
- wait: 4s
- await: store is writable
  within: 10s
settle: 3s
tests: [elections, quorums, read-quorum]
checks:
- linearizable: {model: register}
- one-leader-per-term
- lost-writes
- converged
- failover: {role: store, within: 3s}
- faults-hit
