capstan: 1
name: raftos-without-catch-up
title: A follower of raftos that is far away falls behind
teaches: |
  raftos sends a follower one entry, and the next when that is acknowledged. Messages to one follower take 200 ms here, so it
  gets five entries in a second while the others commit many more. Its local reads, and so the watches of its apiserver,
  become older and older. With `catchUp: true` it gets all that it lacks in one message.
worlds: [sim]
duration: 4s
settle: 1s
cluster:
  profile: fast
  only: store
  masters: 3
  engine: raftos-repaired
  options: {catchUp: false}
workload: {type: register, clients: 3, rate: 10, keys: 1, reads: serializable, at: [masters], options: {swaps: 0, writes: 0.5}}
timeline:
- delay: {to: follower:store, kinds: ["raftos.*"], by: 200ms}
  for: 1500ms
- wait: 1500ms
checks:
- staleness: {mode: serializable, atMost: 500ms}
  expect: violated
  because: the distant follower gets fewer entries in a second than the others commit
- faults-hit
