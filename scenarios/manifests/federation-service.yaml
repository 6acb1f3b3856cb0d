# For the hub of a federation, beside federation-web.yaml: every member gets the Service and exports it.
# Pods then reach the replicas of all members at web.default.svc.clusterset.local.
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  selector: {app: web}
  ports:
  - port: 80
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata:
  name: web
---
apiVersion: policy.karmada.io/v1alpha1
kind: PropagationPolicy
metadata:
  name: web-service
spec:
  resourceSelectors:
  - {apiVersion: v1, kind: Service, name: web}
  - {apiVersion: multicluster.x-k8s.io/v1beta1, kind: ServiceExport, name: web}
