capstan: 1
name: raftos-without-one-vote
title: raftos counts a repeated vote twice
teaches: |
  A candidate of raftos counts replies and not voters. Here five members are cut into two pairs and the old leader, and the
  network repeats messages. So each pair finds three votes, and one term has two leaders. With `oneVote: true` neither pair
  elects one. The pre-vote is off as well, since it counts voters and would stop both pairs earlier.
worlds: [sim]
duration: 4s
settle: 1s
cluster:
  profile: fast
  only: store
  masters: 5
  engine: raftos-repaired
  options: {oneVote: false, preVote: false}
timeline:
- duplicate: {to: members, kinds: [raftos.request_vote_response], probability: 1}
  for: 4s
- partition: {between: "master-0, master-1 | master-2, master-3 | master-4"}
  for: 4s
- wait: 4s
checks:
- one-leader-per-term:
  expect: violated
  because: in each pair, the one vote of the other member arrives twice
- faults-hit
