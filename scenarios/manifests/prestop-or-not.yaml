# Two Deployments behind one Ingress. They differ in the preStop hook alone.
apiVersion: apps/v1
kind: Deployment
metadata: {name: abrupt}
spec:
  replicas: 1
  selector: {matchLabels: {app: abrupt}}
  template:
    metadata: {labels: {app: abrupt}}
    spec:
      containers:
      - name: web
        image: whoami:1
---
apiVersion: v1
kind: Service
metadata: {name: abrupt}
spec: {selector: {app: abrupt}, ports: [{name: http, port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: graceful}
spec:
  replicas: 1
  selector: {matchLabels: {app: graceful}}
  template:
    metadata: {labels: {app: graceful}}
    spec:
      containers:
      - name: web
        image: whoami:1
        lifecycle: {preStop: {sleep: {seconds: 5}}}
---
apiVersion: v1
kind: Service
metadata: {name: graceful}
spec: {selector: {app: graceful}, ports: [{name: http, port: 80}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: rollout}
spec:
  rules:
  - host: abrupt.test
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: abrupt, port: {number: 80}}}}]}
  - host: graceful.test
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: graceful, port: {number: 80}}}}]}
