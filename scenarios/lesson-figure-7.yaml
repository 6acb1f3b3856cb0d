capstan: 1
name: lesson-figure-7
title: 'A lesson: a new leader repairs the logs of Figure 7'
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
- at: 200ms
  say: These are the logs of Figure 7 in the Raft paper. Each cell has the term of its entry. The timeout of store-0 is about to end. Which members will vote for it?
- at: 600ms
  say: store-0 leads in term 8, and has appended a no-op at index 11. store-3 and store-4 have refused their votes, because their logs are more up to date. What must store-0 do for store-1 and store-2?
- at: 1s
  say: store-1 and store-2 only lacked entries, and have got them. The other four followers have entries that the leader lacks. What becomes of those?
- at: 2600ms
  say: They have been overwritten, even the entries of term 7 on store-4. None of them was on a majority. All logs are now equal to the leader's, and committed up to index 11.
duration: 3s
settle: 1s
checks:
- one-leader-per-term
- leader-completeness
- converged
- faults-hit
