# A rolling update stops an old pod only after a new one is ready.
apiVersion: v1
kind: Namespace
metadata: {name: recreate-mended}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: portal, namespace: recreate-mended}
spec:
  replicas: 2
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels: {app.kubernetes.io/name: portal, app.kubernetes.io/instance: prod}
  template:
    metadata:
      labels: {app.kubernetes.io/name: portal, app.kubernetes.io/instance: prod}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: topology.kubernetes.io/zone
            labelSelector: {matchLabels: {app.kubernetes.io/name: portal, app.kubernetes.io/instance: prod}}
            matchLabelKeys: [pod-template-hash]
      containers:
      - name: portal
        image: traefik/whoami:v1.10
        ports:
        - {name: http, containerPort: 80}
        readinessProbe:
          httpGet: {path: /, port: http}
          periodSeconds: 1
          failureThreshold: 2
        livenessProbe:
          httpGet: {path: /, port: http}
          initialDelaySeconds: 5
          periodSeconds: 2
          timeoutSeconds: 2
        lifecycle:
          preStop:
            sleep: {seconds: 3}
---
apiVersion: v1
kind: Service
metadata: {name: portal, namespace: recreate-mended}
spec:
  selector: {app.kubernetes.io/name: portal, app.kubernetes.io/instance: prod}
  ports:
  - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: portal, namespace: recreate-mended}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: portal, app.kubernetes.io/instance: prod}
