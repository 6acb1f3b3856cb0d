capstan: 1
title: The only member that reaches a majority has an old log
teaches: |
  store-0 misses the last writes of the leader, store-1. Then only the links from store-0 to the three other followers
  are left. They refuse store-0 their votes, and none of them reaches a majority.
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
- wait: 500ms..1s
- parallel:
  - {name: lag, partition: {between: "master-0 | master-1", kinds: [raft.*]}, for: 60250ms}
  - {name: cut, partition: {between: "master-1 | master-2 | master-3 | master-4", kinds: [raft.*]}, after: 250ms, for: 60s}
settle: 0s
checks:
- one-leader-per-term
# These two only measure.
- availability: {during: partition, atLeast: 0%}
- elections: {during: cut, elected: 1000}
