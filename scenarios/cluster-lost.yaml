capstan: 1
name: cluster-lost
title: A member of a federation loses power, and its replicas move to the other
teaches: |
  A hub treats a silent member as a cluster treats a silent node, one size up. Its probes have to fail for a threshold before
  the member is not Ready, a policy then adds a NoExecute taint, the binding is evicted, and the scheduler gives the replicas
  to the other member. Each step has a timer, so the outage can be predicted from the settings, and the check compares each step
  with its prediction. Until the last step only half of the replicas run, while the hub still shows the last status of the dead half.
cluster:
  profile: fast
  masters: 1
  members: {east: {workers: 1}, west: {workers: 1}}
  failover: true
  objects: [federation-web.yaml]
steadyState:
- deployment web is rolled out
timeline:
- poweroff: cluster:east
  name: outage
- await: cluster east is NotReady
  within: 6s
- await: pods app=web ready = 2 in west
  within: 10s
- heal: outage
- await: cluster east is Ready
  within: 30s
- await: pods app=web = 0 in east
  within: 30s
duration: 1s
settle: 1s
tests: [cluster-health, cluster-eviction]
checks:
- cluster-failover
- replicas-over-clusters: {pods: app=web, atLeast: 1, atMost: 3}
- replicas-over-clusters: {pods: app=web, atLeast: 2}
  expect: violated
  because: Nothing replaces the replica in east until the hub has evicted it.
- clusters-converge
- faults-hit
