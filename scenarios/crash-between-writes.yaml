capstan: 1
name: crash-between-writes
title: The controller manager dies between two writes that belong together
teaches: |
  A controller that needs several writes for one intention dies between any two of them, sooner or later. Sieve (OSDI 2022)
  calls it intermediate state. Its successor must find what was begun by looking, not by remembering: a Deployment whose
  ReplicaSet exists but whose pods are half there is finished, not begun anew, and nothing is made twice.
cluster:
  profile: fast
  masters: 3
  workers: 3
steadyState:
  conditions:
  - all nodes are Ready
  - lease kube-controller-manager is held
timeline:
- killAfter: {targets: leader:controller-manager, kinds: ["pod.create*"], n: 2, restart: 1s}
  name: half-done
  for: 15s
- apply: deployment-spread.yaml
- await: deployment web is rolled out
  within: 60s
- wait: 2s
- killAfter: {targets: leader:controller-manager, kinds: ["replicaset.*"], n: 1, restart: 1s}
  name: half-rolled
  for: 15s
- setImage: {object: deployment/web, image: "nginx:1.28"}
- await: deployment web is rolled out
  within: 90s
- await: pods app=web count = 6
  within: 60s
tests: [lease-takeover]
checks:
- replicas-not-exceeded: {slack: 3s}
- created-once
- bound-once
- one-incarnation
- garbage-collected
- faults-hit
