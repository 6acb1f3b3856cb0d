capstan: 1
name: service-from-other-cluster
title: A member loses power, and its Service goes on from the other cluster
teaches: |
  An exported Service has the endpoints of all members that export it, under one name in clusterset.local. When east loses
  power, a client in west keeps sending half of its requests there, because a dead member cannot withdraw its endpoints. The hub
  does that as soon as it finds the member not Ready, and from then on west answers every request. This needs no failover and
  moves no replica, so it is the quickest way to survive the loss, if the other member can bear the load.
cluster:
  profile: fast
  masters: 1
  members: {east: {workers: 1}, west: {workers: 1}}
  objects: [federation-web.yaml, federation-service.yaml]
workload:
  type: http
  cluster: west
  clients: 1
  rate: 10
  options: {service: web.default.svc.clusterset.local}
steadyState:
- deployment web is rolled out
- endpoints derived-web = 2 in west
timeline:
- wait: 1s
- poweroff: cluster:east
  name: outage
- await: endpoints derived-web = 1 in west
  within: 8s
- wait: 4s
- heal: outage
- await: endpoints derived-web = 2 in west
  within: 30s
duration: 6s
settle: 1s
tests: [proxy]
checks:
- availability: {atLeast: 60%}
- clusters-converge
- faults-hit
