"""Makes the objects that pods need and that are made elsewhere: by an operator, by a Job, or by hand."""

from collections.abc import Iterator, Sequence

from capstan.survival.application import disks
from capstan.survival.application.environment import keys_read, references
from capstan.survival.application.model import CLAIM, Application, Manifest, Ref, Workload
from capstan.survival.refusals import refuse_all
from cluster.api.meta import Object, dict_or_empty
from cluster.base.errors import UsageError

VALUE = "stand-in"


def is_in_every_cluster(ref: Ref) -> bool:
    if ref.kind == "PriorityClass":
        return ref.name.startswith("system-")
    return (ref.kind, ref.name) in (("ConfigMap", "kube-root-ca.crt"), ("ServiceAccount", "default"))


def needed_keys(application: Application) -> dict[Ref, set[str]]:
    """Returns each object without which some pod could not start, with the keys that pods read from it."""
    found: dict[Ref, set[str]] = {}
    for owner, template in application.templates():
        for ref, keys in needs_of(application, owner, template["spec"]):
            found.setdefault(ref, set()).update(keys)
    return found


def refuse_deleted_hooks(application: Application, hooks: Sequence[Manifest]) -> None:
    """Raises UsageError if a workload needs an object that helm deletes. No stand-in may hide that."""
    deleted, errors = {Ref.of(hook.object): hook for hook in hooks}, []
    for owner, template in application.templates():
        for ref in dict(needs_of(application, owner, template["spec"])):
            if owner in application.workloads and ref in deleted and ref not in application.manifests:
                text = f"{application.title_of(owner)} needs the {ref.kind} {ref.name}, which helm deletes "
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


def needs_of(application: Application, owner: Ref, pod: Object) -> Iterator[tuple[Ref, list[str]]]:
    """Yields the objects without which a pod could not start, each with the keys that it reads."""
    for kind, name, reference in (found for source in _sources(pod) for found in references(source)):
        if not reference.get("optional"):
            yield Ref(kind, owner.namespace, name), keys_read(reference)
    for name in Workload(owner, application.manifests[owner].object["spec"], pod, {}, 0).claim_names:
        yield Ref(CLAIM, owner.namespace, name), []
    if account := pod.get("serviceAccountName") or pod.get("serviceAccount"):
        yield Ref("ServiceAccount", owner.namespace, account), []
    if priority := pod.get("priorityClassName"):
        yield Ref("PriorityClass", "", priority), []


def _sources(pod: Object) -> Iterator[Object]:
    """Yields everything in a pod's spec that can name a ConfigMap or a Secret."""
    yield from pod.get("volumes") or ()
    for container in (*pod["containers"], *(pod.get("initContainers") or ())):
        yield from container.get("envFrom") or ()
        yield from (entry["valueFrom"] for entry in container.get("env") or () if entry.get("valueFrom"))
