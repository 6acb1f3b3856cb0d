capstan: 1
name: clock-jump-lease-reads
title: The leader's wall clock jumps while it answers reads under its lease
teaches: |
  Under a lease a leader answers reads without asking the other members, because no other leader can be elected before the
  lease expires. That is only as true as its clock. A wall clock that an administrator or NTP sets forth or back must not
  matter: the lease is counted on a clock that only measures durations. Then the leader is cut off right after its clock was
  set back, the moment at which a lease counted in wall time would seem to last for ever (Raft thesis 6.4.1).
cluster:
  profile: fast
  only: store
  masters: 3
workload:
  type: register
  clients: 6
  rate: 20
  reads: lease
  at: [masters]
  timeout: 600ms
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- clockJump: {targets: machine of leader:store, by: 30s}
  for: 2s
- wait: 3s
- clockJump: {targets: machine of leader:store, by: -30s}
  for: 5s
- after: 500ms
  partition: {shape: minority-with-leader, of: members}
  name: split
  for: 3s
- await: leader:store changed
  within: 3s
- wait: 4s
- clockStrobe: {targets: machine of leader:store, by: 2s, period: 300ms}
  for: 3s
- wait: 4s
tests: [leader-state]
checks:
- linearizable: {model: register}
- one-leader-per-term
- lost-writes
- converged
- faults-hit
