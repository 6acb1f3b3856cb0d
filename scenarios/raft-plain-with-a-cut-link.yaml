capstan: 1
name: raft-plain-with-a-cut-link
title: In plain Raft, one cut link deposes a leader that has a majority
teaches: |
  The link between the leader and one follower is cut, and both still reach the third member. The follower misses its
  heartbeats and begins a new term. The third member passes that term on, so the leader steps down, and requests wait
  for an election. With `paper: false`, the third member ignores the campaign while it has a leader.
worlds: [sim]
cluster:
  profile: fast
  only: store
  masters: 3
  options: {paper: true, heartbeat: 100ms, election: 500ms}
workload: {type: register, clients: 2, rate: 20, timeout: 200ms}
timeline:
- wait: 500ms
- partition: {between: "leader:store | follower:store", kinds: ["raft.*"]}
  for: 4s
- wait: 5s
settle: 1s
checks:
- availability: {during: partition, atLeast: 99%}
  expect: violated
  because: the store has no leader whenever the follower has deposed it
- linearizable: {model: register}
- one-leader-per-term
- faults-hit
