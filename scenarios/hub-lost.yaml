capstan: 1
name: hub-lost
title: The hub of a federation loses power, and its members go on
teaches: |
  A hub decides where things run, but nothing that runs depends on it. While it is away, each member keeps its copies
  running with its own controllers. The dangerous moment is the hub's return: it finds Leases that were not renewed
  for a long time, and would evict healthy members if it counted its own absence against them. So its timers begin anew.
cluster:
  profile: fast
  masters: 1
  members: {east: {workers: 1, mode: pull}, west: {workers: 1}}
  failover: true
  objects: [federation-web.yaml]
steadyState:
- deployment web is rolled out
timeline:
- poweroff: cluster:hub
  name: outage
- await: store is writable
  within: 4s
  expect: never
- heal: outage
- await: store is writable
  within: 20s
- await: cluster east is NotReady
  within: 5s
  expect: never
duration: 1s
settle: 1s
tests: [copy-retention]
checks:
- hub-loss-harmless
- replicas-over-clusters: {pods: app=web, atLeast: 2, atMost: 2}
- clusters-converge
- faults-hit
