capstan: 1
name: agents-list-at-once
title: The network agents restart, and all list at once (after Palark)
teaches: |
  An agent lists what it needs and then only watches, so the cost of that list grows unnoticed while the cluster
  fills. Then all agents restart together. Flow control has a seat for every one of their lists, the renewals of Leases
  wait behind them, and the controller manager and the scheduler stop leading.

  The scenario is modelled after the opening of https://palark.com/blog/kubernetes-api-flow-control-management, and does
  not repeat that outage. There, the lists of Cilium on more than 200 nodes used up the apiservers' memory, and these
  crashed again and again. Cilium's agents also list anew whenever an apiserver restarts
  (https://github.com/deckhouse/deckhouse/pull/3530), so we infer that each crash brought on the next. That loop is
  missing here: our agents list only when they start, and our apiserver runs out of time instead, and recovers.
  The listed kind, the fate of the Leases and all numbers are ours.
worlds: [sim]
cluster:
  masters: 1
  workers: 9
  profile: kubernetes
  apiserver:
    capacity: 20
    clients:
    - {pods: app=network-agent, list: pods}
  objects:
  - apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: network-agent, namespace: kube-system}
    spec:
      selector: {matchLabels: {app: network-agent}}
      template:
        metadata: {labels: {app: network-agent}}
        spec:
          containers: [{name: agent, image: "busybox:1.36", command: [sleep, infinity]}]
workload: {name: administrator, type: objects, clients: 2, rate: 0.5, timeout: 5s}
steadyState:
- daemonset kube-system/network-agent ready = 9
- lease kube-controller-manager is held
warmUp:
- apply: deployment-spread.yaml
- scale: {object: deployment/web, replicas: 36}
- await: deployment web is rolled out
timeline:
- kill: pods:kube-system/app=network-agent
  for: 1s
- wait: 25s
checks:
- availability: {atLeast: 95%}
  expect: violated
  because: the administrator's requests wait behind the lists
- steady-state
- one-holder-per-lease
- faults-hit
