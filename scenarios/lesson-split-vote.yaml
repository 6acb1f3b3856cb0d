capstan: 1
name: lesson-split-vote
title: 'Raft: a split vote'
teaches: |
  Each member has one vote in a term, so two candidates can both miss a majority. That term has no leader. Election
  timeouts are drawn at random, so one member usually begins the next term well before the others.
worlds: [sim]
timerPhases: shared
cluster:
  profile: fast
  only: store
  masters: 5
  options:
    show: true
    paper: true
    heartbeat: 1s
    election: 10s
    logs: 1 / 1 / 1 / 1 / 1
choices:
- {kill: store-4, at: 100ms}
- {timeout: "store-0, store-1", at: 400ms}
# Each of the two other members hears from another candidate first.
- {delay: raft.vote 1 from store-0 to store-2, for: 400ms}
- {delay: raft.vote 1 from store-1 to store-3, for: 400ms}
- {delay: raft.vote 1 from store-0 to store-3, for: 500ms}
- {delay: raft.vote 1 from store-1 to store-2, for: 500ms}
- {timeout: store-1, at: 1300ms}
timeline:
- at: 200ms
  say:
    text: store-4 is down, and no member leads. A follower whose timeout ends becomes a candidate, and asks for votes. That will happen to store-0 and store-1 together. How many votes does a candidate need?
    show: [map]
    ask: [Two, Three, Four]
    answer: Three
- at: 600ms
  say:
    text: It needs a majority of all five members. Both are candidates in term 2, have voted for themselves, and their requests for votes are under way. store-2 will hear from store-0 first, and store-3 from store-1. Which will lead?
    show: [map, messages]
    ask: [store-0, store-1, Both, Neither]
    answer: Neither
- at: 1100ms
  say:
    text: Each candidate has two votes, and no member votes twice in a term. How does the cluster get out of this?
    show: [map]
    ask: [The lower number wins, A timeout begins a new term, It waits for store-4]
    answer: A timeout begins a new term
- at: 1500ms
  say: Each member has drawn a new timeout at random, and we have let that of store-1 end first. store-1 has begun term 3, in which all votes were free again, and has won.
duration: 2s
settle: 1s
checks:
- one-leader-per-term
- converged
- faults-hit
