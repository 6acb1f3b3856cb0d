format: 1
title: Snapshots and a log that stays short
version: 5
hours: 12
builds_on: {raft.py: 04-disks, kv.py: 12-kv}
imports: [cluster.labs.raft]
trials: [snapshot-cases, busy-snapshots, snapshot-run, kv-snapshots, election-cases, log-cases, disk-cases]
search: snapshots
public: 30
settings: {members: 4, disks: true, earlier_trials: [election-cases, log-cases, disk-cases], most_seeds: {busy-snapshots: 40}}
parameters:
  tie_breaker: [store-0, store-1, store-2, store-3]
  separator: [",", ";", "+", "/"]
requires: small-disk
checks:
  small-disk: 6
  small-memory: 4
  true-snapshot: 4
  log-after-snapshot: 8
  snapshot-installed: 8
  snapshot-durable: 6
  never-back: 8
  entries-kept: 8
  no-stale-entries: 8
  catches-up: 8
  snapshot-only-if-needed: 4
  few-snapshots: 4
  state-in-snapshot: 10
  other-rules: 8
questions:
  catch-up-ms: A follower restarts behind the leader's snapshot, and a heartbeat comes every 0.3 s. How many milliseconds does it take to catch up?
  snapshots-sent: Members compact every 2 to 5 entries. How many InstallSnapshots are sent in the run with that restart and three more faults?
  restores: How many times is a server of the key-value store restored from a snapshot, in a run with a loss of power and two more faults?
