capstan: 1
name: operator-webhook-cut-off
title: A webhook that the masters cannot reach blocks other people's writes
teaches: |
  The operator's pods stay Ready, because their kubelets still reach them. So the apiserver goes on calling them, and refuses
  each write of a ConfigMap after `timeoutSeconds`. With `failurePolicy: Ignore` the writes are slow and unchecked instead.
worlds: [proc]
cluster:
  masters: 1
  workers: 2
  profile: kubernetes
  charts:
  - {chart: ./manifests, release: notes, namespace: notes, values: {failurePolicy: Fail}}
steadyState: [endpoints notes/notes = 2]
workload: {type: objects, rate: 5, timeout: 30s}
timeline:
- await: operations ok >= 20
- {partition: "pods:notes/app=notes | masters", for: 8s, blocking: true}
- await: operations answering >= 20
checks:
- availability: {atLeast: 100%}
  expect: violated
  because: the webhook fails closed
