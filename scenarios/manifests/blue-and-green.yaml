# Two web servers that say which pod answers, each behind its Service.
apiVersion: apps/v1
kind: Deployment
metadata: {name: blue}
spec:
  replicas: 1
  selector: {matchLabels: {app: blue}}
  template:
    metadata: {labels: {app: blue}}
    spec:
      containers:
      - name: web
        image: whoami:1
---
apiVersion: v1
kind: Service
metadata: {name: blue}
spec: {selector: {app: blue}, ports: [{name: http, port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: green}
spec:
  replicas: 1
  selector: {matchLabels: {app: green}}
  template:
    metadata: {labels: {app: green}}
    spec:
      containers:
      - name: web
        image: whoami:1
---
apiVersion: v1
kind: Service
metadata: {name: green}
spec: {selector: {app: green}, ports: [{name: http, port: 80}]}
