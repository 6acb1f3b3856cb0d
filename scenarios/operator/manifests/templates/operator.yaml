{{- $host := printf "notes.%s.svc" .Release.Namespace }}
{{- $tls := genSelfSignedCertWithKey $host nil (list $host) 365 (genPrivateKey "ecdsa") }}
apiVersion: v1
kind: Secret
metadata: {name: notes}
data:
  tls.pem: {{ print $tls.Cert $tls.Key | b64enc }}
  notes.py: {{ .Files.Get "notes.py" | b64enc }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: notes}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: notes}
rules:
- {apiGroups: [example.com], resources: [notes, notes/status], verbs: [list, update]}
- {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [notes], verbs: [get, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: notes}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: notes}
subjects: [{kind: ServiceAccount, name: notes, namespace: {{ .Release.Namespace | quote }}}]
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: notes}
spec:
  leaseDurationSeconds: {{ .Values.leaseSeconds }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: notes}
spec:
  replicas: {{ .Values.replicas }}
  selector: {matchLabels: {app: notes}}
  template:
    metadata:
      labels: {app: notes}
      annotations: {certificate: {{ sha256sum $tls.Cert | quote }}}    # an upgrade makes a new one
    spec:
      serviceAccountName: notes
      terminationGracePeriodSeconds: 1
      containers:
      - name: operator
        image: python:3
        command: [python3, -u, /notes/notes.py]
        readinessProbe: {tcpSocket: {port: 8443}, periodSeconds: 1}
        volumeMounts: [{name: notes, mountPath: /notes}]
      volumes: [{name: notes, secret: {secretName: notes}}]
---
apiVersion: v1
kind: Service
metadata: {name: notes}
spec:
  selector: {app: notes}
  ports: [{port: 443, targetPort: 8443}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: notes}
webhooks:
- name: no-passwords.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  timeoutSeconds: 2
  failurePolicy: {{ .Values.failurePolicy }}
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: default}}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [configmaps]}]
  clientConfig:
    caBundle: {{ b64enc $tls.Cert }}
    service: {name: notes, namespace: {{ .Release.Namespace | quote }}}
