capstan: 1
name: members-come-and-go
title: Members join, leave and are replaced while clients write
teaches: |
  What counts as a majority is itself decided by a majority: each change of members is an entry of the log, one at a time,
  so that the old majority and the new one always share a member (Raft thesis 4). A new member learns the log before it
  votes. The leader itself may be removed, and hands over first. Jepsen's members nemesis found lost writes here in more
  than one store.
cluster:
  profile: fast
  only: store
  masters: 3
workload:
  type: register
  clients: 5
  rate: 10
  timeout: 600ms
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- grow: 2
- await: store members = 5
  within: 20s
- kill: leader:store
  for: 2s
- wait: 4s
- shrink: leader:store
- await: store members = 4
  within: 20s
- wait: 2s
- replaceMember: follower:store
- wait: 2s
- await: store members = 4
  within: 20s
- moveLeader
- wait: 2s
- await: store is writable
  within: 5s
tests: [leader-state]
checks:
- linearizable: {model: register}
- one-leader-per-term
- lost-writes
- converged
- failover
- faults-hit
