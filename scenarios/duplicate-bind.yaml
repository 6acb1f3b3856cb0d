capstan: 1
name: duplicate-bind
title: Every bind arrives twice
teaches: |
  A network may deliver a request twice, and a client that saw no answer sends it again. A bind that arrives twice must bind
  once: the second one meets a pod that has a node, and is refused. Were it last-writer-wins, the pod would move on paper while
  its containers stay where they are.
cluster:
  profile: fast
  masters: 3
  workers: 3
steadyState:
- all nodes are Ready
timeline:
- parallel:
  - duplicate: {from: kind:scheduler, spread: 200ms, kinds: ["pod.bind*"]}
    name: twice
    for: 12s
  - duplicate: {from: kind:controller-manager, probability: 50%, spread: 200ms, kinds: ["pod.create*"]}
    name: made-twice
    for: 12s
  - sequence:
    - apply: deployment-spread.yaml
    - await: deployment web is rolled out
      within: 40s
    - scale: {object: deployment/web, replicas: 9}
    - await: pods app=web ready = 9
      within: 40s
tests: [scheduler]
checks:
- bound-once
- created-once
- no-overcommit
- one-incarnation
- replicas-not-exceeded: {slack: 2s}
- faults-hit
