# The node affinity allows only one zone, so both replicas are lost with that zone.
apiVersion: v1
kind: Namespace
metadata: {name: one-zone}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: storefront, namespace: one-zone}
spec:
  replicas: 2
  selector:
    matchLabels: {app: storefront, tier: web}
  template:
    metadata:
      labels: {app: storefront, tier: web}
    spec:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - key: topology.kubernetes.io/zone
                operator: In
                values: [eu-west-1a]
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: storefront, tier: web}}
        matchLabelKeys: [pod-template-hash]
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: storefront, tier: web}}
        matchLabelKeys: [pod-template-hash]
      containers:
      - name: web
        image: nginx:1.27
        ports:
        - {name: web, containerPort: 80}
        readinessProbe:
          httpGet: {path: /, port: web}
          periodSeconds: 1
          failureThreshold: 2
        livenessProbe:
          httpGet: {path: /, port: web}
          initialDelaySeconds: 5
          periodSeconds: 2
          timeoutSeconds: 2
        lifecycle:
          preStop:
            exec: {command: [sleep, "3"]}
---
apiVersion: v1
kind: Service
metadata: {name: storefront, namespace: one-zone}
spec:
  selector: {app: storefront, tier: web}
  ports:
  - {port: 8080, targetPort: web}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: storefront, namespace: one-zone}
spec:
  minAvailable: 50%
  selector:
    matchLabels: {app: storefront, tier: web}
