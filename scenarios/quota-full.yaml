capstan: 1
name: quota-full
title: The store's quota is used up, and it refuses to grow
teaches: |
  A key space without compaction grows until its quota, and then every write is refused: definitely (NoSpace), so that
  clients know that it had no effect, while reads go on. In Kubernetes that is the day on which nothing can be created,
  renewed or deleted any more (etcd's "mvcc: database space exceeded"). The cure is to compact and to delete; the prevention
  is to watch the size.
cluster:
  profile: fast
  only: store
  masters: 3
  options: {quotaBytes: 20000, keepRevisions: 0}
workload:
  type: register
  clients: 6
  rate: 20
steadyState:
- store has a leader
timeline:
- wait: 2s
- await: operations failed >= 20
  within: 40s
- say: The quota is used up; writes are refused.
- kill: leader:store
  for: 1s
- wait: 4s
checks:
- linearizable: {model: register}
- one-leader-per-term
- lost-writes
- converged
- availability: {kind: read, atLeast: 80%}
  because: a full store still answers reads
- availability: {kind: write, atMost: 80%}
  because: and refuses writes, once it is full
- failover
- faults-hit
