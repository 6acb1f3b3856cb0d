capstan: 1
name: raftos-without-commit-inherited
title: After a failover raftos commits nothing any more
teaches: |
  A leader of raftos stops counting at the first entry of an older term that is not committed yet, and so never commits
  anything behind it. All members lose power here, and each comes back with such an entry. With `commitInherited: true` the
  new leader commits it together with an empty entry of its own.
worlds: [sim]
duration: 5s
settle: 1s
cluster:
  profile: fast
  only: store
  masters: 3
  engine: raftos-repaired
  options: {commitInherited: false}
workload: {type: register, clients: 2, rate: 10, timeout: 600ms}
timeline:
- wait: 1s
- poweroff: masters
  for: 200ms
- wait: 4s
checks:
- availability: {during: aftermath, within: 3s}
  expect: violated
  because: the new leader's log ends with an entry of the term before
- faults-hit
