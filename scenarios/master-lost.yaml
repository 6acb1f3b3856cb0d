capstan: 1
name: master-lost
title: A master loses its power during a rollout
teaches: |
  With three masters one may go: the store keeps its majority, clients go to another apiserver, and if the leaders of scheduler
  and controllers were on it, others take over when their Leases run out. What users see is a pause in what the cluster
  does, of about 17 s with Kubernetes' times. What it serves does not pause, since pods and Services need no master.
cluster:
  profile: fast
  masters: 3
  workers: 3
  objects: [deployment-spread.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
  - endpoints web = 6
  - store is whole
  after: 60s
timeline:
- setImage: {object: deployment/web, image: "nginx:1.28"}
- after: 500ms
  poweroff: machine of leader:controller-manager
  name: outage
  for: 8s
- await: store is whole
  within: 2s
  expect: never
- await: deployment web is rolled out
  within: 60s
- await: endpoints web = 6
  within: 20s
- wait: 9s
- await: store is whole
  within: 10s
# The store's leader is often on that master too, but need not be. So a run may have no election.
tests: [lease-takeover]
checks:
- one-leader-per-term
- one-holder-per-lease
- rollout-available: {slack: 3s}
- bound-once
- one-incarnation
- nodes-get-their-grace
- pods-bounded
- faults-hit
