capstan: 1
name: late-policy
title: A NetworkPolicy comes while a node's proxy is cut off
teaches: |
  The apiserver accepts a NetworkPolicy at once, but each node enforces it only when it has received it, and no status says
  which have. Here a policy closes a database to all clients while the proxy of its node is cut off from the masters. The node
  stays Ready, and the forbidden requests are answered until the cut heals.
worlds: [proc]
cluster:
  profile: fast
  masters: 1
  workers: 2
  objects:
  - apiVersion: v1
    kind: Pod
    metadata: {name: db, labels: {app: db}}
    spec: {nodeName: worker-1, containers: [{name: db, image: nginx}]}
  - apiVersion: v1
    kind: Service
    metadata: {name: db}
    spec: {selector: {app: db}, ports: [{port: 80}]}
workload: {type: http, clients: 2, rate: 10, at: worker-0, options: {service: db}}
steadyState:
- all nodes are Ready
- endpoints db = 1
timeline:
- wait: 2s
- partition: proxy-1 | masters
  for: 6s
- apply:
    apiVersion: networking.k8s.io/v1
    kind: NetworkPolicy
    metadata: {name: close-db}
    spec: {podSelector: {matchLabels: {app: db}}, policyTypes: [Ingress]}
- wait: 12s
checks:
- policies-follow: {within: 4s}
  expect: violated
  because: a node cannot enforce what it has not received
- availability: {atMost: 50%, during: partition}
  expect: violated
  because: the policy forbids these requests, and they are answered
- faults-hit
