capstan: 1
name: lesson-figure-7
title: 'Raft: Figure 7, repairing logs'
teaches: |
  After a few crashes, followers can lack entries, have extra ones, or both. A member gets no vote from one whose log is
  more up to date. The winner never changes its own log, and makes all others equal to it.
worlds: [sim]
timerPhases: shared
cluster:
  profile: fast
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
# The refusal of store-2 and the leader's second try are each under way at a stop.
- {delay: raft.append-reply 1 from store-2 to store-0, for: 100ms}
- {delay: raft.append messages from store-0 to store-2, at: 870ms, for: 130ms}
timeline:
- at: 100ms
  say:
    text: These are the logs of Figure 7 in the Raft paper. store-0 has its top row, and store-1 is (a), store-2 (b), store-3 (c), store-4 (d), store-5 (e) and store-6 (f). Each cell is an entry, with the term of the leader that made it.
    show: [logs]
- at: 200ms
  say:
    text: store-0 is about to ask for votes. A member refuses if its own log is more up to date, which means a later last term, or the same one and more entries. Which members will refuse?
    show: [map, logs]
    ask: [None, store-3 and store-4, "store-3, store-4 and store-6"]
    answer: store-3 and store-4
- at: 600ms
  say:
    text: store-0 leads in term 8 with five votes, and has appended an empty entry, the no-op at index 11. It sends the no-op to all followers, and says that it comes after an entry of term 6 at index 10. What will store-2 do?
    ask: [Append it at index 5, Append it at index 11, Refuse it]
    answer: Refuse it
- at: 850ms
  say:
    text: store-2 has no entry at index 10, so it refuses. Its append-reply says rejected, with the hint that its log ends at index 4. What does the leader send next?
    show: [map, logs, messages]
    ask: [The no-op again, The entry at index 5, Its whole log]
    answer: The entry at index 5
- at: 950ms
  say: The leader has backed up. Its new append to store-2 has prev_index 4, where both logs agree, and carries the entry at index 5. The later entries will follow one by one.
- at: 1100ms
  say:
    text: store-1 and store-2 only lacked entries, and have got them. The other four followers have entries that the leader lacks. What becomes of those?
    show: [map, logs]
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
