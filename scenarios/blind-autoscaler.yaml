capstan: 1
name: blind-autoscaler
title: An autoscaler sees only half of its pods
teaches: |
  The pods are nearly idle, so two of them would be enough. But two kubelets no longer answer when the metrics API asks what
  their pods use. A missing sample may mean an idle pod or a busy one: to shrink, the autoscaler counts such pods as fully
  busy, and to grow as idle. Here they turn 20 % into 60 %, and the workload keeps its size. When the samples are back it
  shrinks, after the time for which the highest recommendation counts.
cluster:
  profile: fast
  masters: 3
  workers: 4
  objects: [deployment-idle.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
  after: 60s
timeline:
- loss: {to: [kubelet-0, kubelet-1], kinds: ["kubelet.usage*"]}
  name: blind
- apply: autoscaler-web.yaml
- await: pods app=web ready < 4
  within: 40s
  expect: never
- say: With half of the samples missing, the number of pods stays.
- heal: blind
- await: pods app=web ready <= 2
  within: 60s
checks:
- autoscaler-in-bounds
- autoscaler-shrinks-late
- faults-hit
