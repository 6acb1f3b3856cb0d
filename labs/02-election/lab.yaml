title: Elect a leader
hours: 6
imports: [cluster.labs.raft]
trials: [election-cases, election-run]
settings: {members: 4, failover_seconds: 3}
parameters:
  tie_breaker: [store-0, store-1, store-2, store-3]
requires: leader-elected
checks:
  leader-elected: 14
  election-timer: 8
  one-vote-per-term: 10
  vote-durable: 6
  elected-by-quorum: 10
  one-leader-per-term: 10
  term-never-back: 4
  older-term-refused: 8
  steps-down: 8
  steady-leader: 8
  quick-failover: {points: 8, share: 0.85}
questions:
  first-election: Four members start together. After how many seconds do all follow one leader?
  failover: For how many seconds is there no leader after the crash at the end?
  last-term: In which term does the run end, after two faults of the network and that crash?
