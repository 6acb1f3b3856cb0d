capstan: 1
name: lesson-daemonset
title: 'Kubernetes: a DaemonSet'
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
- say:
    text: Each worker is a node, on which pods run. worker-1 is off, so Kubernetes calls it NotReady. Next comes a DaemonSet, which wants a pod on each node. How many pods will it get?
    show: [map, workers]
    ask: [Two, "Three, one of which waits for worker-1", "Three, on the two other nodes"]
    answer: Two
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
- say:
    text: log-agent has a pod on each of the two Ready nodes. It leaves out worker-1, and no other node gets a pod in its place. What happens when worker-1 returns?
    ask: [Nothing, A pod moves there, It gets a new pod]
    answer: It gets a new pod
- wait: 100ms
- heal:
- await: node worker-1 is Ready
- wait: 2s
- say:
    text: worker-1 is Ready again, and has got its pod. Now a new node, worker-3, will join the cluster. The DaemonSet is not edited. How many pods will log-agent have then?
    ask: [Still three, Four]
    answer: Four
- wait: 100ms
- join: 1
- await: daemonset log-agent ready = 4
- wait: 500ms
- say: The new node worker-3 runs a fourth pod of log-agent, and the other three have stayed where they were. A DaemonSet follows the nodes, and has no number of pods of its own.
checks:
- faults-hit
