"""Validation of the core group's kinds other than pods and persistent volumes (Kubernetes: pkg/apis/core/validation).

The schema has checked types, required fields and single values before, so the rules rely on the shape of an object.
Unlike Kubernetes, loopback addresses are valid endpoints: every machine of this cluster lives in 127.0.0.0/8.
"""

import base64
import json
from collections.abc import Mapping
from typing import Any

from cluster.api.core.service_validation import port_names
from cluster.api.core.service_validation import service as service
from cluster.api.core.service_validation import service_update as service_update
from cluster.api.core.template_validation import pod_template as pod_template
from cluster.api.core.template_validation import replication_controller as replication_controller
from cluster.api.meta import Object, annotations_of, deleting, namespace_of
from cluster.api.quantity import parse
from cluster.api.schemas.scalars import Format, base64_size, utf8_size
from cluster.api.validation import addresses, formats
from cluster.api.validation.field_errors import ROOT, Errors, MapKey, Path, at
from cluster.api.validation.field_validation import check_immutable

Map = Mapping[str, Any]
_SPEC = at(ROOT, "spec")
DATA_LIMIT = 1024 * 1024
"""Bytes of all values of a ConfigMap or Secret (Kubernetes: MaxSecretSize)."""


# ── namespaces, nodes and events ─────────────────────────────────────────────


def namespace(obj: Object, errors: Errors) -> None:
    for name in _finalizers(obj):
        wrong = formats.qualified_name(name)
        if not wrong and "/" not in name and name not in ("kubernetes", "orphan", "foregroundDeletion"):
            wrong = "name is neither a standard finalizer name nor is it fully qualified"
        if wrong:
            errors.invalid(at(_SPEC, "finalizers"), name, wrong)


def namespace_update(new: Object, old: Object, errors: Errors) -> None:
    """spec.finalizers change through /finalize only: the apiserver keeps the old spec in every other write."""
    added = [f for f in (new.get("spec") or {}).get("finalizers") or () if f not in _finalizers(old)]
    if added and deleting(old):
        errors.forbidden(
            at(ROOT, "spec", "finalizers"), f"no new finalizers can be added if it is being deleted: {added}"
        )


def namespace_status_update(new: Object, old: Object, errors: Errors) -> None:
    """The phase follows deletion, so that no write of the status alone closes a namespace, or opens it again."""
    phase, wanted = (new.get("status") or {}).get("phase"), "Terminating" if deleting(old) else "Active"
    if phase not in (None, wanted):
        state = "is" if deleting(old) else "is not"
        errors.invalid(
            at(ROOT, "status", "Phase"), phase, f"must be {wanted} while the namespace {state} being deleted"
        )


def _finalizers(obj: Object) -> list[str]:
    return (obj.get("spec") or {}).get("finalizers") or []


def node(obj: Object, errors: Errors) -> None:
    spec, seen = obj.get("spec") or {}, set()
    for index, taint in enumerate(spec.get("taints") or ()):
        mark = f"{taint['key']}:{taint['effect']}"
        if mark in seen:
            errors.duplicate(at(ROOT, "metadata", "taints", index), mark)
        seen.add(mark)
    swap = (((obj.get("status") or {}).get("nodeInfo") or {}).get("swap") or {}).get("capacity", 1)
    if swap <= 0:
        errors.invalid(at(ROOT, "nodeInfo", "swap", "capacity"), swap, "must be greater than zero")
    if wrong := addresses.one_for_each_family(spec.get("podCIDRs", [])):
        errors.invalid(at(_SPEC, "podCIDRs"), spec["podCIDRs"], wrong)


def _node_status(status: Object, path: Path, errors: Errors) -> None:
    for field in ("capacity", "allocatable"):
        for name, value in status.get(field, {}).items():
            amount(name, value, ((path, field), name), errors)


def node_update(new: Object, old: Object, errors: Errors) -> None:
    spec, was = new.get("spec") or {}, old.get("spec") or {}
    for name, shown in (("podCIDR", "podCIDRs"), ("podCIDRs", "podCIDRs"), ("providerID", "providerID")):
        if was.get(name) and spec.get(name) != was.get(name):
            errors.forbidden(at(_SPEC, shown), "node updates may not change it once it is set")
    if spec.get("externalID") != was.get("externalID"):
        errors.forbidden(at(_SPEC, "externalID"), "may not be updated")


