capstan: 1
name: service-while-a-node-is-lost
title: Requests at a Service while one of its nodes loses power
teaches: |
  A Service hides which pods are behind it, and also how long it takes to learn that one is gone: from the power cut until the
  node is marked NotReady its endpoints stay, and a share of the connections leads nowhere. Then the endpoints go, at once, long
  before the pods are evicted and replaced. A client that tries again, elsewhere, hardly notices; one that does not sees every
  third request fail for the grace period.
worlds: [proc]
cluster:
  profile: fast
  masters: 1
  workers: 3
  objects: [deployment-spread.yaml]
workload:
  type: http
  clients: 4
  rate: 5
  options: {service: web}
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
  - endpoints web = 6
  after: 60s
timeline:
- wait: 3s
- poweroff: worker-1
  name: outage
- await: node worker-1 is NotReady
  within: 10s
- await: endpoints web < 6
  within: 5s
- await: endpoints web = 6
  within: 60s
- heal: outage
- await: all nodes are Ready
  within: 30s
checks:
- availability: {atLeast: 80%}  # two thirds would be answered even if the dead endpoints stayed
- no-dead-endpoints: {within: 5s}
- proxies-follow
- nodes-get-their-grace
- evicted-by-the-rules
- faults-hit
