format: 1
title: Reads, and both answers to a partition
version: 4
hours: 6
extends: 03-log
builds_on: {raft.py: 04-disks}
imports: [cluster.labs.raft]
# The run comes last, since the page of a seed without a failure shows the last trial.
trials: [replicas, election-cases, log-cases, disk-cases, read-cases, log-histories, election-bounds, log-bounds,
  read-bounds, replica-bounds, log-run]
settings:
  members: 4
  disks: true
  reads: true
  module: reads
  earlier_trials: [election-cases, log-cases, disk-cases]
  most_seeds: {election-cases: 5, log-cases: 5, disk-cases: 5, read-cases: 20, log-histories: 15}
parameters:
  tie_breaker: [store-0, store-1, store-2, store-3]
  concurrent_winner: [highest, lowest]
search: log
requires: reads-answered
checks:
  reads-answered: 8
  reads-settled: 6
  rounds-repeated: 4
  read-confirmed: 12
  lease-bounded: 12
  lease-promised: 10
  linearizable: 12
  later-write-wins: 10
  replicas-agree: 10
  tie-by-name: 4
  other-rules: 6
questions:
  unanswered: Raft gives up availability. How many requests does a leader take that it never answers?
  stale-reads: The replicas give up consistency. How many of their 20 reads in the partition miss the latest write?
  leaders: How many terms have a leader, in a run with three faults?
