"""The rules and defaults of pods, workloads and volumes. Expected errors are those of Kubernetes 1.34.3."""

import pytest
import yaml

from cluster.api.patching.patch import merge
from cluster.api.schemas.defaults import default
from cluster.api.validation.field_errors import UNDECODABLE
from cluster.api.validation.validate import validate
from tests.cluster.api.samples import create

# Each case is a line with a part of an object in YAML, and then a line with its errors as PATH=REASON, or "-".
# In paths, C stands for the first container, V for the first volume and T for the template.
CONTAINER = """
env: [{name: A, valueFrom: {fieldRef: {fieldPath: status.podIp}}}]
    C.env[0].valueFrom.fieldRef.fieldPath=Invalid
env: [{name: A, valueFrom: {fieldRef: {fieldPath: metadata.labels}}}]
    C.env[0].valueFrom.fieldRef.fieldPath=NotSupported
env: [{name: A, valueFrom: {fieldRef: {fieldPath: "metadata.labels['a b']"}}}]
    C.env[0].valueFrom.fieldRef=Invalid
env: [{name: A, valueFrom: {secretKeyRef: {key: a/b}}}]
    C.env[0].valueFrom.secretKeyRef.name=Invalid C.env[0].valueFrom.secretKeyRef.key=Invalid
env: [{name: A, valueFrom: {resourceFieldRef: {resource: limits.cpu, divisor: 1Mi}}}]
    C.env[0].valueFrom.resourceFieldRef.divisor=Invalid
envFrom: [{}, {configMapRef: {}}]
    C.envFrom=Invalid C.envFrom[1].configMapRef.name=Required
args: [null]
    -
image: " nginx"
    C.image=Invalid
resources: {requests: {example.com/gpu: 1}}
    C.resources.limits=Required
resources: {limits: {example.com/gpu: 500m}}
    C.resources.limits[example.com/gpu]=Invalid C.resources.requests[example.com/gpu]=Invalid
resources: {limits: {hugepages-2Mi: 4Mi}}
    C.resources=Forbidden
resources: {limits: {hugepages-2Mi: 3Mi, cpu: 1}}
    C.resources.limits[hugepages-2Mi]=Invalid C.resources.requests[hugepages-2Mi]=Invalid
resources: {claims: [{name: a}, {name: a, request: b}]}
    C.resources.claims[0]=NotFound C.resources.claims[1]=NotFound C.resources.claims[1]=Duplicate
lifecycle: {preStop: {sleep: {seconds: 31}}}
    C.lifecycle.preStop.sleep=Invalid
lifecycle: {stopSignal: SIGINT}
    C.lifecycle.stopSignal=Forbidden
livenessProbe: {exec: {command: [a]}, httpGet: {}}
    C.livenessProbe.httpGet=Forbidden
livenessProbe: {httpGet: {httpHeaders: [{name: "a b"}]}}
    C.livenessProbe.httpGet.port=Invalid C.livenessProbe.httpGet.httpHeaders=Invalid
resizePolicy: [{resourceName: disk, restartPolicy: NotRequired}]
    C.resizePolicy=NotSupported
securityContext: {privileged: true, allowPrivilegeEscalation: false, runAsUser: 2147483648}
    C.securityContext=Invalid C.securityContext.runAsUser=Invalid
securityContext: {procMount: Unmasked, seccompProfile: {type: Localhost}}
    C.securityContext.procMount=Invalid C.securityContext.seccompProfile.localhostProfile=Required
securityContext: {windowsOptions: {hostProcess: true, runAsUserName: "a/b"}}
    spec.hostNetwork=Invalid C.securityContext.windowsOptions.runAsUserName=Invalid
volumeMounts: [{name: v, mountPath: /a, subPath: ../b, mountPropagation: Bidirectional}]
    C.volumeMounts.subPath=Invalid C.volumeMounts.mountPropagation=Forbidden
volumeMounts: [{name: v, mountPath: /a, recursiveReadOnly: Enabled}, {name: v, mountPath: /a}]
    C.volumeMounts.recursiveReadOnly=Forbidden C.volumeMounts[1].mountPath=Invalid
volumeDevices: [{name: v, devicePath: /a}]
    C.volumeDevices[0].name=Invalid C.volumeMounts[0].name=Invalid
"""
VOLUME = """
hostPath: {path: /a, type: directory}
    V.hostPath.type=NotSupported C.volumeMounts[0].name=NotFound
configMap: {name: Any Name, items: [{key: a, path: /b}]}
    V.configMap.items[0].path=Invalid C.volumeMounts[0].name=NotFound
{emptyDir: {}, nfs: {}}
    V.nfs=Forbidden C.volumeMounts[0].name=NotFound
downwardAPI: {items: [{path: a, resourceFieldRef: {resource: limits.cpu}}]}
    V.downwardAPI.resourceFieldRef.containerName=Required C.volumeMounts[0].name=NotFound
projected: {sources: [{serviceAccountToken: {expirationSeconds: 599}}]}
    V.projected.path=Required V.projected.sources[0].serviceAccountToken.expirationSeconds=Invalid
    C.volumeMounts[0].name=NotFound
projected: {sources: [{secret: {name: a, items: [{key: a, path: a}, {key: b, path: a}]}}]}
    V.projected=Invalid C.volumeMounts[0].name=NotFound
ephemeral: {volumeClaimTemplate: {metadata: {name: a}, spec: {accessModes: [ReadWriteOnce]}}}
    V.ephemeral.volumeClaimTemplate.metadata.name=Forbidden C.volumeMounts[0].name=NotFound
    V.ephemeral.volumeClaimTemplate.spec.resources[storage]=Required
gcePersistentDisk: {}
    V.persistentDisk.pdName=Required C.volumeMounts[0].name=NotFound
iscsi: {targetPortal: a, iqn: iqn.wrong, chapAuthSession: true}
    V.iscsi.iqn=Invalid V.iscsi.secretRef=Required C.volumeMounts[0].name=NotFound
"""
POD = """
spec: {nodeSelector: {a: not valid}, nodeName: A, tolerations: [{key: a, value: not valid}]}
    spec.nodeSelector=Invalid spec.nodeName=Invalid spec.tolerations[0].operator=Invalid
spec: {nodeName: a, schedulingGates: [{name: a}, {name: a}]}
    spec.nodeName=Forbidden spec.schedulingGates[1]=Duplicate
spec: {ephemeralContainers: [{name: e, image: a, ports: [{containerPort: 1}], targetContainerName: x}]}
    spec.ephemeralContainers=Forbidden spec.ephemeralContainers[0].ports=Forbidden
    spec.ephemeralContainers[0].targetContainerName=NotFound
spec: {dnsPolicy: None}
    spec.dnsConfig=Required
spec: {dnsConfig: {searches: [_a.b., ., A], options: [{}]}}
    spec.dnsConfig.searches[2]=Invalid spec.dnsConfig.options[0]=Required
spec: {hostUsers: false, hostPID: true, shareProcessNamespace: true}
    spec.HostPID=Forbidden spec.securityContext.shareProcessNamespace=Invalid
spec: {hostNetwork: true, securityContext: {sysctls: [{name: net/ipv4/a, value: ""}]}}
    spec.securityContext.sysctls[0].name=Invalid
spec: {os: {name: windows}, securityContext: {runAsUser: 0}}
    spec.securityContext.runAsUser=Forbidden
spec: {os: {name: plan9}}
    spec.os=NotSupported
spec: {resourceClaims: [{name: a}]}
    spec.resourceClaims[0]=Invalid
spec: {topologySpreadConstraints: [{maxSkew: 1, topologyKey: a, whenUnsatisfiable: DoNotSchedule, matchLabelKeys: [a]}]}
    spec.topologySpreadConstraints[0].matchLabelKeys=Forbidden
metadata: {annotations: {controller.kubernetes.io/pod-deletion-cost: "+1"}}
    metadata.annotations[controller.kubernetes.io/pod-deletion-cost]=Invalid
metadata: {annotations: {container.apparmor.security.beta.kubernetes.io/other: unconfined}}
    metadata.annotations[container.apparmor.security.beta.kubernetes.io/other]=Invalid
metadata: {annotations: {scheduler.alpha.kubernetes.io/tolerations: "{"}}
    metadata.annotations=Invalid
metadata: {finalizers: [hold, orphan, foregroundDeletion], ownerReferences: [{apiVersion: v1, kind: Pod, name: a}]}
    metadata.finalizers[0]=Invalid metadata.finalizers=Invalid metadata.ownerReferences.uid=Invalid
"""
OTHERS = {
    "Deployment": """
spec: {selector: null}
    spec.selector=Required T.metadata.labels=Invalid
spec: {selector: {matchExpressions: [{key: a, operator: Is}]}}
    spec.selector=Invalid spec.selector.matchExpressions[0].operator=Invalid
spec: {replicas: -1, strategy: {type: Slow}, template: {metadata: {annotations: {"a b": c}}}}
    spec.replicas=Invalid spec.strategy=NotSupported T.annotations=Invalid
""",
    "StatefulSet": """
spec: {serviceName: a.b, revisionHistoryLimit: -1, template: {spec: {hostname: Not Used}}}
    spec.serviceName=Invalid
spec: {volumeClaimTemplates: [{metadata: {name: a}, spec: {resources: {requests: {storage: 0}}}}]}
    spec.volumeClaimTemplates[0].spec.accessModes=Required spec.volumeClaimTemplates[0].spec.resources[storage]=Invalid
""",
    "Job": """
spec: {completionMode: Indexed, completions: 3, successPolicy: {rules: [{succeededIndexes: "1-3"}, {}]}}
    spec.successPolicy.rules[0].succeededIndexes=Invalid spec.successPolicy.rules[1]=Required
spec: {completionMode: Indexed, completions: 100001, backoffLimitPerIndex: 1}
    spec.maxFailedIndexes=Required
""",
}
SHORT = {"C.": "spec.containers[0].", "V.": "spec.volumes[0].", "T.": "spec.template."}
MAIN = {"name": "main", "image": "nginx", "volumeMounts": [{"name": "v", "mountPath": "/v"}]}
SPEC = {"containers": [MAIN], "volumes": [{"name": "v"}], "serviceAccountName": "default"}
TEMPLATE = {"metadata": {"labels": {"a": "b"}}, "spec": SPEC}
WORKLOAD = {"spec": {"selector": {"matchLabels": {"a": "b"}}, "template": TEMPLATE}}
JOB = {"spec": {"template": {"spec": {**SPEC, "restartPolicy": "Never"}}}}
BASES = {"Pod": {"spec": SPEC}, "Deployment": WORKLOAD, "StatefulSet": WORKLOAD, "DaemonSet": WORKLOAD, "Job": JOB}


