"""Validation of PersistentVolumes and PersistentVolumeClaims (Kubernetes: pkg/apis/core/validation)."""

from collections.abc import Mapping
from posixpath import normpath
from typing import Any

from cluster.api import quantity
from cluster.api.core.container_rules import is_native
from cluster.api.core.volume_rules import (
    ISCSI_LIMIT,
    PERSISTENT_SOURCES,
    one_of,
    too_long_for_iscsi,
)
from cluster.api.meta import Object, name_of
from cluster.api.schemas.scalars import Check
from cluster.api.validation import formats
from cluster.api.validation.field_errors import ROOT, Errors, MapKey, Path, at
from cluster.api.validation.field_validation import check_immutable

_SPEC = at(ROOT, "spec")
_ONCE = "ReadWriteOncePod"
_CLASS_ANNOTATION = "volume.beta.kubernetes.io/storage-class"
_RESIZE_STATES = (
    *("ControllerResizeInProgress", "ControllerResizeInfeasible"),
    *("NodeResizePending", "NodeResizeInProgress", "NodeResizeInfeasible"),
)


def sources(spec: Object) -> dict[str, Any]:
    """Returns the volume sources in a PersistentVolume's spec: exactly one if it is valid."""
    return {name: spec[name] for name in PERSISTENT_SOURCES if spec.get(name) is not None}


