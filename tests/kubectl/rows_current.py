"""Rows about what recent versions of kubectl send, and what recent versions of Kubernetes serve. Data only."""

from tests.kubectl.row import Row, row, until

CRON_JOB = """
apiVersion: batch/v1
kind: CronJob
metadata: {name: rare}
spec:
  schedule: "0 0 1 1 *"
  jobTemplate:
    spec:
      podFailurePolicy: {rules: [{action: FailJob, onExitCodes: {operator: In, values: [42]}}]}
      template:
        spec:
          restartPolicy: Never
          os: {name: linux}
          schedulingGates: [{name: example.com/wait}]
          containers: [{name: main, image: busybox}]
"""
NEW_KINDS = """
---
{apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: a},
 spec: {selectors: [{cel: {expression: "true"}}]}}
---
{apiVersion: resource.k8s.io/v1, kind: ResourceClaim, metadata: {name: a},
 spec: {devices: {requests: [{name: gpu, exactly: {deviceClassName: a}}]}}}
---
{apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: a}, spec: {spec: {}}}
---
{apiVersion: resource.k8s.io/v1, kind: ResourceSlice, metadata: {name: a}, spec: {driver: gpu.example.com,
 nodeName: worker-0, pool: {name: p, resourceSliceCount: 1}, devices: [{name: d, attributes: {index: {int: 0}}}]}}
---
{apiVersion: resource.k8s.io/v1, kind: DeviceTaintRule, metadata: {name: a}, spec: {taint: {key: k, effect: None}}}
---
{apiVersion: storage.k8s.io/v1, kind: CSIStorageCapacity, metadata: {name: a}, storageClassName: fast, capacity: 1Gi}
---
{apiVersion: storage.k8s.io/v1, kind: VolumeAttributesClass, metadata: {name: a}, driverName: d, parameters: {a: b}}
---
{apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: a}, spec: {cidrs: [127.1.0.0/24]}}
---
{apiVersion: storagemigration.k8s.io/v1, kind: StorageVersionMigration, metadata: {name: a},
 spec: {resource: {resource: secrets}}}
---
{apiVersion: certificates.k8s.io/v1, kind: ClusterTrustBundle, metadata: {name: "example.com:s:a"},
 spec: {signerName: example.com/s, trustBundle: "-----BEGIN CERTIFICATE-----"}}
---
{apiVersion: certificates.k8s.io/v1, kind: PodCertificateRequest, metadata: {name: a}, spec: {signerName: example.com/s,
 podName: p, podUID: u, serviceAccountName: s, serviceAccountUID: u, nodeName: w, nodeUID: u, stubPKCS10Request: AA==}}
---
{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {schedulingGates: [{name: g}],
 resourceClaims: [{name: a, resourceClaimName: a}],
 containers: [{name: main, image: nginx, resources: {requests: {cpu: 10m}}}]}}
"""
RESIZE = '{"spec":{"containers":[{"name":"main","resources":{"requests":{"cpu":"20m"}}}]}}'
MORE_MEMORY = '{"spec":{"containers":[{"name":"main","resources":{"limits":{"memory":"256Mi"}}}]}}'
HOLD = "python -ISc 'import sys, time; n, s = map(int, sys.argv[1:]); a = b\"x\" * (n << 20); time.sleep(s); print(n)'"
"""A command that holds memory. Its arguments are the MiB and the seconds."""
RUNNING = """
apiVersion: v1
kind: Pod
metadata: {name: b}
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  hostnameOverride: other.example
  volumes: [{name: v, emptyDir: {}}]
  initContainers:
  - name: twice
    image: busybox
    command: [sh, -c, test -e v/env && exit 0; echo "A='from a file'" > v/env; exit 42]
    volumeMounts: [{name: v, mountPath: /v}]
    restartPolicy: Never
    restartPolicyRules: [{action: Restart, exitCodes: {operator: In, values: [42]}}]
  containers:
  - name: main
    image: busybox
    command: [sh, -c, "while :; do echo $HOSTNAME $A `ulimit -d`; sleep 0.3; done"]
    env: [{name: A, valueFrom: {fileKeyRef: {volumeName: v, path: env, key: A}}}]
    resources: {limits: {memory: 64Mi}}
"""

CURRENT: dict[str, tuple[Row, ...]] = {
    "protobuf": (
        row("create -f -", "cronjob.batch/rare created", stdin=CRON_JOB),
        row("create job now --from=cronjob/rare -o yaml", "action: FailJob", "- 42", "example.com/wait", "name: linux"),
        row("create serviceaccount robot", "created"),
        row("create token robot --bound-object-kind Pod --bound-object-name gone", 'pods "gone" not found', status=1),
        row("create deployment web --image=nginx --replicas=0", "created"),
        row("autoscale deployment web --max=3 --memory=200Mi -o yaml", "averageValue: 200Mi"),
    ),
    "recent": (
        row("apply -f -", "resourceclaim.*/a created", "resourceClaims: has no effect", stdin=NEW_KINDS),
        row("get -f -", "/a +pending", "worker-0 +gpu.example.com +p", "fast +1Gi", "/a +secrets", stdin=NEW_KINDS),
        row("get servicecidrs,ip", r"/kubernetes +127\.\d+\.240\.0/20", "services/default/kubernetes"),
        row('patch vac a -p \'{"driverName":"e"}\'', "driverName: Forbidden", status=1),
        row(f"patch pod a --subresource resize -p '{RESIZE}' -o yaml", "cpu: 20m"),
        row("delete -f -", '"example.com:s:a" deleted', stdin=NEW_KINDS),
        row("apply -f -", "pod/b created", stdin=RUNNING, hides="Warning"),
        until("logs b", "^other.example from a file "),
        row(f"patch pod b --subresource resize -p '{MORE_MEMORY}'", "patched", hides="Warning"),
        until("get pod b -o jsonpath={.status.containerStatuses[0].resources.limits.memory}", "256Mi"),
        row(f"exec b -- {HOLD} 128 1", "^128$"),
        row(f"exec b -- {HOLD} 300 600", status=137),
        until("get pod b", "OOMKilled"),
        row("delete pod b --wait=false", "deleted"),
    ),
}  # fmt: skip
