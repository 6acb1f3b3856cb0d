"""Which manager owns which fields of an object (metadata.managedFields), and server-side apply.

Objects written or applied over HTTPS have owners. A write over the bus updates the owners of such an object, and adds
none to any other. Where an object is written in several versions, the fields of each entry are those of its version.
"""

import re
from dataclasses import replace
from functools import lru_cache
from typing import Any

import orjson

from cluster.api.apps.strategy import TEMPLATE_GENERATION
from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import Object, annotations_of, name_of, namespace_of, timestamp
from cluster.api.patching import managed_fields
from cluster.api.patching.managed_fields import Manager
from cluster.api.schemas import conversion
from cluster.api.schemas.custom_model import CustomResourceSchema
from cluster.api.schemas.defaults import default
from cluster.api.schemas.schema import REGISTRY, Struct
from cluster.api.validation.field_errors import MAX_REPORTED, ROOT, UNKNOWN_FIELD, Errors, ShapeErrors
from cluster.api.wire.empty_values import without_empty
from cluster.apiserver import errors as apiserver_errors
from cluster.apiserver.call import Call
from cluster.apiserver.registry import strategy, subresources
from cluster.apiserver.registry.strategy import NO_CHANGE, PreparedWrite
from cluster.base.errors import StatusError

_FREE_TEXTS = frozenset(("image", "command", "args", "value"))
_MOST_CACHED_BYTES = 16_000
_DERIVED = {
    "Service": ("clusterIPs", "ipFamilies", "ipFamilyPolicy"),
    "PersistentVolumeClaim": ("dataSource", "dataSourceRef"),
}
"""These fields of spec are defaults here, but Kubernetes fills them in after it has recorded the owners."""
_OWNER = ("manager", "operation", "subresource", "apiVersion")


def own_created_object(obj: Object, manager: Manager) -> Object:
    """A new object, whose creator owns all of its fields."""
    if not conversion.has_conversion(obj["kind"], manager.version):
        return managed_fields.track_create(obj, manager)
    shown = managed_fields.track_create(conversion.convert_to(obj, manager.version), manager)
    return managed_fields.with_entries(obj, _managed_fields(shown))


def update_owners(old: Object, new: Object, manager: Manager) -> Object:
    """Returns `new` with its owners. As in Kubernetes, an update does not fail because the version of another manager
    cannot be reached: the owners then stay as they were."""
    try:
        return managed_fields.track_update(old, new, _with_versions(manager, new))
    except StatusError:
        return managed_fields.with_entries(new, _managed_fields(old))


def merge_applied_configuration(live: Object, config: Object, manager: Manager, *, force: bool) -> Object:
    """`live` after `manager` has applied `config`, which is in the manager's version. Conflict, as
    `managed_fields.server_side_apply`."""
    shown = conversion.convert_to(live, manager.version)
    after = managed_fields.server_side_apply(shown, config, _with_versions(manager, live), force=force)
    return live if after is shown else conversion.convert_from(live["kind"], after, manager.version)


def _with_versions(manager: Manager, obj: Object) -> Manager:
    built_in = conversion.BUILT_IN_VERSIONS.get(obj["kind"])
    return replace(manager, versions=built_in) if built_in and manager.versions is None else manager


def _managed_fields(obj: Object) -> list[Any]:
    return list(obj["metadata"].get("managedFields") or ())


def manager_of_call(kind: Kind, call: Call, now: float, subresource: str = "") -> Manager:
    """The fieldManager that a request names, or the component that sent it over the bus; "" for neither."""
    name = call.args.text("fieldManager")
    if not name and call.request is not None:
        name = _component_of(call.request.src)
    time = "" if subresource == "scale" else timestamp(now)  # Kubernetes records no time for a Scale
    return Manager(name, kind.api_version, time, subresource, _struct(kind))


@lru_cache(maxsize=16_384)
def _component_of(host: str) -> str:
    return re.sub(r"-m?\d+$", "", host)


def _struct(kind: Kind) -> Struct:
    if kind.model is not None:
        return kind.model.struct
    return REGISTRY.struct(kind.kind if kind.form is None else kind.form.struct)


def add_owner(obj: Object, call: Call, manager: Manager) -> Object:
    """Returns a new object with its owner, if the request names one."""
    if not call.args.text("fieldManager"):
        return obj
    return own_created_object(obj, manager)


