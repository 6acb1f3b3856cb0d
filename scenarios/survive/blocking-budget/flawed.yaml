# The PodDisruptionBudget demands all three replicas, so the drain of a node with one of them never ends.
apiVersion: v1
kind: Namespace
metadata: {name: blocking-budget}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ledger, namespace: blocking-budget}
spec:
  serviceName: ledger-headless
  replicas: 3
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
metadata: {name: ledger-headless, namespace: blocking-budget}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: ledger}
  ports:
  - {name: http, port: 80}
---
apiVersion: v1
kind: Service
metadata: {name: ledger, namespace: blocking-budget}
spec:
  selector: {app.kubernetes.io/name: ledger}
  ports:
  - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: ledger, namespace: blocking-budget}
spec:
  minAvailable: 3
  selector:
    matchLabels: {app.kubernetes.io/name: ledger}
