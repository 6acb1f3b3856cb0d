capstan: 1
name: rollout-behind-ingress
title: Two rollouts behind an Ingress, with and without a preStop hook
teaches: |
  When a pod is deleted, its kubelet stops it and the Ingress controller takes it off its list, and neither waits for the other.
  Here the controller's news is one second late. Without a preStop hook the old pod has ended by then, and requests get 502
  although a new pod is Ready (clients on worker-1). A hook that only sleeps keeps the old pod serving until the controller
  knows, and no request is lost (clients on worker-0).
worlds: [proc]
cluster:
  masters: 1
  workers: 2
  profile: kubernetes
  addons: [ingress]
  objects: [prestop-or-not.yaml]
workloads:
- {name: graceful, type: http, clients: 1, rate: 10, timeout: 5s, at: worker-0, options: {host: graceful.test}}
- {name: abrupt, type: http, clients: 1, rate: 10, timeout: 5s, at: worker-1, options: {host: abrupt.test}}
steadyState:
- endpoints graceful = 1
- endpoints abrupt = 1
timeline:
- await: operations of graceful ok >= 10
- delay: {by: 1s, from: masters, to: "pods:kube-system/k8s-app=kube-ingress"}
- setImage: {object: deployment/graceful, image: "whoami:2"}
- setImage: {object: deployment/abrupt, image: "whoami:2"}
- await: deployment graceful is rolled out
- await: pods app=graceful = 1
- wait: 2s
checks:
- availability: {site: worker-0, during: fault, atLeast: 100%}
- availability: {site: worker-1, during: fault, atLeast: 100%}
  expect: violated
  because: the old pod ends while the controller still sends it requests
- faults-hit
