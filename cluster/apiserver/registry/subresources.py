"""The writes of the subresources status, binding, scale, finalize, resize and ephemeralcontainers."""

from dataclasses import replace

from cluster.api import meta as m
from cluster.api.core.pod_status_rules import status_update
from cluster.api.kinds import Kind
from cluster.api.meta import Object
from cluster.api.schemas.schema import REGISTRY
from cluster.api.selectors import from_workload_selector
from cluster.api.validation.field_errors import ROOT, UNDECODABLE, Errors, FieldError, at
from cluster.api.wire.empty_values import without_empty
from cluster.apiserver import errors
from cluster.apiserver.apiextensions import strategy
from cluster.apiserver.registry.strategy import (
    PreparedWrite,
    changes_generation,
    check_preconditions,
    default_and_validate,
    finish_update,
    prepare_update,
)
from cluster.base.errors import StatusError

TOPOLOGY_LABELS = ("topology.kubernetes.io/zone", "topology.kubernetes.io/region")


_CLIENTS_METADATA = ("labels", "annotations", "finalizers", "ownerReferences")
_METADATA_THROUGH_STATUS = {
    "Deployment": ("annotations", "finalizers", "ownerReferences"),
    "Pod": ("labels", "annotations", "finalizers"),
    **dict.fromkeys(
        """APIService CustomResourceDefinition FlowSchema PodCertificateRequest PriorityLevelConfiguration ResourceClaim
        ServiceCIDR StorageVersionMigration ValidatingAdmissionPolicy VolumeAttachment""".split(),
        (),
    ),
}


def metadata_through_status(kind: Kind) -> tuple[str, ...]:
    """Returns the fields of metadata that a write to the kind's status changes too (Kubernetes: GetResetFields)."""
    return () if kind.custom else _METADATA_THROUGH_STATUS.get(kind.key, _CLIENTS_METADATA)


def set_status_and_metadata(kind: Kind, old: Object, given: Object) -> PreparedWrite:
    """Replaces status, and those labels, annotations, finalizers and owners that Kubernetes takes with a status."""
    names, had, wanted = metadata_through_status(kind), old["metadata"], given["metadata"]
    if not kind.status or all((wanted.get(name) or None) == (had.get(name) or None) for name in names):
        return set_status(kind, old, given)
    check_preconditions(kind, old, m.uid_of(given), wanted.get("resourceVersion") or "")
    given = _with_kept_fields(given, old) if kind.key == "Pod" else given
    new = {**old, "metadata": had | {name: wanted.get(name) for name in names}, "status": given.get("status")}
    return finish_update(old, default_and_validate(kind, new, old, subresource="status"))


def set_status(kind: Kind, old: Object, given: Object) -> PreparedWrite:
    """Replace status, and nothing else."""
    if not kind.status:
        raise StatusError("MethodNotAllowed", f"{kind.group_resource} have no status subresource")
    check_preconditions(kind, old, m.uid_of(given), given["metadata"].get("resourceVersion") or "")
    new = {**old}
    if kind.key == "Pod":
        given = _with_kept_fields(given, old)
    if given.get("status") is None:
        new.pop("status", None)
    else:
        new["status"] = given["status"]
        if (
            kind.key == "Pod"
            and type(given["status"]) is dict
            and (status := _valid_pod_status(given["status"], old)) is not None
        ):
            return finish_update(old, {**old, "status": status})
    return finish_update(old, default_and_validate(kind, new, old, subresource="status"))


def _with_kept_fields(given: Object, old: Object) -> Object:
    """Returns a pod whose status keeps the stored class and observed generations where it names none."""
    status, was = given.get("status") or {}, old.get("status") or {}
    if type(status) is not dict:
        return given
    kept = {name: was[name] for name in ("qosClass", "observedGeneration") if name in was and _is_unset(status, name)}
    seen = {
        each["type"]: each["observedGeneration"] for each in was.get("conditions", ()) if "observedGeneration" in each
    }
    if seen and type(status.get("conditions")) is list:
        kept["conditions"] = [
            {**each, "observedGeneration": seen[str(each.get("type"))]}
            if type(each) is dict and str(each.get("type")) in seen and _is_unset(each, "observedGeneration")
            else each
            for each in status["conditions"]
        ]
    return {**given, "status": {**status, **kept}} if kept else given


def _is_unset(value: Object, name: str) -> bool:
    return value.get(name) is None or value[name] == ("" if name == "qosClass" else 0)


