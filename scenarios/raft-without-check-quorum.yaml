capstan: 1
name: raft-without-check-quorum
title: A leader without a majority stays in office, and keeps the others from electing one
teaches: |
  Only store-0 still reaches all members. The leader, store-1, reaches only store-0, so it commits nothing. store-0 could
  win an election, but it gets heartbeats, and so neither campaigns nor grants a pre-vote. Nothing is written until the
  cut ends. With `checkQuorum: true` the leader steps down when no majority answers, and store-0 takes over.
worlds: [sim]
cluster:
  profile: fast
  only: store
  masters: 5
  options: {checkQuorum: false}
workload: {type: register, clients: 2, rate: 10, timeout: 200ms}
timeline:
# store-1 is restarted first, so that it is a follower to which the leadership can move.
- kill: store-1
  for: 1s
- wait: 2s
- moveLeader: store-1
- wait: 500ms
- partition: {between: "master-1 | master-2 | master-3 | master-4", kinds: ["raft.*"]}
  for: 4s
- wait: 5s
settle: 1s
checks:
- availability: {during: partition, atLeast: 10%}
  expect: violated
  because: the leader cannot commit, and no other is elected
- linearizable: {model: register}
- one-leader-per-term
- faults-hit
