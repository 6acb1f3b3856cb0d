capstan: 1
name: raft-narrow-timeouts
title: With nearly equal election timeouts, the vote is split again and again
teaches: |
  Election timeouts last 150 to 151 ms, and a message takes 10 ms. The followers got the dead leader's last heartbeat
  together, so each has voted for itself before another's request arrives. This repeats in every term, until messages
  are fast again. With `electionMax: 300ms`, one follower soon is early enough to win.
worlds: [sim]
cluster:
  profile: fast
  only: store
  masters: 5
  options: {paper: true, heartbeat: 75ms, election: 150ms, electionMax: 151ms}
timeline:
- wait: 1s
- delay: 10ms
  for: 3s
- wait: 500ms
- kill: leader:store
  for: 3s
- wait: 4s
settle: 1s
checks:
- failover: {within: 2s}
  expect: violated
  because: every term ends in a split vote
- one-leader-per-term
- faults-hit
