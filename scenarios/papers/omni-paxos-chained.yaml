capstan: 1
title: The link between the leader and one of its two followers is cut
teaches: |
  The link between the leader, store-1, and store-2 is cut. Both still reach store-0, so each can make a majority with it.
worlds: [sim]
cluster:
  profile: fast
  only: store
  masters: 3
  # The authors keep the log in memory. They have five heartbeats to a timeout, and their library draws up to twice that.
  syncTime: 0
  options: {heartbeat: 100ms, election: 500ms, electionMax: 1s}
# Their client gives up after a tenth of the election timeout.
workload: {type: register, clients: 1, rate: 20, timeout: 50ms, options: {reads: 0%, writes: 100%, swaps: 0%}}
timeline:
- {moveLeader: store-1, mayMiss: true}  # it misses if store-1 leads already
- await: leader:store is store-1
# Without `kinds`, the client would join one side. The authors' client reaches every member.
- {name: cut, partition: {between: "master-1 | master-2", kinds: [raft.*]}, after: 500ms..1s, for: 60s}
settle: 0s
checks:
- one-leader-per-term
# These two only measure.
- availability: {during: partition, atLeast: 0%}
- elections: {during: cut, elected: 1000}