def volume(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    volume_spec(spec, _SPEC, errors)
    if "iscsi" in spec and too_long_for_iscsi(name_of(obj), spec["iscsi"]):
        errors.invalid(at(_SPEC, "iscsi", "targetportal"), spec["iscsi"]["targetPortal"], ISCSI_LIMIT)


def volume_spec(spec: Object, path: Path, errors: Errors) -> None:
    _modes(spec, path, "", errors)
    capacity, place = spec.get("capacity") or {}, at(path, "capacity")
    errors.discard(place)
    if not capacity:
        errors.required(place)
    if set(capacity) != {"storage"}:
        errors.unsupported(place, capacity, ["storage"])
    _positive(capacity, place, errors)
    found = list(sources(spec))  # Kubernetes does not count a flexVolume behind another source
    one_of(spec, [*found[:1], *(name for name in found[1:] if name != "flexVolume")], path, "volume type", errors)
    is_root = "hostPath" in spec and not normpath(spec["hostPath"]["path"]).strip("/")
    if is_root and spec.get("persistentVolumeReclaimPolicy") == "Recycle":
        errors.forbidden(at(path, "persistentVolumeReclaimPolicy"), "may not be 'recycle' for a hostPath mount of '/'")
    if found[:1] == ["local"] and "nodeAffinity" not in spec:
        errors.required(at(path, "nodeAffinity"), "Local volume requires node affinity")
    if spec.get("volumeAttributesClassName") == "":
        errors.required(at(path, "volumeAttributesClassName"), "an empty string is disallowed")
    if "volumeAttributesClassName" in spec and "csi" not in spec:
        errors.required(at(path, "csi"), "has to be specified when using volumeAttributesClassName")


def _modes(spec: Object, path: Path, detail: str, errors: Errors) -> None:
    modes, place = spec.get("accessModes") or [], at(path, "accessModes")
    if not modes:
        errors.required(place, detail)
    if _ONCE in modes and not {"ReadWriteOnce", "ReadWriteMany", "ReadOnlyMany"}.isdisjoint(modes):
        errors.forbidden(place, f"may not use {_ONCE} with other access modes")


def _positive(amounts: Object, path: Path, errors: Errors) -> None:
    for name, amount in amounts.items():
        if quantity.parse(amount) <= 0:
            errors.invalid((path, MapKey(name)), amount, "must be greater than zero")


def volume_update(new: Object, old: Object, errors: Errors) -> None:
    spec, was = new["spec"], old["spec"]
    now, before = sources(spec), sources(was)
    if "csi" in now and "csi" in before and "controllerExpandSecretRef" not in before["csi"]:
        now["csi"] = {name: value for name, value in now["csi"].items() if name != "controllerExpandSecretRef"}
    if now != before:
        path = at(_SPEC, "persistentvolumesource")
        errors.forbidden(path, "spec.persistentvolumesource is immutable after creation")
    check_immutable(spec.get("volumeMode"), was.get("volumeMode"), at(ROOT, "volumeMode"), errors)
    if was.get("nodeAffinity") is not None:
        check_immutable(spec.get("nodeAffinity"), was["nodeAffinity"], at(ROOT, "nodeAffinity"), errors)
    if "volumeAttributesClassName" in was and "volumeAttributesClassName" not in spec:
        errors.forbidden(at(_SPEC, "volumeAttributesClassName"), "update from non-nil value to nil is forbidden")


def claim(obj: Object, errors: Errors) -> None:
    claim_spec(obj.get("spec") or {}, _SPEC, errors)


def claim_spec(spec: Object, path: Path, errors: Errors) -> None:
    """Checks the spec of a PersistentVolumeClaim, or of a template for one."""
    _modes(spec, path, "at least 1 access mode is required", errors)
    requests, place = (spec.get("resources") or {}).get("requests") or {}, at(path, "resources")
    if "storage" not in requests:
        errors.required((place, MapKey("storage")))
    else:
        _positive({"storage": requests["storage"]}, place, errors)
    for name in ("dataSource", "dataSourceRef"):
        if name in spec and not spec[name].get("apiGroup") and spec[name]["kind"] != "PersistentVolumeClaim":
            text = "must be 'PersistentVolumeClaim' when referencing the default apiGroup"
            errors.invalid(at(path, name), spec[name]["kind"], text)
    if "dataSource" in spec and "dataSourceRef" in spec:
        reference = dict(spec["dataSourceRef"])
        if reference.pop("namespace", ""):
            errors.invalid(path, "dataSource", "may not be specified when dataSourceRef.namespace is specified")
        elif reference != spec["dataSource"]:
            errors.invalid(path, "dataSource", "must match dataSourceRef")


def claim_update(new: Object, old: Object, errors: Errors) -> None:
    """Checks that an update sets only the volume, a missing class and, once the claim is bound, the size and the class
    of attributes."""
    spec, was = new.get("spec") or {}, old.get("spec") or {}
    is_bound = (old.get("status") or {}).get("phase") == "Bound"
    free = [] if was.get("volumeName") else ["volumeName"]
    if _may_get_class(new, old, errors):
        free.append("storageClassName")
    if is_bound:
        free.append("volumeAttributesClassName")
    if _fixed_part(spec, free, is_bound) != _fixed_part(
        was, free, is_bound and "requests" in spec.get("resources", ())
    ):
        text = "resources.requests and volumeAttributesClassName for bound claims"
        errors.forbidden(_SPEC, f"spec is immutable after creation except {text}")
    has = quantity.parse(((old.get("status") or {}).get("capacity") or {}).get("storage", "0"))
    if _requested(spec) < _requested(was) and _requested(spec) <= has:
        errors.forbidden(at(_SPEC, "resources", "requests", "storage"), "field can not be less than status.capacity")
    check_immutable(spec.get("volumeMode"), was.get("volumeMode"), at(ROOT, "volumeMode"), errors)
    attributes = (old.get("status") or {}).get("currentVolumeAttributesClassName")
    if attributes and was.get("volumeAttributesClassName") and not spec.get("volumeAttributesClassName"):
        errors.forbidden(at(_SPEC, "volumeAttributesClassName"), "may not be removed once the class is in use")


def _may_get_class(new: Object, old: Object, errors: Errors) -> bool:
    """Returns whether storageClassName may be set now, and reports a change of the annotation that preceded it."""
    now, before = ((obj["metadata"].get("annotations") or {}).get(_CLASS_ANNOTATION) for obj in (new, old))
    wanted = new["spec"].get("storageClassName")
    is_first = "storageClassName" not in old["spec"] and wanted is not None and before in (None, wanted)
    if not (is_first and before is not None and now is None):
        check_immutable(now, before, at(ROOT, "metadata", "annotations", _CLASS_ANNOTATION), errors)
    return is_first


def _fixed_part(spec: Object, free: list[str], can_grow: bool) -> Object:
    resources = spec.get("resources") or {}
    requests = {k: v for k, v in (resources.get("requests") or {}).items() if k != "storage" or not can_grow}
    return {**{k: v for k, v in spec.items() if k not in free}, "resources": {**resources, "requests": requests}}


def _requested(spec: Object) -> Any:
    return quantity.parse(((spec.get("resources") or {}).get("requests") or {}).get("storage", "0"))


def _claim_status(status: Object, path: Path, errors: Errors) -> None:
    for field in ("allocatedResources", "allocatedResourceStatuses"):
        for name, value in (status.get(field) or {}).items():
            if wrong := formats.qualified_name(name):
                errors.invalid((path, field), name, wrong)
            elif is_native(name) and name != "storage":
                errors.unsupported((path, field), name, ["storage"])
            elif field == "allocatedResourceStatuses" and value not in _RESIZE_STATES:
                errors.unsupported((path, field), value, _RESIZE_STATES)


RULES: Mapping[str, Check] = {"PersistentVolumeClaimSpec": claim_spec, "PersistentVolumeClaimStatus": _claim_status}
