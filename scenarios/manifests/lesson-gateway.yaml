# With blue-and-green.yaml: app.test is split 9 to 1, a header chooses green, and /old has moved.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: front}
spec:
  gatewayClassName: capstan
  listeners: [{name: http, protocol: HTTP, port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: app}
spec:
  parentRefs: [{name: front}]
  hostnames: [app.test]
  rules:
  - backendRefs: [{name: blue, port: 80, weight: 9}, {name: green, port: 80, weight: 1}]
    timeouts: {request: 20s, backendRequest: 5s}
  - matches: [{headers: [{name: X-Version, value: green}]}]
    backendRefs: [{name: green, port: 80}]
  - matches: [{path: {value: /old}}]
    filters:
    - type: RequestRedirect
      requestRedirect: {statusCode: 301, path: {type: ReplacePrefixMatch, replacePrefixMatch: /new}}