def node_status_update(new: Object, old: Object, errors: Errors) -> None:
    addresses = (new.get("status") or {}).get("addresses") or []
    for index, address in enumerate(addresses if addresses != (old.get("status") or {}).get("addresses") else ()):
        if address in addresses[:index]:
            errors.duplicate(at(ROOT, "status", "addresses", index), address)


def event(obj: Object, errors: Errors) -> None:
    """An event with `eventTime` is of the newer form, whose fields are checked."""
    about, own = (obj.get("involvedObject") or {}).get("namespace"), namespace_of(obj)
    if obj.get("eventTime"):
        fits = about or own in ("", "default", "kube-system")
        for name in ("reportingComponent", "reportingInstance", "action", "reason"):
            if not obj.get(name):
                errors.required(at(ROOT, name))
        if wrong := formats.qualified_name(obj.get("reportingComponent", "")):
            errors.invalid(at(ROOT, "reportingComponent"), obj.get("reportingComponent", ""), wrong)
        for name, most in (("reportingInstance", 128), ("action", 128), ("reason", 128), ("message", 1024)):
            if utf8_size(obj.get(name, "")) > most:
                errors.invalid(at(ROOT, name), "", f"can have at most {most} characters")
    else:
        fits = own in ("", about or "default")
    if not fits:
        errors.invalid(at(ROOT, "involvedObject", "namespace"), about or "", "does not match event.namespace")


# ── config maps and secrets ──────────────────────────────────────────────────


def config_map(obj: Object, errors: Errors) -> None:
    data, binary = obj.get("data") or {}, obj.get("binaryData") or {}
    size = sum(map(utf8_size, data.values())) + sum(map(base64_size, binary.values()))
    for key in binary:
        if key in data:
            errors.invalid((at(ROOT, "data"), MapKey(key)), key, "duplicate of key present in binaryData")
    if size > DATA_LIMIT:
        errors.too_long((ROOT, MapKey("")), f"may not be more than {DATA_LIMIT} bytes")


def config_map_update(new: Object, old: Object, errors: Errors) -> None:
    _frozen(new, old, ("data", "binaryData"), errors)


def secret(obj: Object, errors: Errors) -> None:
    if sum(map(base64_size, (obj.get("data") or {}).values())) > DATA_LIMIT:
        errors.too_long(at(ROOT, "data"), f"may not be more than {DATA_LIMIT} bytes")
    _secret_type(obj, errors)


def _secret_type(obj: Object, errors: Errors) -> None:
    type, data = obj.get("type", ""), obj.get("data") or {}
    keys = _SECRET_KEYS.get(type, ())
    if type == "kubernetes.io/basic-auth" and any(key in data for key in keys):
        return
    for key in keys:
        place = (at(ROOT, "data"), MapKey(key))
        if key not in data or (key == "ssh-privatekey" and not data[key]):
            errors.required(place)
        elif key.startswith(".docker") and not _is_json_object(data[key]):
            errors.invalid(place, "<secret contents redacted>", "must be a JSON object")
    if type == "kubernetes.io/service-account-token" and not annotations_of(obj).get(_ACCOUNT_NAME):
        errors.required((at(ROOT, "metadata", "annotations"), MapKey(_ACCOUNT_NAME)))


def _is_json_object(encoded: str) -> bool:
    try:
        return isinstance(json.loads(base64.b64decode(encoded)), dict | None)
    except ValueError, RecursionError:
        return False


_ACCOUNT_NAME = "kubernetes.io/service-account.name"
_SECRET_KEYS: dict[str, tuple[str, ...]] = {
    "kubernetes.io/basic-auth": ("username", "password"),
    "kubernetes.io/dockercfg": (".dockercfg",),
    "kubernetes.io/dockerconfigjson": (".dockerconfigjson",),
    "kubernetes.io/tls": ("tls.crt", "tls.key"),
    "kubernetes.io/ssh-auth": ("ssh-privatekey",),
}


def secret_update(new: Object, old: Object, errors: Errors) -> None:
    check_immutable(new.get("type"), old.get("type"), at(ROOT, "type"), errors)
    _frozen(new, old, ("data",), errors)


def _frozen(new: Object, old: Object, names: tuple[str, ...], errors: Errors) -> None:
    """With `immutable: true` neither the data nor `immutable` itself can change."""
    if not old.get("immutable"):
        return
    if not new.get("immutable"):
        errors.forbidden(at(ROOT, "immutable"), "field is immutable when `immutable` is set")
    for name in names:
        if (new.get(name) or {}) != (old.get(name) or {}):
            errors.forbidden(at(ROOT, name), "field is immutable when `immutable` is set")