def with_creator(kind: Kind, obj: Object, given: Object, call: Call, manager: Manager) -> Object:
    """Returns a new object whose creator owns what it sent, which is `given`."""
    if kind.custom or call.size > _MOST_CACHED_BYTES:
        return managed_fields.with_entries(obj, _managed_fields(add_owner(_as_sent(kind, given), call, manager)))
    if kind.key == "Pod":
        given = _without_free_texts(given)
    elif kind.key == "ConfigMap" and type(given.get("data")) is dict:
        given = {**given, "data": dict.fromkeys(given["data"], "any")}
    nameless = orjson.dumps({**given, "metadata": {**given["metadata"], "name": "any"}})
    rows = _entries_of_creator(manager.version, nameless)
    return managed_fields.with_entries(obj, [{**row, "manager": manager.name, "time": manager.time} for row in rows])


def _without_free_texts(pod: Object) -> Object:
    """Returns a pod that has the same fields, with one word for the texts in which pods mostly differ."""

    def plain(value: Any) -> Any:
        if type(value) is not dict:
            return value
        found = {name: "any" if name in _FREE_TEXTS and item else item for name, item in value.items()}
        return {**found, "env": list(map(plain, found["env"]))} if type(found.get("env")) is list else found

    spec, metadata = pod.get("spec"), dict(pod["metadata"])
    for name in ("labels", "annotations"):
        if type(metadata.get(name)) is dict:
            metadata[name] = dict.fromkeys(metadata[name], "any")
    if type(spec) is dict and type(spec.get("containers")) is list:
        spec = {**spec, "containers": list(map(plain, spec["containers"]))}
    return {**pod, "metadata": metadata, "spec": spec}


@lru_cache(maxsize=256)
def _entries_of_creator(version: str, text: bytes) -> list[Object]:
    """The cache serves controllers and load tests, which create many objects that differ only in their names."""
    given = orjson.loads(text)
    kind = conversion.served_version_of(KINDS[given["kind"]], {"apiVersion": version})
    return _managed_fields(own_created_object(_as_sent(kind, given), Manager("any", version, "any", "", _struct(kind))))


def with_given_owners(obj: Object, given: Object) -> Object:
    """Returns a new object with the owners that its request has named, unless those are malformed."""
    try:
        entries = managed_fields.parse_entries(_managed_fields(given))
    except ValueError:
        return obj
    return managed_fields.with_entries(obj, managed_fields.serialize_entries(entries))


def _as_sent(kind: Kind, given: Object) -> Object:
    """Returns what the creator of an object owns: the fields that it sent, and their defaults. What admission and the
    server add has no owner."""
    if kind.model is None:
        sent = default(given)
    else:
        sent = kind.model.apply_defaults(kind.model.prune(given))
        known = {name: value for name, value in given["metadata"].items() if REGISTRY.struct("ObjectMeta").field(name)}
        sent["metadata"] = without_empty(known, "meta.ObjectMeta")
    if kind.key == "DaemonSet":  # Kubernetes adds this annotation when it decodes the object
        sent["metadata"]["annotations"] = {TEMPLATE_GENERATION: "", **annotations_of(sent)}
    if kind.key == "CertificateSigningRequest":
        sent.pop("spec", None)  # it never changes, and has no owner
    if kind.status:
        sent.pop("status", None)
    for name in _DERIVED.get(kind.key, ()):
        if (given.get("spec") or {}).get(name) in (None, "", []):
            sent.get("spec", {}).pop(name, None)
        elif name == "dataSource":  # it is owned even if it is of a kind that is then dropped
            sent["spec"].setdefault(name, given["spec"][name])
    return sent


def carry_owners(old: Object, outcome: PreparedWrite, manager: Manager) -> PreparedWrite:
    """An update's outcome with the fields' owners; NO_CHANGE if it only left out the owners."""
    if outcome.obj is None or not (
        old["metadata"].get("managedFields") or outcome.obj["metadata"].get("managedFields")
    ):
        return outcome
    new = update_owners(old, outcome.obj, manager)
    if not outcome.remove and strategy.equal_as_stored(old, new):
        return NO_CHANGE
    return PreparedWrite(new, outcome.remove, outcome.claims, outcome.releases)


# ── apply ────────────────────────────────────────────────────────────────────────────────────────────────────


