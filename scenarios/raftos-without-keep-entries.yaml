capstan: 1
name: raftos-without-keep-entries
title: A late message makes raftos remove committed entries
teaches: |
  A follower of raftos removes all entries after those of the message that it has just got, even if they do not conflict. Here
  some of the leader's messages arrive late, just after that leader has died. The followers remove acknowledged writes from
  their logs, which shows when they next read them at a restart. With `keepEntries: true` the late messages change nothing.
worlds: [sim]
duration: 5s
settle: 1s
cluster:
  profile: fast
  only: store
  masters: 3
  engine: raftos-repaired
  options: {keepEntries: false}
workload: {type: register, clients: 2, rate: 10, keys: 20, timeout: 600ms, options: {reads: 0, writes: 1, swaps: 0}}
timeline:
- delay: {from: leader:store, kinds: [raftos.append_entries], by: 1500ms}
  for: 100ms
- wait: 1500ms
- kill: leader:store
  for: 3s
- wait: 2s
- kill: members
  for: 200ms
checks:
- lost-writes:
  expect: violated
  because: both followers have cut their logs before entries that they had acknowledged
- faults-hit
