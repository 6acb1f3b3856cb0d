capstan: 1
name: raftos-without-new-term
title: raftos keeps an old vote, so its elections drag on
teaches: |
  A follower of raftos keeps the vote of an old term when it learns of a newer one, and so refuses the next candidate. It can
  vote again only after a campaign of its own has failed. Here the leader is killed three times, and a successor takes several
  election timeouts. With `newTerm: true` it takes one or two.
worlds: [sim]
duration: 15s
settle: 1s
cluster:
  profile: fast
  only: store
  masters: 3
  engine: raftos-repaired
  options: {newTerm: false}
timeline:
- kill: leader:store
  for: 4s
  every: 5s
  repeat: 3
- wait: 15s
checks:
- failover: {role: store, within: 1.3s}
  expect: violated
  because: the remaining follower has not freed the vote that it gave to the old leader
- faults-hit
