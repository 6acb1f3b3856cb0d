# There is no PodDisruptionBudget, and a new pod is ready only after 8 s. When the nodes are drained one after
# another, the second replica is evicted before the first is back.
apiVersion: v1
kind: Namespace
metadata: {name: no-disruption-budget}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: gallery, namespace: no-disruption-budget}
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
metadata: {name: gallery, namespace: no-disruption-budget}
spec:
  selector: {app: gallery}
  ports:
  - {port: 80}
