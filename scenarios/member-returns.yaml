capstan: 1
name: member-returns
title: A member comes back after a failover, and the hub empties it
teaches: |
  While east is cut off its replica runs on, and after the failover there are three instead of two. When the cut heals, the hub
  does what it could not do before and deletes the copy in east, although that was healthy all the time (Karmada issue 5150). Nothing
  moves back by itself: the member is Ready and empty, and the whole application now depends on west. Here east pulls its Works
  with an agent, so the hub notices the cut by a Lease that is no longer renewed.
cluster:
  profile: fast
  masters: 1
  members: {east: {workers: 1, mode: pull}, west: {workers: 1}}
  failover: true
  objects: [federation-web.yaml]
steadyState:
- deployment web is rolled out
timeline:
- partition: "cluster:hub | cluster:east"
  name: cut
- await: cluster east is NotReady
  within: 4s
- await: pods app=web ready = 3 in members
  within: 10s
- wait: 1s
- heal: cut
- await: cluster east is Ready
  within: 20s
- await: pods app=web = 0 in east
  within: 20s
- await: pods app=web >= 1 in east
  within: 2s
  expect: never
- say: The member east is Ready again, and stays empty.
duration: 2s
settle: 1s
tests: [cluster-eviction, work-execution]
checks:
- replicas-over-clusters: {pods: app=web, atLeast: 2, atMost: 3}
- replicas-over-clusters: {pods: app=web, atMost: 2}
  expect: violated
  because: The replica in east runs on behind the cut.
- cluster-failover
- clusters-converge
- faults-hit
