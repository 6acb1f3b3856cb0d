# Each page costs 50 ms of CPU: something for an autoscaler to see.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: busy
spec:
  selector:
    matchLabels: {app: busy}
  template:
    metadata:
      labels: {app: busy}
    spec:
      containers:
      - name: main
        image: hpa-example
        ports:
        - containerPort: 80
        resources:
          requests: {cpu: 20m}
---
apiVersion: v1
kind: Service
metadata:
  name: busy
spec:
  selector: {app: busy}
  ports:
  - {port: 8080, targetPort: 80}
