"""The objects of stories. A pod states the nodes that it prefers, so that every run places it alike."""

from cluster.api.kinds import KINDS
from tests.fidelity.images import WEB_SERVER
from tests.fidelity.stories.faults import WORKERS

HOSTNAME = "kubernetes.io/hostname"
NEW_VERSION = {"spec": {"template": {"metadata": {"labels": {"version": "2"}}}}}
EVERY_TAINT = [{"operator": "Exists"}]
_LOST = ("node.kubernetes.io/unreachable", "node.kubernetes.io/not-ready")


def manifest(kind, name, **fields):
    metadata = {"name": name, "namespace": "default"}
    return {"apiVersion": KINDS[kind].api_version, "kind": kind, "metadata": metadata, **fields}


def config_map(name):
    return manifest("ConfigMap", name, data={"value": "old"})


def settings():
    """Returns the objects that a `configured` pod needs."""
    secrets = (manifest("Secret", name, stringData={"value": "old"}) for name in ("variable", "file"))
    return config_map("variable"), config_map("file"), *secrets


def configured(spec):
    """Adds a liveness probe to a pod, and a ConfigMap and a Secret as variables and as volumes."""
    key = {"name": "variable", "key": "value"}
    references = {"SETTING": {"configMapKeyRef": key}, "PASSWORD": {"secretKeyRef": key}}
    volumes = [{"name": "settings", "configMap": {"name": "file"}}, {"name": "keys", "secret": {"secretName": "file"}}]
    server = spec["containers"][0] | {
        "env": [{"name": name, "valueFrom": reference} for name, reference in references.items()],
        "volumeMounts": [{"name": volume["name"], "mountPath": f"/{volume['name']}"} for volume in volumes],
        "livenessProbe": {"httpGet": {"path": "/", "port": 80}, "periodSeconds": 5},
    }
    return spec | {"containers": [server], "volumes": volumes}


def service(name):
    return manifest("Service", name, spec={"selector": {"app": name}, "ports": [{"port": 80}]})


def tolerating(seconds, keys=_LOST):
    return [{"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": seconds} for key in keys]


def preferring(order):
    terms = [
        {"weight": weight, "preference": {"matchExpressions": [{"key": HOSTNAME, "operator": "In", "values": [node]}]}}
        for weight, node in zip((100, 10, 1), order, strict=False)
    ]
    return {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": terms}}


def pod_spec(on=None, toleration=20, container=(), **fields):
    """Without a node `on`, it has neither preferences nor tolerations."""
    probe = {"httpGet": {"path": "/", "port": 80}, "periodSeconds": 5}
    server = {"name": "server", "image": WEB_SERVER, "readinessProbe": probe, **dict(container)}
    order = [on, *(node for node in reversed(WORKERS) if node != on)]  # stories strike the last workers least
    placed = {"affinity": preferring(order), "tolerations": tolerating(toleration)} if on else {}
    return {"containers": [server], "terminationGracePeriodSeconds": 10, **placed, **fields}


def pod(name, spec):
    made = manifest("Pod", name, spec=spec)
    made["metadata"]["labels"] = {"app": name}
    return made


def workload(kind, name, of_pods, **spec):
    labels = {"app": name}
    if kind == "Job":
        of_pods = of_pods | {"restartPolicy": "Never"}
    else:
        spec["selector"] = {"matchLabels": labels}
    if kind == "StatefulSet":
        spec["serviceName"] = name
    return manifest(kind, name, spec={"template": {"metadata": {"labels": labels}, "spec": of_pods}, **spec})


def served(name, on, toleration=20):
    """Returns a Deployment and its Service."""
    return workload("Deployment", name, pod_spec(on, toleration)), service(name)


def one_of_each(on):
    others = workload("StatefulSet", "db", pod_spec(on)), workload("Job", "work", pod_spec(on))
    return *served("web", on), *others, workload("DaemonSet", "agent", pod_spec())
