apiVersion: apps/v1
kind: Deployment
metadata:
  name: unwatched
spec:
  replicas: 1
  selector:
    matchLabels: {app: unwatched}
  template:
    metadata:
      labels: {app: unwatched}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: nginx
        readinessProbe: {httpGet: {port: 80}, periodSeconds: 1, failureThreshold: 2}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: watched
spec:
  replicas: 1
  selector:
    matchLabels: {app: watched}
  template:
    metadata:
      labels: {app: watched}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: nginx
        readinessProbe: {httpGet: {port: 80}, periodSeconds: 1, failureThreshold: 2}
        livenessProbe: {httpGet: {port: 80}, periodSeconds: 1, failureThreshold: 3}
