capstan: 1
name: etcd-leader-cut-off
title: etcd's leader is cut off, and only its serializable reads go stale
teaches: |
  etcd acknowledges a write only when a majority has it, and confirms with a majority before it answers an ordinary read.
  A leader that is cut off from the other two members therefore answers neither, while they elect a new leader and go on.
  Its clients see timeouts, but no wrong answer and no lost write. A serializable read skips the majority and comes from
  the member's own copy. It stays available at the old leader, and returns a value that the others have long overwritten.
worlds: [proc]
realImages: true
cluster:
  masters: 1
  workers: 1
  profile: kubernetes
  objects: [etcd.yaml]
workloads:
# Each workload has one client for each member. They run on a machine that the cut leaves out, and so reach all members.
- type: register
  name: writers
  at: worker-0
  rate: 10
  keys: 1
  timeout: 5s
  options: {reads: 0%, writes: 50%, swaps: 50%}    # each compare-and-set follows a linearizable read
  client:
    use: etcd
    within: 1m
    env: {ETCD_ENDPOINTS: "etcd-0.etcd:2379,etcd-1.etcd:2379,etcd-2.etcd:2379"}
- type: register
  name: readers
  at: worker-0
  rate: 10
  keys: 1
  timeout: 5s
  reads: serializable
  options: {reads: 100%, writes: 0%, swaps: 0%, keysOf: writers}
  client:
    use: etcd
    within: 1m
    env: {ETCD_ENDPOINTS: "etcd-0.etcd:2379,etcd-1.etcd:2379,etcd-2.etcd:2379"}
steadyState:
- pods app=etcd ready = 3
duration: 1s
timeline:
- await: operations of writers answering >= 30
# The two flags in this line of etcdctl say whether the member leads, and whether it is a learner.
- partition: 'the pod of app=etcd where "etcdctl endpoint status" prints "*, true, false, *" | pods:app=etcd'
  name: cut
- say: The other two members have to elect a leader before they can overwrite the key.
- await: operations of writers answering >= 10
  within: 2m
- say: The old leader's copy is out of date now, and its reader goes on asking.
- await: operations of readers answering >= 120
  within: 2m
- heal: cut
- await: pods app=etcd ready = 3
- await: operations of writers answering >= 30
checks:
- linearizable: {serializable: false}
- lost-writes
- linearizable:
  expect: violated
  because: the old leader answers serializable reads from its own copy, which the majority has left behind
- staleness: {mode: serializable, versions: 0}
  expect: violated
  because: the old leader falls further behind for as long as the cut lasts
- faults-hit