def rows(table):
    """Yields the text, the value and the expected errors of each case."""
    for case in table.replace("\n    ", "\t").strip().splitlines():
        text, *lines = case.split("\t")
        words = " ".join(lines).replace("-", "", lines == ["-"]).split()
        yield text, yaml.safe_load(text), {SHORT.get(word[:2], word[:2]) + word[2:] for word in words}


def creates():
    for text, part, expected in rows(CONTAINER):
        yield text, "Pod", {"spec": {"containers": [MAIN | part]}}, expected
    for text, part, expected in rows(VOLUME):
        yield text, "Pod", {"spec": {"volumes": [{"name": "v", **part}]}}, expected
    for kind, table in {"Pod": POD, **OTHERS}.items():
        for text, part, expected in rows(table):
            yield text, kind, part, expected


def made(kind, change):
    return create(kind, **merge(BASES[kind], yaml.safe_load(change) if isinstance(change, str) else change))


def found(errors):
    return {f"{error.path}={error.reason.removeprefix('FieldValue')}" for error in errors}


def test_errors_of_new_objects():
    for _ in range(2):  # the second time, results come from the caches
        for text, kind, change, expected in creates():
            assert found(validate(made(kind, change))) == expected, text


@pytest.mark.parametrize("wrong", ["4294967296", "true", "1.0", "'1'"])
def test_a_value_that_does_not_decode_is_no_invalid_value_and_is_not_taken_for_a_cached_one(wrong):
    def errors(value):
        probe = yaml.safe_load(f"{{tcpSocket: {{port: 1}}, periodSeconds: {value}}}")
        return validate(made("Pod", {"spec": {"containers": [{**MAIN, "readinessProbe": probe}]}}))

    assert errors("1") == []
    assert [error.reason for error in errors(wrong)] == [UNDECODABLE]


