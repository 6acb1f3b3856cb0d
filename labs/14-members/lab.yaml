format: 1
title: Change the members
version: 6
hours: 12
builds_on: {raft.py: 13-snapshots}
imports: [cluster.labs.raft]
trials: [member-cases, member-run, snapshot-cases, election-cases, log-cases, disk-cases]
search: members
public: 30
settings: {members: 4, disks: true, sticky: true, earlier_trials: [snapshot-cases, election-cases, log-cases, disk-cases]}
parameters:
  most_voters: [5, 6, 7]
requires: change-completes
checks:
  change-completes: 10
  latest-quorum: 10
  quorums-overlap: 6
  one-change-at-a-time: 8
  own-term-first: 8
  change-undone: 6
  catch-up-first: 6
  leader-leaves: 4
  only-voters-campaign: 6
  unknown-senders: 4
  no-disruption: 6
  members-in-snapshot: 8
  only-what-is-asked: 3
  few-changes: 2
  other-rules: 7
questions:
  removed-term: A follower is cut off and removed, and never learns of it. Which term has it reached 5 s after its removal?
  replace-seconds: A request comes every 0.25 s, and an election takes 1 to 2 s. How many seconds does it take to replace the leader by a new member?
  configurations: How many configuration entries are committed in the run, with those two changes and three random ones under faults?