# ── endpoints ────────────────────────────────────────────────────────────────


def endpoints(obj: Object, errors: Errors) -> None:
    for index, subset in enumerate(obj.get("subsets") or ()):
        place = at(ROOT, "subsets", index)
        if not subset.get("addresses") and not subset.get("notReadyAddresses"):
            errors.required(place, "must specify `addresses` or `notReadyAddresses`")
        port_names(subset.get("ports") or [], at(place, "ports"), errors, unique=False)


# ── limit ranges and quotas ──────────────────────────────────────────────────

LIMIT_TYPES = ("Container", "Pod", "PersistentVolumeClaim")
COMPUTE = ("cpu", "memory", "ephemeral-storage", "requests.cpu", "requests.memory", "requests.ephemeral-storage",
           "limits.cpu", "limits.memory", "limits.ephemeral-storage")  # fmt: skip
COUNTS = ("pods", "services", "replicationcontrollers", "resourcequotas", "secrets", "configmaps",
          "persistentvolumeclaims", "services.nodeports", "services.loadbalancers")  # fmt: skip
STANDARD = (*COMPUTE, *COUNTS, "requests.storage")
SCOPES = ("Terminating", "NotTerminating", "BestEffort", "NotBestEffort", "PriorityClass", "CrossNamespacePodAffinity",
          "VolumeAttributesClass")  # fmt: skip
_OPPOSITES = (("Terminating", "NotTerminating"), ("BestEffort", "NotBestEffort"))
_PAIRS = (  # the smaller, the larger, and the one that is reported
    ("min", "max", "min"),
    ("min", "defaultRequest", "defaultRequest"),
    ("defaultRequest", "max", "defaultRequest"),
    ("defaultRequest", "default", "defaultRequest"),
    ("min", "default", "default"),
    ("default", "max", "default"),
)
_CALLED = {"min": "min", "max": "max", "default": "default limit", "defaultRequest": "default request"}
_OF_SCOPE = {
    "BestEffort": ("pods",),
    "VolumeAttributesClass": ("persistentvolumeclaims", "requests.storage"),
}
_OF_PODS = ("pods", *(name for name in COMPUTE if "storage" not in name))


def _is_native(name: str) -> bool:
    return "/" not in name or "kubernetes.io/" in name


def is_extended(name: str) -> bool:
    return not (_is_native(name) or name.startswith("requests.") or formats.qualified_name(f"requests.{name}"))


def _is_standard(name: str) -> bool:
    return name in STANDARD or name.startswith(("hugepages-", "requests.hugepages-"))


def container_resource(name: str) -> str | None:
    if "/" not in name and name not in COMPUTE[:3] and not name.startswith("hugepages-"):
        return "must be a standard resource for containers"
    if not _is_native(name) and not is_extended(name):
        return "doesn't follow extended resource name standard"
    return formats.qualified_name(name)


def _any_resource(name: str) -> str | None:
    known = "/" in name or name == "storage" or _is_standard(name)
    return formats.qualified_name(name) or (None if known else "must be a standard resource type or fully qualified")


def amount(name: str, value: str, path: Path, errors: Errors) -> None:
    amount = parse(value)
    if amount.numerator < 0:
        errors.invalid(path, value, "must be greater than or equal to 0")
    elif amount.denominator != 1 and (name in COUNTS or is_extended(name)):
        errors.invalid(path, value, "must be an integer")


def _limit_type(text: str) -> str | None:
    known = "/" in text or text in LIMIT_TYPES
    return formats.qualified_name(text) or (None if known else "must be a standard limit type or fully qualified")


def limit_range(obj: Object, errors: Errors) -> None:
    seen = set()
    for index, item in enumerate((obj.get("spec") or {}).get("limits") or ()):
        place, type = at(_SPEC, "limits", index), item["type"]
        if type in seen:
            errors.duplicate(at(place, "type"), type)
        seen.add(type)
        for field in ("default", "defaultRequest") if type == "Pod" else ():
            if field in item:
                errors.forbidden(at(place, field), "may not be specified when `type` is 'Pod'")
                item = {name: value for name, value in item.items() if name != field}
        if type == "PersistentVolumeClaim" and not any("storage" in item.get(field, ()) for field in ("min", "max")):
            text = "either minimum or maximum storage value is required, but neither was provided"
            errors.required(at(place, "limits"), text)
        for field in (*_CALLED, "maxLimitRequestRatio"):
            for name in item.get(field, ()):
                if wrong := (container_resource if type in ("Pod", "Container") else _any_resource)(name):
                    errors.invalid(at(place, field, MapKey(name)), name, wrong)
        _limits(item, place, errors)


