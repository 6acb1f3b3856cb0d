capstan: 1
name: lesson-figure-7
title: 'Raft: Figure 7, repairing logs'
teaches: |
  After a few crashes, followers can lack entries, have extra ones, or both. A member gets no vote from one whose log is
  more up to date. The winner never changes its own log, and makes all others equal to it.
worlds: [sim]
cluster:
  only: store
  masters: 7
  options:
    show: true
    paper: true
    heartbeat: 1s
    election: 10s
    term: 7
    logs:
    - 1 1 1 4 4 5 5 6 6 6
    - 1 1 1 4 4 5 5 6 6
    - 1 1 1 4
    - 1 1 1 4 4 5 5 6 6 6 6
    - 1 1 1 4 4 5 5 6 6 6 7 7
    - 1 1 1 4 4 4 4
    - 1 1 1 2 2 2 3 3 3 3 3
choices:
- {timeout: store-0, at: 400ms}
- {delay: "raft.append messages from store-0 to store-1, store-2", at: 300ms, for: 500ms}
- {delay: "raft.append messages from store-0 to store-3, store-4, store-5, store-6", at: 300ms, for: 900ms}
timeline:
- at: 100ms
  say:
    text: These are the logs of Figure 7 in the Raft paper. Each row is the log of one member. Each cell is an entry, with the term of the leader that made it.
    show: [logs]
- at: 200ms
  say:
    text: store-0 is about to ask for votes. A member refuses if its own log is more up to date, which means a later last term, or the same one and more entries. Which members will refuse?
    show: [map, logs]
    ask: [None, store-3 and store-4, "store-3, store-4 and store-6"]
    answer: store-3 and store-4
- at: 600ms
  say:
    text: store-0 leads in term 8 with five votes, and has appended an empty entry, the no-op at index 11. What does it send to store-1 and store-2?
    ask: [Only the no-op, All entries that they lack]
    answer: All entries that they lack
- at: 1s
  say:
    text: store-1 and store-2 only lacked entries, and have got them. The other four followers have entries that the leader lacks. What becomes of those?
    ask: [The leader takes them over, Only those of term 7 stay, They are all overwritten]
    answer: They are all overwritten
- at: 2600ms
  say: None of them was on a majority, so none was committed. All logs are now equal to the leader's, and committed up to index 11.
duration: 3s
settle: 1s
checks:
- one-leader-per-term
- leader-completeness
- converged
- faults-hit
