format: 1
title: Replicate one log
version: 4
hours: 8
builds_on: {raft.py: 02-election}
imports: [cluster.labs.raft]
# The run comes last, since the page of a seed without a failure shows the last trial.
trials: [election-cases, log-cases, log-histories, election-bounds, log-bounds, log-run]
settings:
  members: 4
  earlier_trials: [election-cases]
  most_seeds: {election-cases: 8, log-cases: 10, log-histories: 30}
parameters:
  tie_breaker: [store-0, store-1, store-2, store-3]
search: log
requires: writes-answered
checks:
  writes-answered: 6
  leader-appends: 4
  entries-sent: 4
  log-matching: 6
  ack-what-matches: 6
  cut-only-conflicts: 6
  older-term-refused: 4
  vote-for-current-log: 6
  committed-by-quorum: 6
  quorum-commits: 4
  commit-own-term: 6
  commit-what-matches: 6
  apply-in-order: 4
  same-order: 4
  lost-writes: 4
  converged: 4
  quick-catch-up: 4
  few-messages: {points: 3, share: 0.85}
  few-entries: 3
  other-rules: 4
questions:
  write-ms: A message takes 1 to 5 ms. How many milliseconds does a write take on average, without faults?
  leaders: How many terms have a leader, in a run with three faults of the network?
  unanswered: How many writes does a leader take that it never answers?