ENDED = "{name: main, state: {terminated: {exitCode: 1}}}"
RUNS = "status: {containerStatuses: [{name: main, state: {running: {}}}]}"
DONE = "[{type: SuccessCriteriaMet, status: 'True'}, {type: Complete, status: 'True'}]"
STARTED, RESTS = "startTime: '2026-01-01T00:00:00Z'", "conditions: [{type: Suspended, status: 'True'}]"
MORE_CPU = {"spec": {"template": {"spec": {"containers": [{**MAIN, "resources": {"requests": {"cpu": "2"}}}]}}}}
DEBUG = "spec: {ephemeralContainers: [{name: e, image: %s}]}"
CHANGES = [
    ("Pod", "status", "status: {qosClass: BestEffort}", "status: {qosClass: Burstable}", "status.qosClass=Invalid"),
    ("Pod", "status", f"status: {{containerStatuses: [{ENDED}]}}", RUNS, ""),
    ("Pod", "status", f"{{spec: {{restartPolicy: Never}}, status: {{containerStatuses: [{ENDED}]}}}}", RUNS,
     "status.containerStatuses[0].state=Forbidden"),
    ("Pod", "status", "{}", "status: {podIPs: [{ip: 10.0.0.1}, {ip: 10.0.0.2}]}", "status.podIPs=Invalid"),
    ("Pod", "ephemeralcontainers", "{}", DEBUG % "a", ""),
    ("Pod", "ephemeralcontainers", DEBUG % "a", DEBUG % "b", "spec.ephemeralContainers=Forbidden"),
    ("Pod", "resize", "{}", MORE_CPU["spec"]["template"], "spec=Invalid"),
    ("Pod", "", "{}", "spec: {schedulingGates: [{name: a}]}", "spec.schedulingGates[0].name=Forbidden"),
    ("Deployment", "status", "{}", "status: {replicas: 1, readyReplicas: 2}", "status.readyReplicas=Invalid"),
    ("DaemonSet", "status", "status: {collisionCount: 1}", "status: {collisionCount: 0}",
     "status.collisionCount=Invalid"),
    ("Job", "status", "{}", "status: {completionTime: '2026-01-01T00:00:00Z'}", "status.completionTime=Invalid"),
    ("Job", "status", "{}", f"status: {{conditions: {DONE}, active: 1}}",
     "status.completionTime=Required status.startTime=Required status.active=Invalid"),
    ("Job", "status", "status: {failed: 2}", "status: {failed: 1}", "status.failed=Invalid"),
    ("Job", "status", f"status: {{{STARTED}}}", "status: {startTime: null}", "status.startTime=Required"),
    ("Job", "status", f"{{spec: {{suspend: true}}, status: {{{STARTED}}}}}", "status: {startTime: null}", ""),
    ("Job", "", "spec: {suspend: true}", MORE_CPU, ""),  # since 1.36, as is the next one
    ("Job", "", f"{{spec: {{suspend: true}}, status: {{{STARTED}, {RESTS}}}}}", MORE_CPU, ""),
    ("Job", "", f"{{spec: {{suspend: true}}, status: {{active: 1, {RESTS}}}}}", MORE_CPU, "spec.template=Invalid"),
    ("Job", "", "{}", MORE_CPU, "spec.template=Invalid"),
    # Ratcheting: an error may stay and move, but not come twice.
    ("Pod", "", "metadata: {finalizers: [hold]}", "metadata: {finalizers: [a/b, hold]}", ""),
    ("Pod", "", "metadata: {finalizers: [hold]}", "metadata: {finalizers: [hold, hold]}",
     "metadata.finalizers[1]=Invalid"),
]  # fmt: skip


