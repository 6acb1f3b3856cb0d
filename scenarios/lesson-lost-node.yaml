capstan: 1
name: lesson-lost-node
title: 'A lesson: a node loses power'
teaches: |
  Kubernetes cannot see a machine fail. It notices only that a Lease is no longer renewed, waits for a grace period and then
  for each pod's toleration, and only then replaces the pod. Here those times are Kubernetes' own, divided by 20.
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
- wait: 1s
- poweroff: worker-1
- wait: 1200ms
- say: worker-1 has lost power, but the API still calls it Ready. When will its pod be replaced, and what becomes of the old pod?
- await: node worker-1 is NotReady
- wait: 1s
- await: pods app=web ready = 3
  within: 30s
- wait: 500ms
- say: The new pod came only after the node's grace period and the pod's toleration. The old pod stays Terminating, because only its kubelet could confirm that it has stopped. What happens when the machine returns?
- wait: 100ms
- heal:
- await: node worker-1 is Ready
- wait: 2s
- say: The kubelet has confirmed the end of the old pod. No pod moves back, so worker-1 stays empty.
checks:
- faults-hit
