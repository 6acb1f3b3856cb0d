capstan: 1
name: statefulset-on-a-lost-node
title: A StatefulSet waits for the node that it has lost
teaches: |
  The node of web-1 is cut off. After its toleration the pod is deleted, but only its kubelet could confirm that it has
  ended: web-1 stays Terminating and gets no successor, because two pods of that name might run (Kubernetes issues 72226,
  74689). A Deployment would have replaced it at once. The set stands still as a whole: a new image reaches no pod while
  web-1 is missing, and scaling waits as well. When the node is back, the old pod ends, its successor starts, and the
  rollout goes on. It is the one way out that is safe without knowing what the machine does. The others are in
  statefulset-forced, statefulset-out-of-service and statefulset-node-deleted.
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
- isolate: node-of:web-1
  name: lost
- await: nodes notready = 1
  within: 10s
- await: pod web-1 is Terminating
  within: 40s
- setImage: {object: statefulset/web, image: 'nginx:1.28'}
- await: pods app=web terminating >= 2
  within: 15s
  expect: never
- await: pods app=web ready = 2
  within: 1s
- say: Two of three pods serve, both of the old revision. web-1 waits for a kubelet that says that it has ended.
- heal: lost
- await: statefulset web is rolled out
  within: 60s
tests: [statefulset-identity]
checks:
- one-running-pod-per-identity
- terminating-explained
- deletion-announced
- nodes-get-their-grace
- evicted-by-the-rules
- bound-once
- faults-hit
