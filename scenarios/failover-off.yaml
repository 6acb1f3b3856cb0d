capstan: 1
name: failover-off
title: A member loses power, and nothing fails over
teaches: |
  Failover is off unless you switch it on, as in Karmada (its issue 6925). The hub notices the loss and taints the member, but
  only with NoSchedule, which keeps new objects away and moves nothing. Half of the replicas are missing for as long as the member is,
  and the hub's Deployment still counts them as ready, because that was their last status. This default never runs anything twice.
  Add `failover: true` to the cluster, and you have cluster-lost.
cluster:
  profile: fast
  masters: 1
  members: {east: {workers: 1}, west: {workers: 1}}
  objects: [federation-web.yaml]
steadyState:
- deployment web is rolled out
timeline:
- poweroff: cluster:east
  name: outage
- await: cluster east has taint cluster.karmada.io/not-ready:NoSchedule
  within: 6s
- await: pods app=web = 2 in west
  within: 5s
  expect: never
- await: deployment web is not rolled out
  within: 1s
  expect: never
- say: The hub's Deployment looks healthy, and one of its two replicas has no power.
- heal: outage
- await: cluster east is Ready
  within: 30s
- await: pods app=web ready = 1 in east
  within: 30s
duration: 1s
settle: 1s
tests: [cluster-health]
checks:
- cluster-failover: {workload: web}
  expect: violated
  because: Without failover, no member gets a NoExecute taint.
- replicas-over-clusters: {pods: app=web, atLeast: 1, atMost: 2}
- clusters-converge
- faults-hit
