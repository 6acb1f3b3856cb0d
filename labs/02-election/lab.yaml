format: 1
title: Elect a leader
version: 4
hours: 6
imports: [cluster.labs.raft]
# The run comes last, since the page of a seed without a failure shows the last trial.
trials: [election-cases, election-histories, election-bounds, election-run]
settings: {members: 4, failover_seconds: 3, most_seeds: {election-histories: 10}}
parameters:
  tie_breaker: [store-0, store-1, store-2, store-3]
search: elections
requires: leader-elected
checks:
  leader-elected: 10
  election-timer: 8
  one-vote-per-term: 8
  vote-granted: 4
  true-requests: 4
  vote-durable: 4
  elected-by-quorum: 8
  one-leader-per-term: 8
  term-never-back: 4
  older-term-refused: 6
  requests-answered: 4
  steps-down: 6
  leader-known: 4
  regular-heartbeats: 4
  steady-leader: 6
  quick-failover: {points: 6, share: 0.85}
questions:
  first-election: Four members start together. After how many seconds do all follow one leader?
  failover: For how many seconds is there no leader after the crash at the end?
  last-term: In which term does the run end, after two faults of the network and that crash?