def _valid_pod_status(given: Object, old: Object) -> Object | None:
    """Returns a pod's new status with its defaults, or None if it has an error. This most frequent write is checked
    without the rest of the pod."""
    struct, errors = REGISTRY.struct("PodStatus"), Errors()
    assert struct.fill is not None  # structs always have one
    status: Object = struct.fill(without_empty(given, "core.PodStatus"))
    struct.check(status, ROOT, errors)
    if not errors.found:
        status_update(status, old.get("status") or {}, old["spec"], errors)
    return None if errors.found else status


def reapply_after_admission(kind: Kind, old: Object, new: Object, subresource: str) -> PreparedWrite | None:
    """Prepare the write again with the changes of admission; None for subresources in which admission may not change
    anything."""
    if subresource == "":
        return prepare_update(kind, old, new)
    if subresource == "resize":
        return resize(kind, old, new)
    return set_status_and_metadata(kind, old, new) if subresource == "status" else None


def gates_are_closed(spec: Object) -> bool:
    """Whether a pod still has scheduling gates: it may not have a node yet."""
    return bool(spec.get("schedulingGates"))


def bind(kind: Kind, old: Object, node: str, uid: str, now: float) -> PreparedWrite:
    """Give a pod its node, once (Kubernetes: assignPod)."""
    name = m.name_of(old)
    if not node:
        error = FieldError("target.name", "FieldValueRequired", "Required value")
        raise errors.invalid(kind, name, [error])
    check_preconditions(kind, old, uid, "")
    if m.deleting(old):
        raise errors.conflict(kind, name, f"pod {name} is being deleted, cannot be assigned to a host")
    spec = old.get("spec") or {}
    if spec.get("nodeName"):
        why = f'pod {name} is already assigned to node "{spec["nodeName"]}"'
        raise errors.conflict(kind, name, why)
    if gates_are_closed(spec):
        raise errors.conflict(kind, name, f"pod {name} has non-empty .spec.schedulingGates")
    status = {k: v for k, v in (old.get("status") or {}).items() if k != "nominatedNodeName"}
    conditions = m.set_condition(status.get("conditions") or (), "PodScheduled", "True", "", "", m.timestamp(now))
    for condition in conditions:
        if condition.get("type") == "PodScheduled":
            condition.pop("observedGeneration", None)  # it belonged to the attempt that failed
    new = {**old, "spec": {**spec, "nodeName": node}, "status": {**status, "conditions": conditions}}
    return PreparedWrite(new)


def with_metadata(bound: PreparedWrite, name: str, more: Object) -> PreparedWrite:
    """Returns the write with further labels or annotations, as `name` says."""
    if not more or bound.obj is None:
        return bound
    meta = bound.obj["metadata"]
    return replace(bound, obj={**bound.obj, "metadata": {**meta, name: {**(meta.get(name) or {}), **more}}})


def with_topology_labels(bound: PreparedWrite, node: Object) -> PreparedWrite:
    """A pod gets the zone and region of its node (Kubernetes: PodTopologyLabels)."""
    labels = {key: value for key, value in m.labels_of(node).items() if key in TOPOLOGY_LABELS}
    return with_metadata(bound, "labels", labels)


def binding_metadata(kind: Kind, given: Object) -> Object:
    """Returns the labels and annotations of a Binding, which its pod gets. Raises Invalid if a pod cannot have them."""
    found, wrong = {name: given[name] for name in ("labels", "annotations") if given.get(name)}, Errors()
    REGISTRY.struct("ObjectMeta").check(found, at(ROOT, "metadata"), wrong)
    if wrong.found:
        raise errors.invalid(kind, str(given.get("name", "")), wrong.found)
    return found


def resize(kind: Kind, old: Object, given: Object) -> PreparedWrite:
    """Take over the resources of a pod and its containers, and nothing else."""
    check_preconditions(kind, old, m.uid_of(given), given["metadata"].get("resourceVersion") or "")
    wanted, wrong = m.dict_or_empty(given.get("spec")), Errors()
    spec = {**old["spec"], "resources": wanted.get("resources")}
    for which in ("containers", "initContainers"):
        ours, theirs = spec.get(which) or [], [m.dict_or_empty(each) for each in m.list_or_empty(wanted.get(which))]
        renamed = [
            i for i, (own, other) in enumerate(zip(ours, theirs, strict=False)) if own["name"] != other.get("name")
        ]
        if len(ours) != len(theirs):
            wrong.forbidden(at(ROOT, "spec", which), "containers may not be added or removed on resize")
        elif renamed:
            for index in renamed:
                why = "containers may not be renamed or reordered on resize"
                wrong.forbidden(at(ROOT, "spec", which, index, "name"), why)
        elif ours:
            spec[which] = [
                {**own, "resources": other.get("resources"), "resizePolicy": other.get("resizePolicy")}
                for own, other in zip(ours, theirs, strict=True)
            ]
    if wrong.found:
        raise errors.invalid(kind, m.name_of(old), wrong.found)
    new = default_and_validate(kind, {**old, "spec": spec}, old, subresource="resize")
    if changes_generation(kind, old, new):
        new["metadata"]["generation"] = m.generation_of(old) + 1
    return finish_update(old, new)


