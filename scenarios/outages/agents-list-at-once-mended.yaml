capstan: 1
name: agents-list-at-once-mended
title: Flow control lets the restarted agents list one at a time (after Deckhouse)
teaches: |
  The apiserver is no faster, but the agents have only one seat. Their lists wait for it, so a Lease waits behind one
  list at most, and the leaders stay. Without a seat of their own, agents in kube-system share those of the components.

  The scenario is modelled after a FlowSchema that queues the lists of Cilium's agents,
  https://github.com/deckhouse/deckhouse/pull/3530. Like that FlowSchema, `seats` chooses the lists by their sender, and
  works in any namespace. Its number is ours. We infer that the FlowSchema was the answer to Palark's incident.
worlds: [sim]
cluster:
  masters: 1
  workers: 9
  profile: kubernetes
  apiserver:
    capacity: 20
    clients:
    - {pods: app=network-agent, list: pods, seats: 1}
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
- steady-state
- one-holder-per-lease
- faults-hit