def check_apply_configuration(kind: Kind, config: Object, subresource: str = "") -> Object:
    """The part of `config` that is applied: only the status, or all but a status that has a subresource. BadRequest for
    managedFields, unknown fields, or fields of another type."""
    if config["metadata"].get("managedFields"):
        raise apiserver_errors.bad_request("metadata.managedFields must be nil")
    errors = ShapeErrors("FieldValueDuplicate")
    if kind.model is None:
        _struct(kind).check(config, ROOT, errors)
    else:
        _check_custom(kind.model, config, errors)
    wrong = []
    for error in errors.found:
        if error.reason == UNKNOWN_FIELD:
            wrong.append(f".{error.path}: field not declared in schema")
        elif error.reason in ("FieldValueTypeInvalid", "FieldValueDuplicate"):
            wrong.append(f".{error.path}: {error.message}")
    if wrong:
        place = f"{namespace_of(config)}/{name_of(config)}" if kind.namespaced else f"/{name_of(config)}"
        if len(wrong) > MAX_REPORTED:
            wrong[MAX_REPORTED:] = ["and others"]
        text = wrong[0] if len(wrong) == 1 else "errors:\n" + "\n".join(f"  {line}" for line in wrong)
        raise apiserver_errors.bad_request(
            f"failed to create typed patch object ({place}; {kind.api_version}, Kind={kind.kind}): {text}"
        )
    if subresource:
        names = ("name", "namespace", "uid", "resourceVersion", *subresources.metadata_through_status(kind))
        meta = {name: value for name, value in config["metadata"].items() if name in names}
        return {name: config[name] for name in ("apiVersion", "kind", "status") if name in config} | {"metadata": meta}
    return {name: value for name, value in config.items() if name != "status"} if kind.status else config


def _check_custom(model: CustomResourceSchema, config: Object, errors: Errors) -> None:
    for path in model.unknown_fields(config):
        errors.add((ROOT, path), UNKNOWN_FIELD, "unknown field")
    model.validate(_without_null_fields(model.prune(config)), errors)


def _without_null_fields(value: Any) -> Any:
    """An applied null fits every type. Go's clients send one for each empty list that lacks `omitempty`."""
    if isinstance(value, dict):
        return {name: _without_null_fields(item) for name, item in value.items() if item is not None}
    return [_without_null_fields(item) for item in value] if isinstance(value, list) else value


def apply_configuration(kind: Kind, old: Object, config: Object, manager: Manager, *, force: bool) -> PreparedWrite:
    """Apply `config` to `old`. Conflict, as `merge_applied_configuration`."""
    meta = config["metadata"]
    strategy.require_same_uid(kind, config, old)
    strategy.refuse_deletion_marks(kind, config, old)
    strategy.check_preconditions(kind, old, "", meta.get("resourceVersion") or "")
    new = merge_applied_configuration(old, config, manager, force=force)
    if new is old:
        return NO_CHANGE
    new = strategy.as_sent_over_https(kind, new, old)
    if manager.subresource == "status":
        changed = subresources.set_status_and_metadata(kind, old, new).obj or old
        outcome = strategy.finish_update(old, managed_fields.with_entries(changed, _managed_fields(new)))
    else:
        outcome = strategy.prepare_update(kind, old, new)
    # `hostNetwork: false` is never stored, so each apply adds it again. That alone must not renew the manager's time.
    if outcome.obj is not None and strategy.equal_as_stored(_without_times(old), _without_times(outcome.obj)):
        return NO_CHANGE
    return outcome


def _without_times(obj: Object) -> Object:
    rows = [{**row, "time": ""} for row in _managed_fields(obj)]
    return managed_fields.with_entries(obj, sorted(rows, key=lambda row: [str(row.get(name)) for name in _OWNER]))


def apply_scale(kind: Kind, old: Object, scale: Object, manager: Manager, force: bool) -> PreparedWrite:
    """Applies a Scale as a configuration of the object that has only its replicas."""
    subresources.set_scale(kind, old, scale)  # which refuses a wrong Scale
    config: Object = {"apiVersion": kind.api_version, "kind": kind.kind, "metadata": {}}
    if "replicas" in (scale.get("spec") or {}):
        config = subresources.with_replicas(kind, config, scale["spec"]["replicas"])
    return apply_configuration(kind, old, config, manager, force=force)
