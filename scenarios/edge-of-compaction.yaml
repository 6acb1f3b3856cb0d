capstan: 1
name: edge-of-compaction
title: Watches and transactions at the revision to which the store was just compacted
teaches: |
  A compaction drops the history before a revision. A watch from that very revision must still get its event, and a transaction
  that reads an older one must fail on every member alike. Here clients write, delete, compact, read the past and watch it again at
  random, while a follower crashes. Capstan's store holds. With `--store etcd`, etcd 3.4.23 shows two published bugs, neither of
  which needs the crash: a watch loses a delete (etcd issue 19179), and a refused write takes effect on all members but one (18667).
cluster:
  profile: fast
  only: store
  masters: 3
workload:
  type: watch
  clients: 5
  rate: 30
  keys: 40
  options: {writers: 2, deletes: 50%, compactions: 10%, oldReads: 15%, rewinds: 50%}
steadyState:
- store has a leader
- store is writable
timeline:
- await: operations of watch ok >= 300
- kill: follower:store
  for: 2s
- await: store is whole
  within: 1s
  expect: never
- await: operations of watch ok >= 900
- await: store is whole
duration: 5s
settle: 1s
tests: [store-watch-resumption]
checks:
- watch-resumable
- converged
- phantom-writes
- watch-order
- watch-complete
- faults-hit
