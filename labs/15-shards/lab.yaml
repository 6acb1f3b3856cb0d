format: 1
title: Shards that move, and transactions across two
version: 6
hours: 16
extends: 03-log
builds_on: {raft.py: 04-disks}
imports: [cluster.labs.raft]
trials: [shard-moves, shard-run, shard-long-fault, election-cases, log-cases, disk-cases]
search: shards
public: 5
hidden: 95
effort: 5
settings: {members: 4, disks: true, earlier_trials: [election-cases, log-cases, disk-cases]}
parameters:
  tie_breaker: [store-0, store-1, store-2, store-3]
  shard_digit: [first, last]
requires: right-results
checks:
  right-results: 4
  own-answer: 3
  applied-once: 10
  appends-kept: 10
  all-or-nothing: 10
  strictly-serializable: 12
  answers-resume: 12
  owner-serves: 8
  others-go-on: 6
  old-owner-deletes: 7
  quick-answers: 2
  message-budget: 3
  byte-budget: 3
  other-rules: 4
questions:
  transaction-ms: A sync takes 1, 5 or 30 ms, a message 1 to 5. How many milliseconds does a transaction across two groups take without faults?
  longest-wait: A fault lasts 1 to 7 s, and an election takes 1 to 2 s. How many seconds does the slowest transaction of the run take?
  commands: The clients run about 45 transactions, and about 10 shards move. How many commands do all your servers propose?
