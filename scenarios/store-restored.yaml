capstan: 1
name: store-restored
title: The store is restored from a backup under running kubelets, and its revision goes back
teaches: |
  A restore deletes nothing, so no watch gets an event. The pod `late` is younger than the backup, and the store no longer
  has it. Yet the apiservers still list it, because their caches are ahead of the store and so pass for fresh. A restart
  mends the apiservers, but not their clients, which go on watching from the revision that they had. So the kubelet keeps
  running a pod that the API has forgotten, and the controllers miss a new Deployment (Kubernetes issue 131115). Ask
  `why pod/late` and `why deployment/nginx`. The scenario store-restored-bumped shows the remedy.
cluster:
  profile: fast
  masters: 3
  workers: 2
steadyState:
  conditions:
  - all nodes are Ready
  after: 60s
timeline:
- backup: nightly
- apply:
    object:
      apiVersion: v1
      kind: Pod
      metadata: {name: late, labels: {app: late}}
      spec:
        terminationGracePeriodSeconds: 1
        containers: [{name: container-0, image: "nginx:alpine"}]
- await: pod late is Ready
  within: 30s
- wait: 30s  # Leases are renewed, so the revision moves on
- restore: {backup: nightly, bumpRevision: 0}
- await: pod late is gone
  within: 3s
  expect: never
- restart: kind:apiserver
- await: pod late is gone
  within: 15s
- apply: deployment-nginx.yaml
- await: deployment nginx ready >= 1
  within: 8s
  expect: never
checks:
- forgotten-pods-stop: {}
  expect: violated
  because: the kubelet's watch waits for a revision that follows its own, and no deletion ever comes
- one-incarnation
- faults-hit
