capstan: 1
name: retry-storm
title: Retries turn three slow seconds into an overload that stays
teaches: |
  Two servers can each answer five requests a second and get about two. For three seconds their answers come too late. The route
  without retries loses the requests of that time and recovers (clients on worker-0). The other route sends each request five
  times, which is more than its server can do. A queue forms, every answer is late because of it, and so the retries go on when
  the fault is long over: the server works all the time, for requests that were given up (clients on worker-1).
worlds: [proc]
cluster:
  masters: 1
  workers: 2
  profile: kubernetes
  addons: [ingress]
  objects:
  - apiVersion: gateway.networking.k8s.io/v1
    kind: Gateway
    metadata: {name: front}
    spec: {gatewayClassName: capstan, listeners: [{name: http, protocol: HTTP, port: 80}]}
  - apiVersion: gateway.networking.k8s.io/v1
    kind: HTTPRoute
    metadata: {name: once}
    spec:
      parentRefs: [{name: front}]
      hostnames: [once.test]
      rules: [{backendRefs: [{name: blue, port: 80}], timeouts: {backendRequest: 600ms}}]
  - apiVersion: gateway.networking.k8s.io/v1
    kind: HTTPRoute
    metadata: {name: again}
    spec:
      parentRefs: [{name: front}]
      hostnames: [again.test]
      rules: [{backendRefs: [{name: green, port: 80}], timeouts: {backendRequest: 600ms}, retry: {attempts: 4}}]
  - blue-and-green.yaml
workloads:
- {name: once, type: http, clients: 7, rate: 0.35, timeout: 5s, at: worker-0, options: {host: once.test, path: "/work?ms=200"}}
- {name: again, type: http, clients: 7, rate: 0.35, timeout: 5s, at: worker-1, options: {host: again.test, path: "/work?ms=200"}}
steadyState:
- endpoints blue = 1
- endpoints green = 1
duration: 15s
timeline:
- wait: 1s
- delay: {by: 1s, from: "pods:default/", kinds: tcp.data}
  for: 3s
checks:
- availability: {site: worker-0, atLeast: 60%, within: 12s}
- availability: {site: worker-1, atLeast: 60%}
  expect: violated
  because: the retries keep up the overload that causes them
- faults-hit
