capstan: 1
name: lesson-cap-eventual
title: 'CAP 2: the same cut, eventually consistent'
teaches: |
  This is the cut of lesson-cap, in a store whose members never wait for each other. Each side stays available. Its
  reads are stale, and after the healing the latest write replaces those of the other side.
timerPhases: shared
cluster:
  profile: fast
  only: store
  engine: eventual
timeline:
- wait: 500ms
- say:
    text: The same three members now run an eventually consistent store. It has no leader. Each member answers from its own copy, and passes writes on afterwards.
    show: [map, sides]
- wait: 2s
- say:
    text: All clients read the newest value. Now comes the same cut, which leaves store-2 alone. What will a read get there?
    ask: [Always the newest value, Sometimes an old value, No value]
    answer: Sometimes an old value
- wait: 10ms
- isolate: master-2
- wait: 3990ms
- say:
    text: Both sides answer, and they disagree. A read is stale if it misses a write that was acknowledged before it. Will an acknowledged write be lost when the cut heals?
    ask: [Yes, No]
    answer: Yes
- wait: 10ms
- heal:
- wait: 4990ms
- say: The latest write has won, and those of the other side are lost. This store has stayed available, and was not consistent. During a cut, no store can be both. That is the CAP theorem.
checks:
- converged
- faults-hit: {atLeast: 8}
