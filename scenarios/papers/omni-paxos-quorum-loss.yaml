capstan: 1
title: The leader reaches only one follower, which reaches all members
teaches: |
  Only the links of store-0 are left. The leader, store-1, commits nothing, but its heartbeats keep store-0 from campaigning.
worlds: [sim]
cluster:
  profile: fast
  only: store
  masters: 5
  # The authors keep the log in memory. They have five heartbeats to a timeout, and their library draws up to twice that.
  syncTime: 0
  options: {heartbeat: 100ms, election: 500ms, electionMax: 1s}
# Their client gives up after a tenth of the election timeout.
workload: {type: register, clients: 1, rate: 20, timeout: 50ms, options: {reads: 0%, writes: 100%, swaps: 0%}}
timeline:
- {moveLeader: store-1, mayMiss: true}  # it misses if store-1 leads already
- await: leader:store is store-1
# Without `kinds`, the client would join one side. The authors' client reaches every member.
- {name: cut, partition: {between: "master-1 | master-2 | master-3 | master-4", kinds: [raft.*]}, after: 500ms..1s, for: 15s}
settle: 0s
checks:
- one-leader-per-term
# These two only measure.
- availability: {during: partition, atLeast: 0%}
- elections: {during: cut, elected: 1000}
