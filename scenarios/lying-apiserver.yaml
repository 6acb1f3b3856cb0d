capstan: 1
name: lying-apiserver
title: An apiserver serves old objects as current, and a restarted kubelet believes it
teaches: |
  web-0 is deleted, its kubelet ends it, and a new web-0 runs on another node. Then the first kubelet restarts and is served
  by an apiserver that does not know that its cache has stopped, and answers even requests for the newest state from it (as
  apiservers did that read etcd without a quorum, the default until Kubernetes 1.9). There the old web-0 still exists, so
  the kubelet starts it, and two pods of one name run: Kubernetes issue 59848, and the first pattern of Sieve (OSDI 2022),
  stale state. A client cannot recognize such a server; compare stale-apiserver, where it can.
cluster:
  profile: fast
  masters: 3
  workers: 3
  objects:
  - apiVersion: v1
    kind: Pod
    metadata: {name: web-0, labels: {app: web}}
    spec:
      nodeSelector: {kubernetes.io/hostname: worker-0}
      terminationGracePeriodSeconds: 1
      containers: [{name: container-0, image: "nginx:alpine"}]
steadyState:
  conditions:
  - all nodes are Ready
  after: 60s
timeline:
- await: pod web-0 is Ready
  within: 30s
- restart: kubelet-1  # back to apiserver-1, if it went on to apiserver-2 while the cluster booted
- wait: 1s
- api: {way: stale, targets: apiserver-2}
  name: past
- delete: {kind: Pod, name: web-0}
- await: pod web-0 is gone
  within: 15s
- apply:
    object:
      apiVersion: v1
      kind: Pod
      metadata: {name: web-0, labels: {app: web}}
      spec:
        nodeName: worker-1  # the leading scheduler may be one with an old cache
        terminationGracePeriodSeconds: 1
        containers: [{name: container-0, image: "nginx:alpine"}]
- await: pod web-0 is Ready
  within: 15s
- partition: "kubelet-0 | apiserver-0, apiserver-1"
  name: detour
- restart: kubelet-0
- wait: 8s
- heal: detour
- heal: past
- wait: 3s
checks:
- one-running-pod-per-identity: {}
  expect: violated
  because: the kubelet that restarted found the old web-0 in its list
- one-incarnation
- bound-once
- deletion-announced
- faults-hit
