capstan: 1
name: daemonset-eviction-loop
title: A DaemonSet and a kubelet fight over a full disk (as in kubernetes#65240)
teaches: |
  A DaemonSet's pod tolerates the taint of DiskPressure, but the kubelet refuses it all the same. Until 2018 the controller
  replaced a failed pod at once, so the two went round as fast as the apiserver answered
  (https://github.com/kubernetes/kubernetes/issues/65240). This scenario switches today's back-off off, and fills the disk.
  The sizes and the latency are our own, and the pressure outlasts the eviction by 2 s instead of Kubernetes' 5 minutes.
worlds: [sim]
disabled: [daemon-backoff]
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
- pods-bounded: {}
  expect: violated
  because: each refused pod is replaced at once
- daemonset-coverage
- faults-hit
