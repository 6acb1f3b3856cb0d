capstan: 1
name: lying-cloud
title: The cloud calls an instance gone that is only cut off
teaches: |
  About a node that is not Ready the cloud-controller-manager asks the cloud, and believes the answer. As long as the instance
  exists, the Node stays and a StatefulSet waits. When the cloud calls it gone, the Node is deleted and its pods are replaced.
  Here the machine still runs, so two pods have one name. Its kubelet registers the Node again only when it restarts.
cluster:
  profile: fast
  masters: 1
  workers: 3
  addons: [cloud]
  objects: [statefulset-web.yaml]
steadyState:
- nodes ready = 3
- statefulset web is rolled out
timeline:
- isolate: node-of:web-0
  name: cut
- await: nodes notready = 1
  within: 10s
- await: {condition: nodes = 2, expect: never}
  within: 2s
- cloud: {way: lie, kinds: instance}
  name: lie
- await: nodes = 2
  within: 10s
- heal: lie
- await: statefulset web ready = 3
  within: 30s
- wait: 2s
- heal: cut
- restart: kind:kubelet
tests: [pod-creation]
checks:
- one-running-pod-per-identity:
  expect: violated
  because: the cloud's word is taken as proof that the old pod has ended
- faults-hit