def finalize(kind: Kind, old: Object, given: Object) -> PreparedWrite:
    """Replace a Namespace's spec.finalizers; the last one gone removes a namespace whose deletion has begun."""
    if kind.kind != "Namespace":
        raise StatusError("MethodNotAllowed", f"{kind.group_resource} have no finalize subresource")
    check_preconditions(kind, old, m.uid_of(given), given["metadata"].get("resourceVersion") or "")
    spec = given.get("spec") or {}
    wanted = spec.get("finalizers") if type(spec) is dict else None
    if wanted is not None and (type(wanted) is not list or not all(type(w) is str for w in wanted)):
        raise errors.bad_request("spec.finalizers is a list of strings")
    new = {**old, "spec": {**(old.get("spec") or {}), "finalizers": list(wanted or ())}}
    return finish_update(old, new)


def scale_of(kind: Kind, obj: Object) -> Object:
    """The autoscaling/v1 Scale of an object."""
    if not kind.scale:
        raise StatusError("MethodNotAllowed", f"{kind.group_resource} have no scale subresource")
    meta = obj["metadata"]
    names = ("name", "namespace", "uid", "resourceVersion", "creationTimestamp")
    head = {
        "apiVersion": "autoscaling/v1",
        "kind": "Scale",
        "metadata": {name: meta[name] for name in names if name in meta},
    }
    if kind.model is not None and (paths := kind.model.scale) is not None:
        status: Object = {"replicas": strategy.replicas_of(obj, paths.status)}
        if paths.selector:
            status["selector"] = strategy.selector_of(obj, paths.selector)
        return {**head, "spec": {"replicas": strategy.replicas_of(obj, paths.spec)}, "status": status}
    spec = obj.get("spec") or {}
    replicas = (obj.get("status") or {}).get("replicas", 0)
    status = {"replicas": replicas, "selector": str(from_workload_selector(spec.get("selector")))}
    return {**head, "spec": {"replicas": spec.get("replicas", 0)}, "status": status}


def set_scale(kind: Kind, old: Object, given: Object) -> PreparedWrite:
    """Replace spec.replicas by the Scale's."""
    if not kind.scale:
        raise StatusError("MethodNotAllowed", f"{kind.group_resource} have no scale subresource")
    spec = given.get("spec") or {}
    replicas = spec.get("replicas", 0) if type(spec) is dict else None  # Go omits a 0
    if type(replicas) is not int or replicas >= 2**31 or (replicas < 0 and not kind.custom):
        message = f"Invalid value: {replicas!r}: must be greater than or equal to 0, and fit in 32 bits"
        reason = "FieldValueInvalid" if type(replicas) is int and replicas < 0 else UNDECODABLE
        raise errors.invalid(kind, m.name_of(old), [FieldError("spec.replicas", reason, message)])
    meta = given["metadata"]
    check_preconditions(kind, old, m.uid_of(given), meta.get("resourceVersion") or "")
    return prepare_update(kind, old, with_replicas(kind, old, replicas))


def with_replicas(kind: Kind, obj: Object, replicas: int) -> Object:
    """Returns the object with that value in the field that the kind's Scale stands for."""
    path = kind.model.scale.spec if kind.model is not None and kind.model.scale is not None else "spec.replicas"
    return strategy.with_replicas(obj, path, replicas)


EPHEMERAL_CONTAINERS = "ephemeralcontainers"


def replace_ephemeral_containers(kind: Kind, old: Object, given: Object) -> PreparedWrite:
    """Take over spec.ephemeralContainers of `given`. Invalid if one that is there would change or go."""
    check_preconditions(kind, old, m.uid_of(given), given["metadata"].get("resourceVersion") or "")
    spec = old.get("spec") or {}
    new = {**old, "spec": {**spec, "ephemeralContainers": (given.get("spec") or {}).get("ephemeralContainers") or []}}
    full = default_and_validate(kind, new, old, subresource=EPHEMERAL_CONTAINERS)
    if changes_generation(kind, old, full):
        full["metadata"]["generation"] = m.generation_of(old) + 1
    return finish_update(old, full)
