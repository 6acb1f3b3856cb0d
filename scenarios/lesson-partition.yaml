capstan: 1
name: lesson-partition
title: 'Raft: the leader is cut off'
teaches: |
  Only a majority can elect a leader and commit a write. The side without one keeps its data consistent by refusing to
  serve, and what it has appended meanwhile is overwritten when the cut heals.
worlds: [sim]
# With this seed, the timeout of store-1 ends first.
seed: 0
timerPhases: shared
cluster:
  profile: fast
  only: store
  options:
    show: true
    paper: true
    heartbeat: 1s
    election: 4s
    logs: 1 / 1 / 1
choices:
- {timeout: store-0, at: 100ms}
- {write: x=1, through: store-0, at: 1s}
- {write: x=2, through: store-0, at: 2700ms}
- {write: x=3, through: store-1, at: 7600ms}
timeline:
- at: 500ms
  say:
    text: Three members keep one store. store-0 was elected as the leader, and the others are its followers. Each election begins a new term, and this is term 2.
    show: [map]
- at: 2300ms
  say:
    text: Each member has a log, and a client has written x=1. An entry is committed once a majority has it. Now store-0 will be cut off, and get the write x=2. What will it do?
    show: [map, logs]
    ask: [Commit it, Append it and wait, Refuse it]
    answer: Append it and wait
- {isolate: master-0, at: 2500ms, for: 6500ms}
- at: 3200ms
  say:
    text: store-0 has appended x=2, but cannot commit it without a majority. The followers hear nothing from it, and their timeouts are running out. Can one of them win an election?
    ask: [Yes, No]
    answer: Yes
- at: 8800ms
  say:
    text: store-1 leads in term 3 with two of three votes, and has committed x=3. store-0 still takes itself for the leader of term 2. What becomes of x=2 when the cut heals?
    ask: [It is committed after x=3, It replaces x=3, It is overwritten]
    answer: It is overwritten
- at: 11s
  say: store-0 has seen the later term and is a follower. Its x=2 is overwritten. No client was promised that write, so nothing that was acknowledged is lost.
duration: 11500ms
settle: 1s
checks:
- one-leader-per-term
- leader-completeness
- converged
- faults-hit
