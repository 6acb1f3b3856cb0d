apiVersion: v1
kind: Secret
metadata: {name: db}
stringData: {login: Zq7mark-secret-in-manifest}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: nginx
        ports: [{containerPort: 80}]
        env:
        - {name: DB_PASSWORD, value: Zq7mark-variable}
        - {name: PLAIN, value: Zq7mark-secret-in-manifest}
        - {name: DATABASE, value: "postgres://app:Zq7mark-address@db/shop"}
        - {name: DB_LOGIN, value: Zq7literal-variable}
        readinessProbe: {exec: {command: [echo, -pZq7literal-probe]}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
