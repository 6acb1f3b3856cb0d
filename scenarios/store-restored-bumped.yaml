capstan: 1
name: store-restored-bumped
title: The store is restored with a raised revision, and every client lists anew
teaches: |
  This is store-restored with etcd's `--bump-revision` and `--mark-compacted`. The restored store begins far above every
  revision that a client has seen, and calls all earlier ones compacted. So each watch fails, and each cache is filled by a
  new list, without any restart. The pod `late` is lost all the same, since it is younger than the backup. But its kubelet
  now finds it missing and stops it, and the controllers see a new Deployment.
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
- restore: {backup: nightly, bumpRevision: 1000000000}
- await: pod late is gone
  within: 15s
- apply: deployment-nginx.yaml
- await: deployment nginx is rolled out
  within: 30s
checks:
- forgotten-pods-stop
- one-incarnation
- faults-hit
