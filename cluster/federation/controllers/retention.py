"""Merges a manifest with its copy in a member, so that an update keeps what that member owns."""

import re
from collections.abc import Callable

from cluster.api import meta
from cluster.api.kinds import kind_key
from cluster.controllers.plan import Object
from cluster.federation.api.names import SERVICE_IMPORT
from cluster.federation.controllers import clusterset
from cluster.federation.controllers.manifests import JOB_LABELS, TOKEN_SECRET

MANAGED = "karmada.io/managed"
WORK_NAME, WORK_NAMESPACE = "work.karmada.io/name", "work.karmada.io/namespace"
_MARK = re.compile(r"([a-z]+\.)?karmada\.io/")
_RETAIN_REPLICAS = "resourcetemplate.karmada.io/retain-replicas"
_SET_BY_HUB = {part: f"resourcetemplate.karmada.io/managed-{part}" for part in ("labels", "annotations")}
"""These annotations of a copy list the keys that came from the hub. All other keys are the member's."""


def marked(manifest: Object, work: Object) -> Object:
    """Returns the manifest as it is created in the member, with the marks of a copy."""
    labels = {**meta.labels_of(manifest), MANAGED: "true"}
    origin = {WORK_NAME: meta.name_of(work), WORK_NAMESPACE: meta.namespace_of(work)}
    notes = {**meta.annotations_of(manifest), **origin}
    notes |= {_SET_BY_HUB["labels"]: ",".join(sorted(labels)), _SET_BY_HUB["annotations"]: ",".join(sorted(notes))}
    identity = {field: manifest["metadata"][field] for field in ("name", "namespace") if field in manifest["metadata"]}
    fields = {name: value for name, value in manifest.items() if name != "status"}
    return {**fields, "metadata": {**identity, "labels": labels, "annotations": notes}}


def released(copy: Object) -> Object:
    """Returns the copy without its marks, as an object of the member's own."""
    parts = {
        part: {key: value for key, value in copy["metadata"].get(part, {}).items() if not _MARK.match(key)}
        for part in _SET_BY_HUB
    }
    return {**copy, "metadata": copy["metadata"] | parts}


def work_of(obj: Object) -> str:
    """Returns the name of the Work that an object of a member is a copy of, or ""."""
    return meta.annotations_of(obj).get(WORK_NAME, "") if meta.labels_of(obj).get(MANAGED) == "true" else ""


def merged(wanted: Object, copy: Object) -> Object:
    """Returns the update that makes the copy as wanted. It equals the copy if there is nothing to put right."""
    result: Object = meta.deep_copy(wanted)
    result["metadata"] = dict(copy["metadata"])
    for part, record in _SET_BY_HUB.items():
        from_hub = meta.annotations_of(copy).get(record, "").split(",")
        own = {key: value for key, value in copy["metadata"].get(part, {}).items() if key not in from_hub}
        result["metadata"][part] = own | wanted["metadata"][part]
    if "status" in copy:
        result["status"] = copy["status"]
    if retain := _RETAINERS.get(kind_key(copy)):
        try:
            retain(result, copy)
        except KeyError, TypeError, AttributeError:  # the member refuses a manifest of that shape, and says why
            return result
    return result


def _take(fields: Object, own: Object, *names: str) -> None:
    fields.update({name: own[name] for name in names if name in own})


def _fill(fields: Object, own: Object, *names: str) -> None:
    _take(fields, own, *(name for name in names if not fields.get(name)))


def _workload(result: Object, copy: Object) -> None:
    if meta.labels_of(result).get(_RETAIN_REPLICAS) == "true":
        _take(result["spec"], copy["spec"], "replicas")


def _service(result: Object, copy: Object) -> None:
    spec, own = result["spec"], copy["spec"]
    if spec.get("type") != own["type"]:  # the apiserver knows what the new type keeps
        return
    _fill(spec, own, "clusterIP", "clusterIPs")
    if spec.get("externalTrafficPolicy") == "Local":
        _take(spec, own, "healthCheckNodePort")
    ports = {port.get("name"): port for port in own.get("ports") or ()}
    for port in spec.get("ports") or ():
        _fill(port, ports.get(port.get("name"), {}), "nodePort")


def _job(result: Object, copy: Object) -> None:
    spec, own = result["spec"], copy["spec"]
    if spec.get("parallelism") == 0:  # it has no share of the completions, and a change of them would be refused
        _take(spec, own, "completions")
    if not spec.get("manualSelector"):
        _take(spec, own, "selector")
        labels = spec["template"].setdefault("metadata", {}).setdefault("labels", {})
        _take(labels, meta.labels_of(own["template"]), *JOB_LABELS)


def _pod(result: Object, copy: Object) -> None:
    """Keeps what the member's admission and scheduler have added, since most of a pod's spec cannot change."""
    spec, own = result["spec"], copy["spec"]
    _fill(spec, own, *(name for name in own if name != "schedulingGates"))
    _take(spec, own, "nodeName", "serviceAccountName", "serviceAccount", "volumes")
    if all(each in own.get("tolerations", ()) for each in spec.get("tolerations", ())):
        _take(spec, own, "tolerations")
    for group in ("initContainers", "containers"):
        containers = {container["name"]: container for container in own.get(group) or ()}
        for container in spec.get(group) or ():
            running = containers.get(container["name"], {})
            _fill(container, running, *running)
            _take(container, running, "volumeMounts")


def _service_account(result: Object, copy: Object) -> None:
    secrets = result.get("secrets") or []
    if more := [each for each in copy.get("secrets") or () if each not in secrets]:
        result["secrets"] = [*secrets, *more]


def _claim(result: Object, copy: Object) -> None:
    _take(result["spec"], copy["spec"], "volumeName")
    _fill(result["spec"], copy["spec"], *(name for name in ("storageClassName",) if name not in result["spec"]))


def _service_import(result: Object, copy: Object) -> None:
    """Drops the mark of an import that the federation has made, or two controllers would write its spec."""
    result["metadata"]["annotations"].pop(clusterset.SERVICE, None)


def _secret(result: Object, copy: Object) -> None:
    if result.get("type") == TOKEN_SECRET:
        _take(result, copy, "data")


def _cluster_role(result: Object, copy: Object) -> None:
    if result.get("aggregationRule"):
        _take(result, copy, "rules")


_RETAINERS: dict[str, Callable[[Object, Object], None]] = {
    **dict.fromkeys(("Deployment", "StatefulSet", "ReplicaSet"), _workload),
    "Service": _service,
    "Job": _job,
    "Pod": _pod,
    "ServiceAccount": _service_account,
    "PersistentVolumeClaim": _claim,
    "PersistentVolume": lambda result, copy: _take(result["spec"], copy["spec"], "claimRef"),
    "Secret": _secret,
    SERVICE_IMPORT: _service_import,
    "ClusterRole": _cluster_role,
}
