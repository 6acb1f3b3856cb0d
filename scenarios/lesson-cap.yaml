capstan: 1
name: lesson-cap
title: 'CAP 1: a cut in Raft'
teaches: |
  While a cut lasts, a store cannot be both consistent and available on each side. Raft stays consistent, so the side
  without a majority gets no answers. lesson-cap-eventual has the same cut, and a store that chooses otherwise.
timerPhases: shared
cluster:
  profile: fast
  only: store
  options: {show: true}
timeline:
- wait: 500ms
- say:
    text: Three members keep copies of one key, with Raft. Each has a machine with a client, so store-1 is on master-1. The clients will write in turn and read. The value m1#7 is the seventh write, made on master-1.
    show: [map, sides]
- wait: 2s
- say:
    text: All clients read the newest value. Now the network will be cut, and leave store-2 alone. What will a read get there that must not be stale?
    ask: [The newest value, An old value, No value]
    answer: No value
- wait: 10ms
- isolate: master-2
- wait: 3990ms
- say:
    text: Only the side with a majority serves writes and reads. A serializable read asks no majority, so it gets a stale value. Will an acknowledged write be lost when the cut heals?
    ask: [Yes, No]
    answer: No
- wait: 10ms
- heal:
- wait: 4990ms
- say: store-2 had acknowledged nothing, so nothing is lost. Raft has stayed consistent, and was not available on one side. The lesson CAP 2 has the same cut in a store that always answers.
checks:
- one-leader-per-term
- converged
- faults-hit: {atLeast: 30}