def _limits(item: Map, path: Path, errors: Errors) -> None:
    for small, large, reported in _PAIRS:
        ours, theirs = item.get(small) or {}, item.get(large) or {}
        for name, value in ours.items():
            if name in theirs and parse(value) > parse(theirs[name]):
                text = f"{_CALLED[small]} value {value} is greater than {_CALLED[large]} value {theirs[name]}"
                errors.invalid(at(path, reported, MapKey(name)), item[reported][name], text)
    for name, value in item.get("defaultRequest", {}).items():
        limit = item.get("default", {}).get(name, value)
        if (not _is_native(name) or name.startswith("hugepages-")) and parse(limit) != parse(value):
            text = f"default value {limit} must equal to defaultRequest value {value} in {name}"
            errors.invalid(at(path, "defaultRequest", MapKey(name)), value, text)
    most, least = item.get("max") or {}, item.get("min") or {}
    for name, value in (item.get("maxLimitRequestRatio") or {}).items():
        place, ratio = (at(path, "maxLimitRequestRatio"), MapKey(name)), parse(value)
        if ratio < 1:
            errors.invalid(place, value, f"ratio {value} is less than 1")
        elif name in most and name in least and parse(least[name]) != 0:
            widest = parse(most[name]) / parse(least[name])
            if ratio > widest:
                errors.invalid(place, value, f"ratio {value} is greater than max/min = {float(widest):f}")


def quota(obj: Object, errors: Errors) -> None:
    spec = obj.get("spec") or {}
    hard = spec.get("hard") or {}
    _quota_amounts({"hard": hard}, _SPEC, errors)
    _scopes(spec.get("scopes") or [], hard, at(_SPEC, "scopes"), at(_SPEC, "scopes"), errors)
    found, path = (spec.get("scopeSelector") or {}).get("matchExpressions") or (), at(_SPEC, "scopeSelector")
    path = at(path, "matchExpressions")
    _scopes([each["scopeName"] for each in found], hard, path, at(path, "scopeName"), errors)
    for each in found:
        _expression(each, path, errors)


def _quota_amounts(holder: Map, path: Path, errors: Errors) -> None:
    for field, amounts in holder.items():
        for name, value in amounts.items():
            place = at(path, field, MapKey(name))
            if "/" not in name and not _is_standard(name) and not formats.qualified_name(name):
                errors.invalid(place, name, "must be a standard resource for quota")
            amount(name, value, place, errors)


def _scopes(scopes: list[str], hard: Map, path: Path, name_path: Path, errors: Errors) -> None:
    for scope in scopes:
        if scope not in SCOPES:
            errors.invalid(name_path, scopes, "unsupported scope")
        elif any(_is_standard(name) and name not in _OF_SCOPE.get(scope, _OF_PODS) for name in hard):
            errors.invalid(path, scopes, "unsupported scope applied to resource")
    for pair in _OPPOSITES:
        if set(pair) <= set(scopes):
            errors.invalid(path, scopes, "conflicting scopes")


def _expression(found: Map, path: Path, errors: Errors) -> None:
    scope, operator, values = found["scopeName"], found["operator"], found.get("values")
    if scope in SCOPES and not scope.endswith("Class") and operator != "Exists":
        errors.invalid(at(path, "operator"), operator, f"must be 'Exists' when scope is {scope}")
    if operator in ("In", "NotIn"):
        if not values:
            text = "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector"
            errors.required(at(path, "values"), text)
    elif operator not in ("Exists", "DoesNotExist"):
        errors.invalid(at(path, "operator"), operator, "not a valid selector operator")
    elif values:
        text = "must be no value when `operator` is 'Exists' or 'DoesNotExist' for scope selector"
        errors.invalid(at(path, "values"), values, text)


def quota_update(new: Object, old: Object, errors: Errors) -> None:
    scopes, had = (sorted(set((each.get("spec") or {}).get("scopes") or ())) for each in (new, old))
    check_immutable(scopes, had, at(_SPEC, "scopes"), errors)


FORMATS: Mapping[str, Format] = {
    "endpoint-ip": addresses.endpoint_ip,
    "host-name": addresses.host_name,
    "limit-type": _limit_type,
}
RULES = {"NodeStatus": _node_status, "ResourceQuotaStatus": _quota_amounts}
