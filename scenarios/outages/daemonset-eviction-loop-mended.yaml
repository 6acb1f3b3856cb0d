capstan: 1
name: daemonset-eviction-loop-mended
title: A DaemonSet backs off from a node with a full disk
teaches: |
  This is `daemonset-eviction-loop` with the back-off that Kubernetes added
  (https://github.com/kubernetes/kubernetes/pull/65309). The kubelet still evicts the pod and refuses its successors. The
  controller now waits twice as long after each failure, and a pod runs again once the pressure has passed.
worlds: [sim]
cluster:
  profile: fast
  masters: 1
  workers: 1
  dns: false
  kubelet: {evictionPressureTransitionPeriod: 2s}
  objects:
  - apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agent}
    spec:
      selector: {matchLabels: {app: agent}}
      template:
        metadata: {labels: {app: agent}}
        spec: {containers: [{name: agent, image: busybox, command: [sleep, infinity]}]}
steadyState: [daemonset agent ready = 1]
timeline:
- {delay: {from: worker-0, to: master-0, by: 80ms}, for: 6s}  # fewer rounds keep the run short
- {stress: "pods:app=agent", disk: 95Gi, growth: 50Gi/s, for: 5s}
- {await: node worker-0 has DiskPressure, within: 5s}
- {await: node worker-0 has no DiskPressure, within: 10s}
checks:
- pods-bounded
- daemonset-coverage
- faults-hit
