format: 1
title: Survive the loss of power
version: 5
hours: 8
extends: 03-log
builds_on: {raft.py: 03-log}
imports: [cluster.labs.raft]
# The run comes last, since the page of a seed without a failure shows the last trial.
trials: [wal, election-cases, log-cases, disk-cases, busy-disk, log-histories, election-bounds, log-bounds, wal-bounds, log-run]
settings:
  members: 4
  disks: true
  earlier_trials: [election-cases, log-cases]
  most_seeds: {election-cases: 5, log-cases: 5, disk-cases: 20, busy-disk: 30, log-histories: 20}
parameters:
  tie_breaker: [store-0, store-1, store-2, store-3]
search: log
requires: records-kept
checks:
  records-kept: 10
  no-torn-records: 10
  failed-sync-is-final: 8
  one-sync-a-batch: 4
  one-vote-per-term: 8
  term-never-back: 6
  vote-durable: 8
  ack-durable: 8
  state-restored: 4
  committed-by-quorum: 8
  writes-in-parallel: 4
  lost-writes: 8
  converged: 4
  other-rules: 4
questions:
  write-ms: A sync takes 1, 5 or 30 ms, a message 1 to 5. How many milliseconds does a write take on average?
  unanswered: How many writes does a leader take that it never answers?
  unacknowledged-kept: How many records does your log recover although their append never returned?
