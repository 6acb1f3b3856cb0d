format: 1
title: A key-value store on your Raft
version: 6
hours: 8
extends: 03-log
builds_on: {raft.py: 04-disks}
imports: [cluster.labs.raft]
trials: [kv-run, kv-memory, kv-long-faults, election-cases, log-cases, disk-cases]
search: kv
public: 20
effort: 2
settings: {members: 4, disks: true, earlier_trials: [election-cases, log-cases, disk-cases]}
parameters:
  tie_breaker: [store-0, store-1, store-2, store-3]
  separator: [",", ";", "+", "/"]
requires: right-results
checks:
  right-results: 6
  own-answer: 6
  applied-once: 14
  appends-kept: 10
  one-order: 14
  minority-silent: 10
  answers-resume: 10
  small-sessions: 8
  quick-answers: 3
  message-budget: 4
  byte-budget: 3
  other-rules: 6
questions:
  operation-ms: A sync takes 1, 5 or 30 ms, a message 1 to 5. How many milliseconds does an operation without faults take on average?
  longest-wait: A fault keeps some clients waiting for 1 to 4 s, and an election takes 1 to 2 s. How many seconds does the slowest operation of the run take?
  extra-entries: Clients repeat their requests during about 10 s of faults. How many more commands do your servers propose than your clients answer operations?
