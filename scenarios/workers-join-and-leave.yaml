capstan: 1
name: workers-join-and-leave
title: Workers join and leave while a DaemonSet and a Deployment run
teaches: |
  Autoscalers add nodes and take them away. Each new node gets its pod of every DaemonSet as soon as it is Ready; pods of a
  node that leaves for good are collected, because its Node object is gone, and are replaced elsewhere. That takes 40 to 60 s
  with Kubernetes' times (here 2 to 3 s), also for the pod of a DaemonSet. The control plane does not wait for the kubelet
  of such a node: that is the difference between a node that left and one that is lost.
cluster:
  profile: fast
  masters: 3
  workers: 3
  dns: false
  objects: [deployment-spread.yaml, daemonset-log-agent.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
timeline:
- join: 2
- await: nodes ready >= 5
  within: 30s
- await: daemonset kube-system/log-agent ready = 5
  within: 30s
- leave: worker-0
- await: node worker-0 is gone
  within: 5s
- await: nodes count = 4
  within: 20s
- await: pods app=web on worker-0 count = 0     # until then they still count as ready
  within: 30s
- await: pods app=web ready = 6
  within: 60s
- await: daemonset kube-system/log-agent ready = 4
  within: 30s
tests: [pod-creation]
checks:
- daemonset-coverage
- bound-once
- bound-to-what-is
- no-overcommit
- one-incarnation
- faults-hit