@pytest.mark.parametrize(("kind", "subresource", "before", "change", "expected"), CHANGES)
def test_errors_of_changes(kind, subresource, before, change, expected):
    old = default(merge(made(kind, {}), yaml.safe_load(before)))
    new = default(merge(old, yaml.safe_load(change) if isinstance(change, str) else change))
    assert found(validate(new, old, subresource=subresource)) == set(expected.split())


SPREAD = "{maxSkew: 1, topologyKey: a, whenUnsatisfiable: DoNotSchedule, labelSelector: {}, matchLabelKeys: [a]}"
DEFAULTS = [
    ("Pod", "spec: {serviceAccountName: null, serviceAccount: a}", "spec.serviceAccountName", "a"),
    ("Deployment", "{}", "spec.template.spec.serviceAccount", "default"),
    ("Pod", "spec: {terminationGracePeriodSeconds: -5}", "spec.terminationGracePeriodSeconds", 1),
    ("Pod", "spec: {overhead: {cpu: 100u, memory: '1.250'}}", "spec.overhead", {"cpu": "1m", "memory": "1.250"}),
    ("Pod", "spec: {containers: [{name: a, image: Not Valid}]}", "spec.containers.0.imagePullPolicy", "IfNotPresent"),
    ("Pod", "spec: {volumes: [{name: v, projected: {sources: [{serviceAccountToken: {path: a}}]}}]}",
     "spec.volumes.0.projected.sources.0.serviceAccountToken.expirationSeconds", 3600),
    ("Pod", "spec: {containers: [{resources: {requests: {cpu: 1}}}], resources: {limits: {cpu: 2, memory: 1}}}",
     "spec.resources.requests", {"cpu": "1", "memory": "1"}),
    ("Pod", f"{{metadata: {{labels: {{a: b}}}}, spec: {{topologySpreadConstraints: [{SPREAD}]}}}}",
     "spec.topologySpreadConstraints.0.labelSelector.matchExpressions.0.values", ["b"]),
    ("Pod", "metadata: {annotations: {container.apparmor.security.beta.kubernetes.io/main: unconfined}}",
     "spec.containers.0.securityContext.appArmorProfile", {"type": "Unconfined"}),
    ("Pod", "status: {startTime: '2020-02-03T04:05:06.7+02:00'}", "status.startTime", "2020-02-03T02:05:06Z"),
    ("StatefulSet", "spec: {updateStrategy: {type: RollingUpdate}}", "spec.updateStrategy", {"type": "RollingUpdate"}),
    ("DaemonSet", "{}", "metadata.annotations", {"deprecated.daemonset.template.generation": "1"}),
    ("Job", "{}", "spec.manualSelector", False),
]  # fmt: skip


@pytest.mark.parametrize(("kind", "change", "path", "expected"), DEFAULTS)
def test_defaults(kind, change, path, expected):
    value = obj = made(kind, change)
    for step in path.split("."):
        value = value[int(step) if step.isdecimal() else step]
    assert value == expected
    assert default(obj) == obj


def test_the_two_data_sources_of_a_claim_are_kept_equal():
    clone, other = {"kind": "PersistentVolumeClaim", "name": "a"}, {"apiGroup": "a.b", "kind": "Backup", "name": "a"}
    assert create("PersistentVolumeClaim", spec={"dataSource": clone})["spec"]["dataSourceRef"] == clone
    assert create("PersistentVolumeClaim", spec={"dataSourceRef": other})["spec"]["dataSource"] == other
    assert "dataSource" not in create("PersistentVolumeClaim", spec={"dataSource": other})["spec"]
