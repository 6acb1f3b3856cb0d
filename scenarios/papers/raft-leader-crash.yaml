capstan: 1
title: Time to detect and replace a crashed leader
worlds: [sim]
cluster:
  profile: fast
  only: store
  masters: 5
  # A broadcast is a round trip and a disk write, and takes 15 ms. Gigabit Ethernet accounts for 0.2 ms of that.
  latency: 0.05ms..0.15ms
  syncTime: {distribution: exponential, mean: 14.8ms}
  options:
    paper: true
    election: 150ms
    electionMax: 300ms
    heartbeat: 75ms
    # Once store-0 is dead, only store-3 and store-4 can get three votes.
    logs: 1 1 1 1 1 1 / 1 1 / 1 1 1 / 1 1 1 1 / 1 1 1 1 1
timeline:
# During the setup, only store-0 can be elected. The others' requests for votes reach only store-0, which refuses them.
- name: votes
  loss: {from: "store-1, store-2, store-3, store-4", to: "store-1, store-2, store-3, store-4", kinds: [raft.vote]}
  mayMiss: true
# Its clock is fast meanwhile, or with equal timeouts it could stay in step with the others for ever.
- {name: clock, clockDrift: {targets: master-0, rate: 1.25}}
# Without the followers' replies it cannot repair their logs, but its heartbeats go on.
- loss: {to: store-0, kinds: [raft.append-reply]}
- wait: 2s
- heal: votes
- heal: clock
# The range is as long as the interval of the heartbeats.
- {kill: store-0, after: 100ms..175ms}
duration: 5s
settle: 0s
checks:
- own: {name: leader, run: "raft-downtime.py:downtime"}
- one-leader-per-term
