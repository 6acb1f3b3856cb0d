capstan: 1
name: split-brain-lease
title: A singleton runs in two clusters, and a lease lets only one of them work
teaches: |
  After a failover the pod of a singleton runs in both members, and the hub cannot prevent that. The application can: it works
  only while it holds a lease, and stops by its own clock when it cannot renew it. The lease must be in one place that only one
  side of the cut reaches, here the hub's store, because a Lease in each member's own API would be granted twice. A client on
  each worker does that leader election for the pod on its machine. The price is a pause, since west has to wait until east's
  lease has expired, and an application that stops whenever the hub is away.
cluster:
  profile: fast
  masters: 1
  members: {east: {workers: 1}, west: {workers: 1}}
  failover: true
  objects: [federation-singleton.yaml]
workload:
  type: lock
  clients: 2
  keys: 1
  rate: 2
  at: [east.worker-0, west.worker-0]
  options: {pods: app=billing, seconds: 6}
steadyState:
- deployment billing is rolled out
timeline:
- await: operations ok >= 1
  within: 10s
- partition: "cluster:hub | cluster:east"
  name: cut
- await: pods app=billing running = 2 in members
  within: 8s
- say: Two pods run, and the one in west waits for the lease.
- wait: 6s
- heal: cut
- await: cluster east is Ready
  within: 20s
- await: pods app=billing = 0 in east
  within: 20s
duration: 6s
settle: 1s
tests: [cluster-eviction]
checks:
- runs-once: {pods: app=billing}
  expect: violated
  because: The lease does not keep the second pod from starting, only from working.
- lock-exclusive: {holders: 2}
- clusters-converge
- faults-hit
