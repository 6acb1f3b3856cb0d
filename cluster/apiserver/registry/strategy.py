"""Prepares objects for creation, update and deletion: the server's metadata, generation, finalizers and grace period.

Source: Kubernetes' registry/rest package (BeforeCreate, BeforeUpdate, BeforeDelete) and the kinds' strategies.
"""

from collections.abc import Callable, Collection
from dataclasses import dataclass
from random import Random

from cluster.api import meta as m
from cluster.api.apiextensions.defaults import store_version
from cluster.api.kinds import Kind
from cluster.api.meta import Object
from cluster.api.schemas.defaults import default
from cluster.api.schemas.schema import REGISTRY
from cluster.api.validation.field_errors import ROOT, UNDECODABLE, FieldError, ShapeErrors
from cluster.api.validation.validate import validate
from cluster.api.views import pod_phase, qos_class
from cluster.api.wire.empty_values import aligned
from cluster.api.wire.zero_values import without_zero_values
from cluster.apiserver import errors as apiserver_errors
from cluster.apiserver.apiextensions import strategy
from cluster.apiserver.registry import late_validation, service_update
from cluster.base.errors import StatusError, UsageError

CLEANUP = "customresourcecleanup.apiextensions.k8s.io"
FOREGROUND, ORPHAN = "foregroundDeletion", "orphan"
_FINALIZER = {"Foreground": FOREGROUND, "Orphan": ORPHAN, "Background": ""}
DEFAULT_GRACE = 30
MAX_GENERATED_PREFIX = 58
"""Letters of a generateName that are used: with the suffix, the name fits into a label."""
CONDITIONAL_UPDATES = frozenset(
    """Lease PodDisruptionBudget CustomResourceDefinition APIService RuntimeClass CSIDriver CSINode CSIStorageCapacity
    VolumeAttachment MutatingWebhookConfiguration ValidatingWebhookConfiguration ValidatingAdmissionPolicy
    ValidatingAdmissionPolicyBinding MutatingAdmissionPolicy MutatingAdmissionPolicyBinding ClusterTrustBundle
    PodCertificateRequest StorageVersionMigration""".split()
)
"""A PUT of these and of custom kinds needs a resourceVersion (Kubernetes: AllowUnconditionalUpdate)."""
CREATED_BY_UPDATE = frozenset(
    "Lease Endpoints Service LimitRange Event Role RoleBinding ClusterRole ClusterRoleBinding RuntimeClass".split()
)
"""A PUT of these creates a missing object (Kubernetes: AllowCreateOnUpdate)."""
_SEEN_IN_STATUS = ("containers", "initContainers", "resources", "schedulingGates")
"""Fields of a pod's spec that its first status depends on."""
_SERVERS_OWN = ("creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "generation", "uid")
_REPLACED = (*_SERVERS_OWN, "selfLink")
_NOT_STORED = ("resourceVersion", "selfLink")


@dataclass(frozen=True, slots=True)
class PreparedWrite:
    """`obj`: the new object, None for no change. `remove`: delete it; then `obj` is the response. `claims` and
    `releases`: allocation keys that must be free and become taken, or become free."""

    obj: Object | None
    remove: bool = False
    claims: tuple[str, ...] = ()
    releases: tuple[str, ...] = ()


NO_CHANGE = PreparedWrite(None)


class InvalidUpdate(StatusError):
    """The error of an update that mutating admission may still make valid. `obj` is the object to give to it."""

    def __init__(self, error: StatusError, obj: Object) -> None:
        super().__init__(error.reason, error.message, error.details)
        self.obj = obj
        self.with_owners: Callable[[], Object] = lambda: obj
        """Returns `obj` with its owners. Few refused updates are mutated, so these are computed only then."""


@dataclass(frozen=True, slots=True)
class DeleteOptions:
    uid: str = ""
    resource_version: str = ""
    grace: int | None = None
    propagation: str = ""


# ── create ───────────────────────────────────────────────────────────────────────────────────────────────────


def prepare_create(kind: Kind, given: Object, now: float, rng: Random) -> Object:
    """A new object with the server's metadata, before admission, defaults and validation."""
    if (refusal := strategy.terminating_error(kind)) is not None:
        raise refusal
    _require_decodable(kind, given, {})
    obj = {**given, "metadata": {k: v for k, v in given["metadata"].items() if k not in _SERVERS_OWN}}
    meta = obj["metadata"]
    if meta.get("resourceVersion"):
        raise apiserver_errors.bad_request("resourceVersion should not be set on objects to be created")
    for name in (*_NOT_STORED, "managedFields"):
        meta.pop(name, None)
    if kind.key == "LimitRange" and not meta.get("name") and not meta.get("generateName"):
        meta["name"] = m.new_uid(rng)
    if not meta.get("name"):  # if there is no prefix either, validation reports that with the other errors
        prefix = meta.get("generateName")
        meta["name"] = prefix[:MAX_GENERATED_PREFIX] + m.random_suffix(rng) if prefix else ""
    if kind.namespaced:
        meta["namespace"] = meta.get("namespace") or "default"
    elif meta.pop("namespace", ""):
        raise apiserver_errors.bad_request(f"{kind.kind} is in no namespace: metadata.namespace may not be set")
    meta["uid"] = m.new_uid(rng)
    meta["creationTimestamp"] = m.timestamp(now)
    if kind.generation:
        meta["generation"] = 1
    elif named := given["metadata"].get("generation"):  # as in Kubernetes, where only some kinds overwrite it
        meta["generation"] = named
    if kind.status and kind.kind != "Node":  # a Node is registered together with its status
        obj.pop("status", None)
    if kind.prepare is not None:
        kind.prepare(obj, m.timestamp(now))
    if kind.kind == "Pod":
        obj["status"] = _new_pod_status(obj)
    elif kind.kind == "Namespace":
        obj["status"] = {"phase": "Active"}
        spec = {} if obj.get("spec") is None else obj["spec"]
        own = spec.get("finalizers") or [] if type(spec) is dict else None
        if type(own) is list and "kubernetes" not in own:
            obj["spec"] = {**spec, "finalizers": [*own, "kubernetes"]}
    return obj


def _require_decodable(kind: Kind, given: Object, old: Object) -> None:
    """Raises Invalid for a value of the wrong type in the parts that the server replaces, as Go decodes those too."""
    sent, had = given["metadata"], old.get("metadata", {})
    if "status" not in given and sent.keys().isdisjoint(_REPLACED):
        return
    own = {name: sent[name] for name in _REPLACED if name in sent and sent[name] != had.get(name)}
    status = given.get("status") if kind.status and not kind.custom else None
    if own or status not in (None, {}, old.get("status")):
        errors, struct = ShapeErrors(), REGISTRY.struct("Pod" if kind.custom else kind.kind)
        struct.check({"metadata": own, "status": status}, ROOT, errors)
        if wrong := [error for error in errors.found if error.reason == UNDECODABLE]:
            raise apiserver_errors.invalid(kind, m.name_of(given), wrong)


def _new_pod_status(pod: Object) -> Object:
    """A gated pod says so from the start (Kubernetes: applySchedulingGatedCondition)."""
    status: Object = {"phase": "Pending", "qosClass": _qos_class(pod)}
    spec = pod.get("spec")
    if type(spec) is dict and spec.get("schedulingGates"):
        why = "Scheduling is blocked due to non-empty scheduling gates"
        at = pod["metadata"].get("creationTimestamp", "")
        status["conditions"] = m.set_condition((), "PodScheduled", "False", "SchedulingGated", why, at)
    return status


def _qos_class(pod: Object) -> str:
    try:
        # Requests of the pod as a whole are defaulted from those of its containers.
        return qos_class(default(pod) if "resources" in pod["spec"] else pod)
    except TypeError, ValueError, AttributeError, KeyError, StatusError, UsageError:
        return "BestEffort"  # malformed: refused by validation


def recompute_qos_class(kind: Kind, before: Object, after: Object) -> Object:
    """The object after admission, which may have changed a pod's containers or gates, and with them its first
    status."""
    if kind.kind != "Pod" or after is before:
        return after
    spec, had = after.get("spec"), before.get("spec")
    if type(spec) is dict and type(had) is dict and all(spec.get(f) is had.get(f) for f in _SEEN_IN_STATUS):
        return after
    return {**after, "status": _new_pod_status(after)}


def default_and_validate(kind: Kind, obj: Object, old: Object | None = None, *, subresource: str = "") -> Object:
    """The object with defaults; Invalid with all errors."""
    if kind.model is not None:
        return strategy.default_and_validate(kind, kind.model, obj, old)
    try:
        full = default(obj)
    except (TypeError, ValueError, AttributeError, KeyError) as error:
        # Defaulting expects the right types; validation reports the wrong one.
        wrong = validate(obj, old, subresource=subresource)
        if not wrong:
            raise apiserver_errors.bad_request(f"{type(error).__name__}: {error}") from None
        raise apiserver_errors.invalid(kind, m.name_of(obj), wrong) from None
    errors = validate(full, old, subresource=subresource)
    if errors and old is not None and (before := _renewed(old, full)) != old:
        errors = validate(full, before, subresource=subresource)
    if not subresource and (kind.form is not None or kind.key in late_validation.KINDS):
        errors = late_validation.with_errors(kind, full, old and _renewed(old, full), errors)
    if errors:
        raise apiserver_errors.invalid(kind, m.name_of(obj), errors)
    if old is not None and kind.complete_update is not None:
        kind.complete_update(full, old if full.get("spec") == old.get("spec") else _renewed(old, full))
    return full


def _renewed(old: Object, new: Object) -> Object:
    """Returns `old` in the form in which it is compared with `new`: with the defaults that came after it was stored,
    and written as `new` is wherever Go sees no difference."""
    result: Object = aligned(default(old), new)
    return result


# ── update ───────────────────────────────────────────────────────────────────────────────────────────────────


def prepare_update(kind: Kind, old: Object, given: Object) -> PreparedWrite:
    """Replace everything except status; NO_CHANGE if the object stays the same."""
    check_preconditions(kind, old, m.uid_of(given), given["metadata"].get("resourceVersion") or "")
    _require_decodable(kind, given, old)
    new = {**given, "metadata": _server_metadata(old, given["metadata"])}
    if kind.status:
        new.pop("status", None)
        if "status" in old:
            new["status"] = old["status"]
    if kind.kind == "Namespace" and isinstance(new.get("spec") or {}, dict):
        new["spec"] = {**(new.get("spec") or {}), "finalizers": (old.get("spec") or {}).get("finalizers", [])}
    if kind.kind == "Service":
        new = service_update.complete_update(new, old)
    elif kind.kind == "CertificateSigningRequest":  # what was requested, and by which user, stays
        new["spec"] = old["spec"]
    elif kind.kind == "CustomResourceDefinition":
        store_version(new)
    try:
        new = default_and_validate(kind, new, old)
    except StatusError as error:
        if error.reason != "Invalid" or any(each["reason"] == UNDECODABLE for each in error.details["causes"]):
            raise
        defaulted = default(new) if kind.model is None else kind.model.apply_defaults(kind.model.prune(new))
        raise InvalidUpdate(error, defaulted) from None
    if (kind.generation or kind.key == "CSIDriver") and changes_generation(kind, old, new):
        new["metadata"]["generation"] = m.generation_of(old) + 1
    return finish_update(old, new)


def finish_update(old: Object, new: Object) -> PreparedWrite:
    """Write `new` if it differs from `old`; delete it if its deletion has nothing left to wait for."""
    if equal_as_stored(old, new):
        return NO_CHANGE
    return PreparedWrite(new, remove=removable(new))


def removable(obj: Object) -> bool:
    """Whether it is being deleted and waits for neither finalizers nor a grace period."""
    if not m.deleting(obj) or m.finalizers_of(obj) or obj["metadata"].get("deletionGracePeriodSeconds"):
        return False
    return not (obj.get("kind") == "Namespace" and (obj.get("spec") or {}).get("finalizers"))


def check_preconditions(kind: Kind, old: Object, uid: str, resource_version: str) -> None:
    """Conflict if the object was replaced or changed since the client read it. "" checks nothing."""
    name = m.name_of(old)
    if uid and uid != m.uid_of(old):
        why = f"Precondition failed: UID in precondition: {uid}, UID in object meta: {m.uid_of(old)}"
        raise apiserver_errors.conflict(kind, name, why)
    if resource_version and resource_version != old["metadata"].get("resourceVersion"):
        raise apiserver_errors.conflict(kind, name)


def as_sent_over_https(kind: Kind, given: Object, old: Object) -> Object:
    """The object of a PUT, or the result of a patch, without the zero values that answers have."""
    refuse_deletion_marks(kind, given, old)
    if given["metadata"].get("managedFields") == []:  # like [{}] it removes all owners, but would be dropped as empty
        given = {**given, "metadata": {**given["metadata"], "managedFields": [{}]}}
    return given if kind.custom else without_zero_values(given, old)


def refuse_deletion_marks(kind: Kind, given: Object, old: Object) -> None:
    """Raises Invalid if an update sets what only a deletion may set. A stale update is left to its Conflict."""
    meta, had = given["metadata"], old["metadata"]
    names = ("deletionGracePeriodSeconds",) if m.deleting(old) else ("deletionTimestamp", "deletionGracePeriodSeconds")
    wrong = [name for name in names if meta.get(name) not in (None, "", had.get(name))]
    if wrong and meta.get("resourceVersion") in (None, "", had.get("resourceVersion")):
        why = "Invalid value: field is immutable; delete the object instead"
        errors = [FieldError(f"metadata.{name}", "FieldValueInvalid", why) for name in wrong]
        raise apiserver_errors.invalid(kind, m.name_of(old), errors)


def require_resource_version(kind: Kind, given: Object) -> None:
    if (kind.custom or kind.key in CONDITIONAL_UPDATES) and not given["metadata"].get("resourceVersion"):
        why = "Invalid value: 0: must be specified for an update"
        raise apiserver_errors.invalid(
            kind, m.name_of(given), [FieldError("metadata.resourceVersion", "FieldValueInvalid", why)]
        )


def require_same_uid(kind: Kind, patched: Object, old: Object) -> None:
    """Raises Invalid for a patch that names another uid. In a PUT, and on the bus, the uid is a precondition."""
    if (uid := patched["metadata"].get("uid")) and uid != m.uid_of(old):
        error = FieldError("metadata.uid", "FieldValueInvalid", f'Invalid value: "{uid}": field is immutable')
        raise apiserver_errors.invalid(kind, m.name_of(old), [error])


def equal_as_stored(one: Object, other: Object) -> bool:
    """Whether they are equal without the fields that are not stored."""
    if {k: v for k, v in one.items() if k != "metadata"} != {k: v for k, v in other.items() if k != "metadata"}:
        return False
    return stored_metadata(one) == stored_metadata(other)


def stored_metadata(obj: Object) -> Object:
    """metadata without the fields that are not stored (resourceVersion)."""
    meta = dict(obj["metadata"])
    for name in _NOT_STORED:
        meta.pop(name, None)
    return meta


def _server_metadata(old: Object, given: Object) -> Object:
    """The client's metadata, with the server's own fields as they were."""
    result = {k: v for k, v in given.items() if k not in _SERVERS_OWN and k not in _NOT_STORED}
    for name in (*_SERVERS_OWN, "name", "namespace", "generateName"):
        if name in old["metadata"]:
            result[name] = old["metadata"][name]
    return {k: v for k, v in result.items() if v not in (None, [], {}) or k == "deletionGracePeriodSeconds"}


def changes_generation(kind: Kind, old: Object, new: Object) -> bool:
    """Returns whether the update changes the desired state."""
    if kind.key == "PriorityClass":
        return False  # all that matters in it is immutable
    if kind.key == "Deployment" and m.annotations_of(new) != m.annotations_of(old):
        return True  # its controller copies them to the ReplicaSet
    if kind.key == "EndpointSlice" and m.labels_of(new) != m.labels_of(old):
        return True  # they name its Service
    wanted = _generation_fields(kind, new)
    if wanted == _generation_fields(kind, old):
        return False
    return kind.custom or wanted != _generation_fields(kind, _renewed(old, new))


def _generation_fields(kind: Kind, obj: Object) -> Object:
    """The fields whose changes increase generation."""
    left_out = ("metadata",) if kind.custom and not kind.status else ("metadata", "status")
    return {k: v for k, v in obj.items() if k not in left_out and k != "apiVersion"}


# ── delete ───────────────────────────────────────────────────────────────────────────────────────────────────


def prepare_delete(kind: Kind, old: Object, options: DeleteOptions, now: float) -> PreparedWrite:
    """Mark the object as being deleted, update its grace period, or delete it at once."""
    check_preconditions(kind, old, options.uid, options.resource_version)
    if options.propagation not in ("", *_FINALIZER):
        text = f'propagationPolicy "{options.propagation}": needs to be one of Foreground, Background, Orphan'
        raise apiserver_errors.bad_request(text)
    if kind.key == "CustomResourceDefinition" and not m.deleting(old):
        return PreparedWrite(_terminating_definition(old, m.timestamp(now)))
    meta = stored_metadata(old)
    # The garbage collector does not follow Events, and would never remove its finalizer.
    meta["finalizers"] = _finalizers(m.finalizers_of(old), "" if kind.key == "Event" else options.propagation)
    if not meta["finalizers"]:
        del meta["finalizers"]
    if m.deleting(old):
        if options.grace is not None:
            _shorten_grace(meta, 1 if options.grace < 0 else options.grace, now)
    else:
        grace = _grace(kind, old, options.grace)
        meta["deletionTimestamp"] = m.timestamp(now + grace)
        meta["deletionGracePeriodSeconds"] = grace
        if "generation" in meta:
            meta["generation"] += 1
    new = {**old, "metadata": meta}
    if kind.kind == "Namespace":
        new["status"] = {**(old.get("status") or {}), "phase": "Terminating"}
    if removable(new):
        return PreparedWrite(new, remove=True)
    return NO_CHANGE if equal_as_stored(old, new) else PreparedWrite(new)


def _terminating_definition(old: Object, now: str) -> Object:
    """Returns a CustomResourceDefinition whose deletion has begun. It stays until its objects have been deleted."""
    finalizers = list(dict.fromkeys([*m.finalizers_of(old), CLEANUP]))
    status, why = old.get("status") or {}, ("InstanceDeletionPending", "the objects of this kind are deleted first")
    conditions = m.set_condition(status.get("conditions") or (), "Terminating", "True", *why, now)
    meta = {**stored_metadata(old), "finalizers": finalizers, "deletionTimestamp": now}
    return {**old, "metadata": meta, "status": {**status, "conditions": conditions}}


def _shorten_grace(meta: Object, grace: int, now: float) -> None:
    """The shorter period counts from the first deletion too, but does not end in the past."""
    had = int(meta.get("deletionGracePeriodSeconds") or 0)
    if grace < had:
        end = m.parse_time(meta["deletionTimestamp"]) - had + grace
        meta["deletionGracePeriodSeconds"] = grace if end >= now else min(grace, 1)
        meta["deletionTimestamp"] = m.timestamp(max(end, now))


def _finalizers(old: Collection[str], propagation: str) -> list[str]:
    if not propagation:
        return list(old)
    rest = [finalizer for finalizer in old if finalizer not in (FOREGROUND, ORPHAN)]
    wanted = _FINALIZER[propagation]
    return [*rest, wanted] if wanted else rest


def _grace(kind: Kind, old: Object, requested: int | None) -> int:
    """Seconds; only for pods that are on a node and have not ended (Kubernetes: podStrategy)."""
    if kind.kind != "Pod":
        return 0
    spec = old.get("spec") or {}
    if not spec.get("nodeName") or pod_phase(old) in ("Succeeded", "Failed"):
        return 0
    grace = spec.get("terminationGracePeriodSeconds", DEFAULT_GRACE) if requested is None else requested
    return 1 if grace < 0 else int(grace)
