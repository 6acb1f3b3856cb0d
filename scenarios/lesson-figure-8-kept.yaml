capstan: 1
name: lesson-figure-8-kept
title: 'Raft: Figure 8, with the rule'
teaches: |
  These are the faults of lesson-figure-8. A leader commits by counting only entries of its own term, so the entry that is
  overwritten was never committed, and no client was promised it.
worlds: [sim]
timerPhases: shared
cluster:
  profile: fast
  only: store
  masters: 5
  options:
    show: true
    paper: true
    heartbeat: 1s
    election: 10s
    logs:
    - 1 2:x=2
    - 1 2:x=2
    - 1
    - 1
    - 1
choices:
# store-4 wins term 3, and crashes before any of its entries has arrived.
- {kill: store-0, at: 300ms, for: 500ms}
- {loss: raft.append messages from store-4, at: 300ms, for: 500ms}
- {timeout: store-4, at: 400ms}
- {kill: store-4, at: 700ms, for: 1100ms}
# store-0 loses term 3 and wins term 4. Its entry 2 reaches store-2, and its entry 3 reaches no member.
- {timeout: store-0, at: 900ms}
- {timeout: store-0, at: 1s}
- {loss: raft.append messages from store-0 to store-3, at: 900ms, for: 900ms}
- {loss: raft.append messages from store-0 to store-2, at: raft.append 3 from store-0 to store-2, for: 800ms}
- {loss: raft.append 1 from store-0 to store-1}
# A heartbeat tells store-0 that store-1 has entry 2.
- {timeout: store-0, at: 1400ms}
- {loss: raft.append 3 from store-0 to store-1}
# store-4 loses term 4 and wins term 5.
- {kill: store-0, at: 1700ms, for: 700ms}
- {timeout: store-4, at: 1900ms}
- {timeout: store-4, at: 2s}
timeline:
- at: 200ms
  say:
    text: This is Figure 8 of the Raft paper. Each cell of a log has the term of its entry. store-0 led in term 2, and x=2 has reached only store-1. Now store-0 will crash. Can store-4 win an election?
    show: [map, logs]
    ask: [Yes, No]
    answer: Yes
- at: 600ms
  say: store-4 has won term 3 with the votes of store-2 and store-3. Only its own log has its no-op at index 2. Now it will crash, and store-0 will return.
- at: 1200ms
  say:
    text: store-0 leads in term 4, and has copied x=2 to store-2. So x=2 is on three of the five members. This time Raft has all its rules. Will store-0 commit x=2?
    ask: [Yes, No]
    answer: No
- at: 1600ms
  say:
    text: store-0 knows of three copies, but x=2 is of term 2, and its own entry of term 4 is on no majority. Now it will crash, and store-4 will return. Can store-4 still win?
    ask: [Yes, No]
    answer: Yes
- at: 2200ms
  say:
    text: store-4 has won term 5, because its last entry had a later term than those of its voters. It has overwritten x=2 on store-1 and store-2. Is a committed entry lost?
    ask: [Yes, No]
    answer: No
- at: 4200ms
  say: x=2 was never committed. Had the entry of term 4 reached a majority, store-0 would have committed both, and store-4 could not have won.
duration: 4500ms
settle: 1s
checks:
- one-leader-per-term
- leader-completeness
- commit-never-back
- converged
- faults-hit
