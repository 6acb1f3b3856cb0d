capstan: 1
name: raftos-without-pre-vote
title: A member of raftos that returns deposes the leader
teaches: |
  A follower of raftos that is cut off begins one term after another. When it returns, its higher term makes a healthy leader
  step down, and no write is answered until the next election. With `preVote: true` it begins no term that it could not win,
  and returns unnoticed.
worlds: [sim]
duration: 4s
settle: 1s
cluster:
  profile: fast
  only: store
  masters: 3
  engine: raftos-repaired
  options: {preVote: false}
workload: {type: register, clients: 2, rate: 20, timeout: 600ms}
timeline:
- isolate: {targets: follower:store, kinds: ["raftos.*"]}
  for: 2s
- wait: 4s
checks:
- availability: {during: aftermath, within: 350ms}
  expect: violated
  because: the leader steps down when it learns of the higher term
- faults-hit
