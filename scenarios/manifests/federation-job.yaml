# For the hub of a federation: a Job of ten seconds in east, which moves to west if east is evicted.
apiVersion: batch/v1
kind: Job
metadata:
  name: invoices
spec:
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: send
        image: busybox
        command: [sh, -c, "echo sending the invoices; sleep 10; echo done"]
---
apiVersion: policy.karmada.io/v1alpha1
kind: PropagationPolicy
metadata:
  name: invoices
spec:
  resourceSelectors:
  - {apiVersion: batch/v1, kind: Job, name: invoices}
  placement:
    clusterAffinities:
    - {affinityName: first, clusterNames: [east]}
    - {affinityName: second, clusterNames: [west]}
