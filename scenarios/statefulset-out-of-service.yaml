capstan: 1
name: statefulset-out-of-service
title: A StatefulSet's node is off, and the administrator says so
teaches: |
  worker-1 has lost its power for good. The taint node.kubernetes.io/out-of-service tells the cluster what it cannot find out
  by itself: nothing runs there any more. Its Terminating pods are marked Failed and removed at the pod collector's next
  sweep, which comes every 20 s (here every second), and their successors start elsewhere.
  The taint is a statement, not a question: no component verifies it. Here it is true, and at most
  one pod of each name runs. Replace poweroff by isolate, and the check finds two.
cluster:
  profile: fast
  masters: 3
  workers: 3
  objects: [statefulset-web.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - statefulset web is rolled out
  after: 60s
timeline:
- await: pods app=web on worker-1 >= 1
  within: 5s
- poweroff: worker-1
  name: outage
- await: pods app=web on worker-1 terminating >= 1
  within: 40s
- await: statefulset web ready = 3
  within: 5s
  expect: never
- patch:
    object: node/worker-1
    patch:
      spec:
        taints:
        - {key: node.kubernetes.io/out-of-service, value: nodeshutdown, effect: NoExecute}
- await: statefulset web ready = 3
  within: 30s
- await: pods app=web on worker-1 = 0
  within: 1s
- heal: outage
- await: all nodes are Ready
  within: 30s
- patch:
    object: node/worker-1
    patch:
      spec:
        taints:
        - {key: node.kubernetes.io/out-of-service, $patch: delete}
tests: [statefulset-identity, pod-creation]
checks:
- one-running-pod-per-identity
- terminating-explained
- bound-once
- faults-hit
