# The blog has two replicas, so one answers while the other is replaced.
apiVersion: v1
kind: Namespace
metadata: {name: one-replica-mended}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: blog, namespace: one-replica-mended}
spec:
  replicas: 2
  selector:
    matchLabels: {app: blog}
  template:
    metadata:
      labels: {app: blog}
    spec:
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: blog}}
        matchLabelKeys: [pod-template-hash]
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: blog}}
        matchLabelKeys: [pod-template-hash]
      containers:
      - name: nginx
        image: nginx:1.27
        ports:
        - {containerPort: 80}
        readinessProbe:
          httpGet: {path: /, port: 80}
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
metadata: {name: blog, namespace: one-replica-mended}
spec:
  selector: {app: blog}
  ports:
  - {port: 80}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: blog, namespace: one-replica-mended}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: blog}
