capstan: 1
name: scaled-while-away
title: A Deployment is scaled while one of its members is out of reach
teaches: |
  The hub accepts a change whether or not it can deliver it. It divides the new number among the members that the binding
  already has, so the member that is away gets its share too, and that share waits in a Work. Only three of four replicas run until
  the member is back. A scheduler that dropped the silent member instead would delete its healthy replicas when it returns
  (Karmada issue 1640), so here no pod is ever stopped.
cluster:
  profile: fast
  masters: 1
  members: {east: {workers: 1}, west: {workers: 1}}
  objects: [federation-web.yaml]
steadyState:
- deployment web is rolled out
timeline:
- partition: "cluster:hub | cluster:east"
  name: cut
- await: cluster east is NotReady
  within: 6s
- scale: {object: deployment/web, replicas: 4}
- await: pods app=web ready = 2 in west
  within: 10s
- await: pods app=web = 2 in east
  within: 1s
  expect: never
- heal: cut
- await: pods app=web ready = 2 in east
  within: 20s
- await: cluster east is Ready
  within: 20s
duration: 1s
settle: 1s
tests: [work-execution]
checks:
- replicas-over-clusters: {pods: app=web, atLeast: 2, atMost: 4}
- clusters-converge
- faults-hit
