"""Makes the objects that pods need and that are made elsewhere: by an operator, by a Job, or by hand."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from cluster._base.errors import UsageError
from cluster._kubernetes.api.meta import Object, dict_or_empty, name_of
from cluster._survive.application import disks
from cluster._survive.application.model import CLAIM, Application, Manifest, Ref, Workload
from cluster._survive.refusals import refuse_all

VALUE = "stand-in"
_IN_EVERY_CLUSTER = (
    ("ConfigMap", "kube-root-ca.crt"),
    ("ServiceAccount", "default"),
    ("PriorityClass", "system-cluster-critical"),
    ("PriorityClass", "system-node-critical"),
)


def needed_keys(application: Application) -> dict[Ref, set[str]]:
    """Returns each object without which some pod could not start, with the keys that pods read from it."""
    found: dict[Ref, set[str]] = {}
    for owner, template in application.templates():
        for ref, keys in _needs(application, owner, template["spec"]):
            found.setdefault(ref, set()).update(keys)
    return {ref: keys for ref, keys in found.items() if (ref.kind, ref.name) not in _IN_EVERY_CLUSTER}


def refuse_deleted_hooks(application: Application, hooks: Sequence[Manifest]) -> None:
    """Raises UsageError if a workload needs an object that helm deletes. No stand-in may hide that."""
    deleted, errors = {Ref.of(hook.object): hook for hook in hooks}, []
    for workload in application.workloads.values():
        for ref in dict(_needs(application, workload.ref, workload.pod)):
            if ref in deleted and ref not in application.manifests:
                text = f"{application.title_of(workload.ref)} needs the {ref.kind} {ref.name}, which helm deletes "
                text += "when its hook has succeeded, so no pod can start"
                remedy = "make it an ordinary object, or remove hook-succeeded from its hook-delete-policy"
                errors.append(UsageError(text, place=deleted[ref].place_of(""), remedy=remedy))
    refuse_all(errors)


def stand_in(application: Application, ref: Ref, keys: set[str]) -> Object:
    if ref.kind == CLAIM:
        return disks.missing_claim(application, ref)
    if ref.kind == "PriorityClass":
        return {"apiVersion": "scheduling.k8s.io/v1", "kind": ref.kind, "metadata": {"name": ref.name}, "value": 0}
    obj: Object = {"apiVersion": "v1", "kind": ref.kind, "metadata": {"name": ref.name, "namespace": ref.namespace}}
    if keys:
        obj["stringData" if ref.kind == "Secret" else "data"] = dict.fromkeys(sorted(keys), VALUE)
    return obj


def keys_of(obj: Object) -> set[str]:
    """Returns the keys that a ConfigMap or a Secret has."""
    return {key for field in ("data", "stringData", "binaryData") for key in dict_or_empty(obj.get(field))}


def needs_of(application: Application, owner: Ref, pod: Object) -> list[Ref]:
    """Returns the objects without which a pod could not start."""
    return [ref for ref, _ in _needs(application, owner, pod)]


def settings_read(workload: Workload) -> Iterator[tuple[Ref, list[str]]]:
    """Yields each ConfigMap and Secret that its pods read, with the keys unless they read all."""
    return ((ref, _keys_read(found)) for ref, found in _references(workload.ref, workload.pod))


def _references(owner: Ref, pod: Object) -> Iterator[tuple[Ref, Object]]:
    for source in _sources(pod):
        for word, kind in (("configMap", "ConfigMap"), ("secret", "Secret")):
            if found := source.get(word) or source.get(f"{word}Ref") or source.get(f"{word}KeyRef"):
                yield Ref(kind, owner.namespace, found.get("secretName") or found.get("name", "")), found


def _needs(application: Application, owner: Ref, pod: Object) -> Iterator[tuple[Ref, list[str]]]:
    yield from ((ref, _keys_read(found)) for ref, found in _references(owner, pod) if not found.get("optional"))
    for name in _claim_names(application, owner, pod):
        yield Ref(CLAIM, owner.namespace, name), []
    if account := pod.get("serviceAccountName") or pod.get("serviceAccount"):
        yield Ref("ServiceAccount", owner.namespace, account), []
    if priority := pod.get("priorityClassName"):
        yield Ref("PriorityClass", "", priority), []


def _sources(pod: Object) -> Iterator[Mapping[str, Object]]:
    """Yields everything in a pod's spec that can name a ConfigMap or a Secret."""
    for volume in pod.get("volumes") or ():
        yield volume
        yield from (volume.get("projected") or {}).get("sources") or ()
    for container in (*pod["containers"], *(pod.get("initContainers") or ())):
        yield from container.get("envFrom") or ()
        yield from (entry["valueFrom"] for entry in container.get("env") or () if entry.get("valueFrom"))


def _keys_read(reference: Object) -> list[str]:
    if "key" in reference:
        return [reference["key"]]
    return [item["key"] for item in reference.get("items") or ()]


def _claim_names(application: Application, owner: Ref, pod: Object) -> Iterator[str]:
    workload = application.workloads.get(owner)
    templates = (workload.spec.get("volumeClaimTemplates") or ()) if workload else ()
    for volume in pod.get("volumes") or ():
        if "persistentVolumeClaim" in volume and volume["name"] not in map(name_of, templates):
            yield volume["persistentVolumeClaim"]["claimName"]
