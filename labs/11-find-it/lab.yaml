format: 1
title: Find the missing rule
hours: 4
hidden: 50
trials: [experiment-form, on-healthy, on-faulty]
settings:
  subject: 05-reads
  module: reads
  members: 3
  disks: true
  reads: true
  bugs:
    commit-needs-quorum: {"self.reached(self.match)": "len(self.log)"}
    read-needs-quorum: {"self.confirmed() >= needed": "self.confirmed()", "now < self.began[confirmed] + seconds": "True"}
    log-survives-restart: {"list(stored.entries)": "[]"}
    vote-needs-current-log: {" and complete": ""}
parameters:
  missing: [commit-needs-quorum, read-needs-quorum, log-survives-restart, vote-needs-current-log]
requires: finds-the-bug
checks:
  finds-the-bug: {points: 40, share: 0.6}
  no-false-alarm: 24
  few-faults: 10
  rule-named: {points: 20, hidden: true}
questions:
  longest-gap: For how many seconds at most does the healthy cluster answer no client in your experiment?
  leaders: How many of its terms have a leader?
  unanswered: How many requests does it never answer?
