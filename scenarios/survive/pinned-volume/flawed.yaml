# The claim is a disk of one node, so both replicas must run on that node and cannot leave it.
apiVersion: v1
kind: Namespace
metadata: {name: pinned-volume}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: node-disk}
provisioner: local.disk.capstan
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: uploads, namespace: pinned-volume}
spec:
  storageClassName: node-disk
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 1Gi}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cms, namespace: pinned-volume}
spec:
  replicas: 2
  selector:
    matchLabels: {app: cms}
  template:
    metadata:
      labels: {app: cms}
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: topology.kubernetes.io/zone
              labelSelector: {matchLabels: {app: cms}}
              matchLabelKeys: [pod-template-hash]
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: cms}}
              matchLabelKeys: [pod-template-hash]
      containers:
      - name: cms
        image: nginx:1.27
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
        volumeMounts:
        - {name: uploads, mountPath: /var/lib/uploads}
      volumes:
      - name: uploads
        persistentVolumeClaim: {claimName: uploads}
---
apiVersion: v1
kind: Service
metadata: {name: cms, namespace: pinned-volume}
spec:
  selector: {app: cms}
  ports:
  - {port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: cms, namespace: pinned-volume}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: cms}
