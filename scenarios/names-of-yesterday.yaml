capstan: 1
name: names-of-yesterday
title: The name servers are cut off from the API, and a pod is replaced
teaches: |
  A name server that loses the apiservers stays Ready and answers with what it knew, and no error says that this is old. The
  name of an ordinary Service survives that, because its ClusterIP stays (clients on worker-0). The name of a headless Service
  is the address of a pod: after a rollout it leads to one that has ended, until the cut heals (clients on worker-1).
worlds: [proc]
cluster:
  masters: 1
  workers: 2
  profile: kubernetes
  addons: [dns]
  objects:
  - apiVersion: v1
    kind: Service
    metadata: {name: headless}
    spec: {clusterIP: None, selector: {app: blue}, ports: [{port: 80}]}
  - blue-and-green.yaml
workloads:
- {name: ordinary, type: http, clients: 1, rate: 10, at: worker-0, options: {service: blue, resolve: true}}
- {name: headless, type: http, clients: 1, rate: 10, at: worker-1, options: {service: headless, resolve: true}}
steadyState:
- endpoints blue = 1
- endpoints headless = 1
timeline:
- await: operations of headless ok >= 10
- partition: pods:kube-system/k8s-app=kube-dns | masters
  for: 8s
- setImage: {object: deployment/blue, image: "whoami:2"}
checks:
- availability: {site: worker-0, during: partition, atLeast: 80%}
- availability: {site: worker-1, during: partition, atLeast: 80%}
  expect: violated
  because: the name still leads to the pod that has ended
- faults-hit
