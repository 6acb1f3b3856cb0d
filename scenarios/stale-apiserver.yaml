capstan: 1
name: stale-apiserver
title: A kubelet restarts and reaches only an apiserver that is cut off from the store
teaches: |
  Each apiserver has a watch cache of its own. One that is cut off from the store continues to serve old objects from it.
  web-0 is deleted, ended, and runs again on another node; then its first kubelet restarts and can reach only that
  apiserver, where the old web-0 still exists. If its first list takes the cache as it is (resourceVersion 0), it starts the
  old one again, and two pods of one name run (Kubernetes issue 59848; Sieve, OSDI 2022: stale state). Two things prevent
  that here. A first list asks for the newest state, which that apiserver cannot give. And after three failed checks of its
  readiness it gets no requests from kubelets at all, as behind a balancer.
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
- partition: "apiserver-2 | members"
  name: past
- wait: 1s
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
tests: [kubelet]
checks:
- one-running-pod-per-identity
- one-incarnation
- bound-once
- deletion-announced
- faults-hit: {atLeast: 30}
