# A PodDisruptionBudget makes the drain of the next node wait until the evicted replica is back.
apiVersion: v1
kind: Namespace
metadata: {name: no-disruption-budget-mended}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: gallery, namespace: no-disruption-budget-mended}
spec:
  replicas: 2
  selector:
    matchLabels: {app: gallery}
  template:
    metadata:
      labels: {app: gallery}
    spec:
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: gallery}}
        matchLabelKeys: [pod-template-hash]
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: gallery}}
        matchLabelKeys: [pod-template-hash]
      containers:
      - name: gallery
        image: nginx:1.27
        ports:
        - {containerPort: 80}
        readinessProbe:
          httpGet: {path: /, port: 80}
          initialDelaySeconds: 8
          periodSeconds: 1
          failureThreshold: 2
        livenessProbe:
          httpGet: {path: /, port: 80}
          initialDelaySeconds: 5
          periodSeconds: 2
          timeoutSeconds: 2
        lifecycle:
          preStop:
            sleep: {seconds: 3}
---
apiVersion: v1
kind: Service
metadata: {name: gallery, namespace: no-disruption-budget-mended}
spec:
  selector: {app: gallery}
  ports:
  - {port: 80}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: gallery, namespace: no-disruption-budget-mended}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app: gallery}
