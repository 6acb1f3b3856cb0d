# A nodeSelector ties both replicas to one node. When that node fails or is drained, they can run nowhere else.
apiVersion: v1
kind: Namespace
metadata: {name: one-node}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: wiki, namespace: one-node}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: wiki}
  template:
    metadata:
      labels: {app.kubernetes.io/name: wiki}
    spec:
      nodeSelector:
        kubernetes.io/hostname: ip-10-0-1-17.eu-west-1.compute.internal
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app.kubernetes.io/name: wiki}}
        matchLabelKeys: [pod-template-hash]
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app.kubernetes.io/name: wiki}}
        matchLabelKeys: [pod-template-hash]
      containers:
      - name: httpd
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
            sleep: {seconds: 3}
---
apiVersion: v1
kind: Service
metadata: {name: wiki, namespace: one-node}
spec:
  selector: {app.kubernetes.io/name: wiki}
  ports:
  - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: wiki, namespace: one-node}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: wiki}
