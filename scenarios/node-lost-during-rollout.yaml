capstan: 1
name: node-lost-during-rollout
title: A node is lost while a Deployment rolls out a new image
teaches: |
  A rollout and a failure are the work of two controllers at the same time. The Deployment's controller goes on replacing
  pods as long as enough of them are available; the node lifecycle controller sees the Lease of the lost node expire, marks
  the node NotReady, and after the toleration evicts its pods. Pods on the lost node stay Terminating, because only its
  kubelet could confirm that they have ended, but their replacements run elsewhere, so the rollout completes without the
  node.
cluster:
  profile: fast
  masters: 3
  workers: 3
  objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: nginx}
    spec:
      replicas: 4
      selector: {matchLabels: {app: nginx}}
      strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
      template:
        metadata: {labels: {app: nginx}}
        spec:
          containers:
          - {name: nginx, image: "nginx:latest", ports: [{containerPort: 80}], resources: {requests: {cpu: 100m, memory: 200Mi}}}
  - apiVersion: v1
    kind: Service
    metadata: {name: nginx}
    spec: {selector: {app: nginx}, ports: [{name: http, port: 8080, targetPort: 80}]}
steadyState:
  conditions:
  - all nodes are Ready
  - deployment nginx is rolled out
  within: 60s
  after: 90s
timeline:
- setImage: {object: deployment/nginx, image: "nginx:1.27"}
- poweroff: worker-2
  name: outage
- await: node worker-2 is NotReady
  within: 30s
- await: deployment nginx is rolled out
  within: 90s
- await: endpoints nginx = 4
  within: 30s
- say: The rollout is complete without the lost node.
- heal: outage
- await: all nodes are Ready
  within: 60s
tests: [pod-creation]
checks:
- bound-once
- nothing-new-on-not-ready-nodes
- no-overcommit
- no-dead-endpoints: {within: 5s}
- faults-hit
