capstan: 1
name: operator-leader-paused
title: Another replica goes on when the operator's leader is paused
teaches: |
  A paused leader does not give its Lease back, so nothing is reconciled until the Lease has expired. With `replicas: 1`
  that lasts as long as the pause, although the pod stays Ready and the Note keeps its old condition Ready.
worlds: [proc]
cluster:
  masters: 1
  workers: 2
  profile: kubernetes
  charts:
  - {chart: ./manifests, release: notes, namespace: notes, values: {replicas: 2}}
  objects:
  - {apiVersion: example.com/v1, kind: Note, metadata: {name: todo}, spec: {text: buy milk}}
steadyState:
- object note/todo has condition Ready
timeline:
- pause: holder:notes/notes
- patch: {object: note/todo, patch: {spec: {text: buy milk and eggs}}}
- {await: object note/todo has .status.words = 4, within: 30s}
duration: 1s
checks: [steady-state]
