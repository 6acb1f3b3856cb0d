capstan: 1
name: container-hangs
title: A container hangs, and only its liveness probe brings it back
teaches: |
  A program that hangs has not ended, so the kubelet has no reason to restart it. Its readiness probe takes the pod out of the
  Service, and nothing more happens: the Deployment still has all its replicas. Only a liveness probe gets the container killed
  and started again. A container that cannot start at all is not replaced either; its pod waits on the same node.
cluster:
  profile: fast
  masters: 1
  workers: 2
  objects: [deployment-probes.yaml]
steadyState:
  conditions:
  - deployment unwatched is rolled out
  - deployment watched is rolled out
  after: 60s
timeline:
- pause: pods:app=unwatched, pods:app=watched
  for: 15s
- await: pods app=unwatched ready = 0
  within: 10s
- await: pods app=watched restarts = 1
  within: 12s
- await: pods app=unwatched restarts >= 1
  expect: never
  within: 2s
- await: pods app=unwatched ready = 1
  within: 30s
- kill: pods:app=watched
  for: 4s
- await: pods app=watched ready = 0
  within: 3s
- await: pods app=watched ready = 1
  expect: never
  within: 2s
- await: pods app=watched restarts = 2
  within: 40s
tests: [kubelet]
checks:
- one-incarnation
- bound-once
- faults-hit
