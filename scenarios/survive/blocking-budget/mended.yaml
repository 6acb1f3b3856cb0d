# The PodDisruptionBudget demands one of the two replicas, so a drain can evict the other.
apiVersion: v1
kind: Namespace
metadata: {name: blocking-budget-mended}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ledger, namespace: blocking-budget-mended}
spec:
  serviceName: ledger-headless
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: ledger}
  template:
    metadata:
      labels: {app.kubernetes.io/name: ledger}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: topology.kubernetes.io/zone
            labelSelector: {matchLabels: {app.kubernetes.io/name: ledger}}
      containers:
      - name: ledger
        image: httpd:2.4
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
            exec: {command: [sleep, "3"]}
---
apiVersion: v1
kind: Service
metadata: {name: ledger-headless, namespace: blocking-budget-mended}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: ledger}
  ports:
  - {name: http, port: 80}
---
apiVersion: v1
kind: Service
metadata: {name: ledger, namespace: blocking-budget-mended}
spec:
  selector: {app.kubernetes.io/name: ledger}
  ports:
  - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: ledger, namespace: blocking-budget-mended}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: ledger}
