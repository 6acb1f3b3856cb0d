capstan: 1
name: packed-node-lost
title: A node is lost under one application that is packed and one that is spread
teaches: |
  Bin packing (the strategy MostAllocated) fills one node before it uses the next, so that fewer machines are needed. It also
  puts all replicas of an application on the same machine. When that machine is lost, the spread application loses a third of
  its pods, and answers every request again as soon as the node is NotReady. The packed one answers nothing until its pods have
  been evicted and replaced, which takes more than five minutes with Kubernetes' default times.
cluster:
  profile: fast
  masters: 1
  workers: 3
  objects: [packed-and-spread.yaml]
  scheduler:
    apiVersion: kubescheduler.config.k8s.io/v1
    kind: KubeSchedulerConfiguration
    profiles:
    - schedulerName: default-scheduler
    - schedulerName: packing
      pluginConfig:
      - name: NodeResourcesFit
        args:
          scoringStrategy:
            type: MostAllocated
      # Without this, the pods of one Deployment are still spread, because that score weighs more.
      - name: PodTopologySpread
        args: {defaultingType: List, defaultConstraints: []}
workloads:
- {type: http, name: packed, clients: 1, rate: 5, options: {service: packed}}
- {type: http, name: spread, clients: 1, rate: 5, options: {service: spread}}
steadyState:
- all nodes are Ready
- endpoints packed = 3
- endpoints spread = 3
timeline:
- wait: 2s
- poweroff: nodes-of:app=packed
  name: outage
- await: endpoints packed = 0
  within: 10s
- await: endpoints spread = 2
  within: 5s
- await: endpoints packed = 3
  within: 60s
- heal: outage
tests: [pod-creation]
checks:
- availability: {workload: spread, atLeast: 80%}
- availability: {workload: packed, atLeast: 80%}
  expect: violated
  because: all its pods were on the lost node
- no-overcommit
- scheduled-if-it-fits
- nodes-get-their-grace
- evicted-by-the-rules
- pods-bounded
- faults-hit
