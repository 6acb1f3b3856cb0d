capstan: 1
name: lesson-lost-node
title: 'Kubernetes: a lost node'
teaches: |
  Kubernetes cannot see a machine fail. It notices only that a Lease is no longer renewed, waits for a grace period and then
  for each pod's toleration, and only then replaces the pod. Here those times are Kubernetes' own, divided by 20.
timerPhases: shared
cluster: {profile: fast}
steadyState:
- store has a leader
timeline:
- apply:
    object:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        replicas: 3
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}}
          spec: {containers: [{name: web, image: nginx}]}
- await: deployment web is rolled out
- wait: 900ms
- say:
    text: Each worker is a node, and runs one of the three pods of web. Its kubelet renews a Lease, to say that it is alive. Now worker-1 will lose power. When will Kubernetes notice?
    show: [map, workers]
    ask: [At once, When the Lease has been silent for a while]
    answer: When the Lease has been silent for a while
- wait: 100ms
- poweroff: worker-1
- wait: 1200ms
- say:
    text: worker-1 is off and its pod is gone, but the API knows neither, and still calls the node Ready. When the grace period ends, it will be NotReady. Is its pod replaced at that moment?
    ask: [Yes, "No, only after a further wait"]
    answer: No, only after a further wait
- await: node worker-1 is NotReady
- wait: 1s
- say:
    text: worker-1 is NotReady, and has the taint unreachable:NoExecute. Its pod has a toleration for that taint, but only for a while, and is evicted when the countdown ends. What will the API then say of this pod?
    ask: [It is no longer listed, It is Terminating, It runs on another node]
    answer: It is Terminating
- await: pods app=web ready = 3
  within: 30s
- wait: 500ms
- say:
    text: The toleration has run out, so the pod was evicted, and another node runs a new one. The old pod stays Terminating, because only its kubelet could confirm that it is gone. Will a pod move back when worker-1 returns?
    ask: [Yes, No]
    answer: No
- wait: 100ms
- heal:
- await: node worker-1 is Ready
- wait: 2s
- say: The kubelet has confirmed the end of the old pod. No pod moves back, so worker-1 stays empty.
checks:
- faults-hit
