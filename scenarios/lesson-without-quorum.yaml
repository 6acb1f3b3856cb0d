capstan: 1
name: lesson-without-quorum
title: 'Kubernetes: nodes without a quorum'
teaches: |
  Without a quorum the control plane takes no change, but the nodes go on by themselves. A kubelet restarts a crashed container
  from what it has in memory. After a reboot it has nothing, and starts nothing until the quorum is back.
timerPhases: shared
cluster: {profile: fast, workers: 2}
steadyState:
- store has a leader
timeline:
- apply:
    object:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        replicas: 2
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}}
          spec: {containers: [{name: web, image: nginx}]}
- await: deployment web is rolled out
- wait: 900ms
- say:
    text: Each worker runs one of the two pods of web. Now two of the three masters will lose power. Can you still scale web then?
    show: [map, workers]
    ask: ["Yes, one master is left", No]
    answer: No
- wait: 100ms
- poweroff: master-0, master-1
  name: outage
- await: store has no leader
- wait: 2s
- say:
    text: One member is no majority, so the store has no leader and nothing can be changed. Both pods run on. Now their containers will crash. Are they started again?
    ask: [Yes, "No, that needs the API"]
    answer: Yes
- wait: 100ms
- restart: pods:app=web
- wait: 2s
- say:
    text: Each kubelet has restarted its container from what it has in memory. The API still counts no restart. Now both workers will reboot. Do their pods come back?
    ask: [Yes, "No, that needs the API"]
    answer: No, that needs the API
- wait: 100ms
- poweroff: workers
  name: reboot
- wait: 500ms
- heal: reboot
- wait: 3s
- await: store has no leader
  within: 100ms
- say:
    text: The kubelets run again, but they cannot ask which pods are theirs, so no container runs. web is down, although the API has both pods as Running. Which component starts them when the masters return?
    ask: [The kubelets, "The controller manager, as new pods"]
    answer: The kubelets
- wait: 100ms
- heal: outage
- await: pods app=web restarts = 4
  within: 30s
- await: pods app=web ready = 2
- wait: 500ms
- say: The kubelets have listed their pods, and have started the same two again. The API now counts two restarts for each, one for the crash and one for the reboot.
checks:
- faults-hit
