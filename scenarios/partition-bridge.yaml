capstan: 1
name: partition-bridge
title: Two halves are cut from each other, and one member in the middle reaches both
teaches: |
  master-2 reaches all others; two members on its left, the leader among them, and two on its right do not reach each other.
  Both sides have a majority, with the same member in it. Without precautions the sides depose each other's leaders for
  ever, since the side that lost the last election has no leader and starts the next one: this took down a control plane at
  Cloudflare in November 2020. PreVote asks first, and a member that has a leader says no (Raft thesis 9.6).
cluster:
  profile: fast
  only: store
  masters: 5
workload:
  type: register
  clients: 6
  rate: 10
  at: [masters]
  timeout: 600ms
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- kill: store-0
  for: 800ms
- wait: 2s
- moveLeader: store-0
- wait: 500ms
- partition: "master-0, master-1 | master-3, master-4"
  for: 6s
- wait: 2s
- await: store is writable
  within: 3s
- wait: 5s
tests: [catching-up]
checks:
- linearizable: {model: register}
- one-leader-per-term
- lost-writes
- converged
- faults-hit: {atLeast: 150}
