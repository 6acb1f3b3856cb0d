capstan: 1
name: node-shut-down
title: A node shuts down in order, and its pods are replaced at once
teaches: |
  A kubelet with a shutdownGracePeriod delays the shutdown of its machine. It declares its node not ready, refuses new
  pods, and ends those that it has, the critical ones last. Since they are reported as ended, their successors come without
  the grace period and the toleration that a power cut costs. The ended pods stay in the API until something deletes them.
cluster:
  profile: fast
  masters: 1
  workers: 3
  kubelet: {shutdownGracePeriod: 6s, shutdownGracePeriodCriticalPods: 2s}
  objects: [deployment-spread.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
  - endpoints web = 6
  after: 60s
timeline:
- poweroff: worker-2
  way: graceful
  name: shutdown
- await: node worker-2 is NotReady
  within: 5s
- await: pods app=web on worker-2 ready = 0
  within: 5s
- await: pods app=web ready = 6
  within: 5s
- wait: 3s
- heal: shutdown
- await: all nodes are Ready
  within: 30s
tests: [pod-creation, endpointslice-controller]
checks:
- bound-once
- no-dead-endpoints: {within: 5s}
- one-incarnation
- faults-hit
