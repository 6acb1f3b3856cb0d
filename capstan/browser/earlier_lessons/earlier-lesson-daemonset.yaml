# Links of earlier releases lead into this lesson. In its successor, a further worker joins.
capstan: 1
name: earlier-lesson-daemonset
title: 'A lesson: a DaemonSet and a node that is away'
teaches: |
  A DaemonSet wants one pod on each node, and not a number of pods. It gives none to a node that is lost, never moves one
  to another node, and follows as soon as a node returns or joins.
timerPhases: shared
cluster: {profile: fast}
steadyState:
- store has a leader
timeline:
- poweroff: worker-1
- await: node worker-1 is NotReady
- wait: 500ms
- say: worker-1 is off and NotReady. Next, a DaemonSet is created. How many pods will it get, and where?
- wait: 100ms
- apply:
    object:
      apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: log-agent}
      spec:
        selector: {matchLabels: {app: log-agent}}
        template:
          metadata: {labels: {app: log-agent}}
          spec: {containers: [{name: agent, image: nginx}]}
- wait: 2s
- say: It has a pod on each of the two Ready nodes. It leaves out worker-1, and no other node gets a pod in its place. What happens when worker-1 returns?
- wait: 100ms
- heal:
- await: node worker-1 is Ready
- wait: 2s
- say: worker-1 has got its pod as soon as it was Ready.
checks:
- faults-hit
