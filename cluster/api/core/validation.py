"""Validation of the core group's kinds other than pods and persistent volumes (Kubernetes: pkg/apis/core/validation).

The schema has checked types, required fields and single values before, so the rules rely on the shape of an object.
Unlike Kubernetes, loopback addresses are valid endpoints: every machine of this cluster lives in 127.0.0.0/8.
"""

from __future__ import annotations

import base64
import json
from collections.abc import Mapping, Sequence
from typing import Any

from cluster.api import formats
from cluster.api.core._template_validation import pod_template as pod_template
from cluster.api.core._template_validation import replication_controller as replication_controller
from cluster.api.field_errors import ROOT, Errors, MapKey, Path, at
from cluster.api.field_validation import IMMUTABLE, check_immutable
from cluster.api.meta import Object, annotations_of, deleting, namespace_of
from cluster.api.quantity import parse
from cluster.api.scalars import base64_size, utf8_size

Map = Mapping[str, Any]
_SPEC = at(ROOT, "spec")
DATA_LIMIT = 1024 * 1024
"""Bytes of all values of a ConfigMap or Secret (Kubernetes: MaxSecretSize)."""


# ── namespaces, nodes and events ─────────────────────────────────────────────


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
            at(ROOT, "status", "phase"), phase, f"must be {wanted} while the namespace {state} being deleted"
        )


def _finalizers(obj: Object) -> list[str]:
    return (obj.get("spec") or {}).get("finalizers") or []


def node(obj: Object, errors: Errors) -> None:
    seen: dict[tuple[str, str], None] = {}
    for index, taint in enumerate((obj.get("spec") or {}).get("taints") or ()):
        place = at(ROOT, "spec", "taints", index)
        if taint.get("value") and (wrong := formats.label_value(taint["value"])):
            errors.invalid(at(place, "value"), taint["value"], wrong)
        mark = (taint["key"], taint["effect"])
        if mark in seen:
            errors.duplicate(place, f"{taint['key']}:{taint['effect']}: taints must be unique by key and effect pair")
        seen[mark] = None


def node_update(new: Object, old: Object, errors: Errors) -> None:
    spec, was = new.get("spec") or {}, old.get("spec") or {}
    for name in ("podCIDR", "podCIDRs", "providerID"):
        if was.get(name) and spec.get(name) != was.get(name):
            errors.forbidden(at(ROOT, "spec", name), "node updates may not change it once it is set")


def event(obj: Object, errors: Errors) -> None:
    about = obj["involvedObject"].get("namespace") or ""
    own = namespace_of(obj)
    if about and own and about != own:
        errors.invalid(at(ROOT, "involvedObject", "namespace"), about, "does not match event.namespace")


# ── config maps and secrets ──────────────────────────────────────────────────


def config_map(obj: Object, errors: Errors) -> None:
    data, binary = obj.get("data") or {}, obj.get("binaryData") or {}
    size = 0
    for name, entries, size_of in (("data", data, utf8_size), ("binaryData", binary, base64_size)):
        for key, value in entries.items():
            place = (at(ROOT, name), MapKey(key))
            if wrong := formats.config_key(key):
                errors.invalid(place, key, wrong)
            size += size_of(value)
    for key in binary:
        if key in data:
            errors.invalid((at(ROOT, "data"), MapKey(key)), key, "duplicate of key present in binaryData")
    if size > DATA_LIMIT:
        errors.too_long(ROOT, f"may not be more than {DATA_LIMIT} bytes")


def config_map_update(new: Object, old: Object, errors: Errors) -> None:
    _frozen(new, old, ("data", "binaryData"), errors)


def secret(obj: Object, errors: Errors) -> None:
    size = 0
    for key, value in (obj.get("data") or {}).items():
        if wrong := formats.config_key(key):
            errors.invalid((at(ROOT, "data"), MapKey(key)), key, wrong)
        size += base64_size(value)
    if size > DATA_LIMIT:
        errors.too_long(at(ROOT, "data"), f"may not be more than {DATA_LIMIT} bytes")
    _secret_type(obj, errors)


def _secret_type(obj: Object, errors: Errors) -> None:
    type, data = obj.get("type", ""), obj.get("data") or {}
    keys = _SECRET_KEYS.get(type, ())
    if type == "kubernetes.io/basic-auth" and any(key in data for key in keys):
        return
    for key in keys:
        place = (at(ROOT, "data"), MapKey(key))
        if key not in data:
            errors.required(place)
        elif key.startswith(".docker") and not _is_json_object(data[key]):
            errors.invalid(place, "<secret contents redacted>", "must be a JSON object")
    if type == "kubernetes.io/service-account-token" and not annotations_of(obj).get(_ACCOUNT_NAME):
        errors.required((at(ROOT, "metadata", "annotations"), MapKey(_ACCOUNT_NAME)))


def _is_json_object(encoded: str) -> bool:
    try:
        return isinstance(json.loads(base64.b64decode(encoded)), dict | None)
    except (ValueError, RecursionError):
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


# ── services and endpoints ───────────────────────────────────────────────────


def service(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    type, address = spec.get("type", "ClusterIP"), spec.get("clusterIP") or ""
    headless = address == "None"
    if not spec.get("ports") and not headless and type != "ExternalName":
        errors.required(at(_SPEC, "ports"))
    if type == "ExternalName":
        if address:
            errors.forbidden(at(_SPEC, "clusterIP"), "may not be set when `type` is 'ExternalName'")
        if not spec.get("externalName"):
            errors.required(at(_SPEC, "externalName"))
    elif address and not headless and (wrong := formats.ip(address)):
        errors.invalid(at(_SPEC, "clusterIP"), address, wrong)
    if headless and type in ("NodePort", "LoadBalancer"):
        errors.invalid(at(_SPEC, "clusterIP"), address, f"may not be set to 'None' for {type} services")
    clusters = spec.get("clusterIPs")
    if clusters and clusters[0] != address:
        errors.invalid(at(_SPEC, "clusterIPs"), clusters, "first value must match `clusterIP`")
    _service_ports(spec, type, errors)
    if spec.get("sessionAffinityConfig") and spec.get("sessionAffinity", "None") == "None":
        errors.forbidden(at(_SPEC, "sessionAffinityConfig"), "must not be set when session affinity is None")
    if spec.get("externalTrafficPolicy") and type not in ("NodePort", "LoadBalancer") and not spec.get("externalIPs"):
        errors.invalid(
            at(_SPEC, "externalTrafficPolicy"),
            spec["externalTrafficPolicy"],
            "may only be set for externally-accessible services",
        )


def _service_ports(spec: Map, type: str, errors: Errors) -> None:
    ports = spec.get("ports") or ()
    _port_names(ports, at(_SPEC, "ports"), errors, needed=len(ports) > 1)
    taken: dict[tuple[int, str], None] = {}
    for index, port in enumerate(ports):
        number = port.get("nodePort")
        if not number:
            continue
        place = at(_SPEC, "ports", index, "nodePort")
        if type == "ClusterIP":
            errors.forbidden(place, "may not be used when `type` is 'ClusterIP'")
        mark = (number, port.get("protocol", "TCP"))
        if mark in taken:
            errors.duplicate(place, number)
        taken[mark] = None


def _port_names(ports: Sequence[Map], path: Path, errors: Errors, needed: bool) -> None:
    names: dict[str, None] = {}
    for index, port in enumerate(ports):
        name = port.get("name") or ""
        if not name:
            if needed:
                errors.required(at(path, index, "name"))
        elif name in names:
            errors.duplicate(at(path, index, "name"), name)
        names[name] = None


def service_update(new: Object, old: Object, errors: Errors) -> None:
    """The cluster IP stays the same as long as the Service's type has one."""
    spec, was = new["spec"], old["spec"]
    if "ExternalName" in (spec.get("type"), was.get("type")):
        return
    if was.get("clusterIP") and spec.get("clusterIP") != was["clusterIP"]:
        errors.invalid(at(_SPEC, "clusterIP"), spec.get("clusterIP", ""), IMMUTABLE)


def endpoints(obj: Object, errors: Errors) -> None:
    for index, subset in enumerate(obj.get("subsets") or ()):
        place = at(ROOT, "subsets", index)
        if not subset.get("addresses") and not subset.get("notReadyAddresses"):
            errors.required(place, "must specify `addresses` or `notReadyAddresses`")
        ports = subset.get("ports") or ()
        _port_names(ports, at(place, "ports"), errors, needed=len(ports) > 1)
        for number, port in enumerate(ports):
            if not port.get("port"):
                errors.required(at(place, "ports", number, "port"))


# ── limit ranges and quotas ──────────────────────────────────────────────────

LIMIT_TYPES = ("Container", "Pod", "PersistentVolumeClaim")
COMPUTE = ("cpu", "memory", "ephemeral-storage", "requests.cpu", "requests.memory", "requests.ephemeral-storage",
           "limits.cpu", "limits.memory", "limits.ephemeral-storage")  # fmt: skip
COUNTS = ("pods", "services", "replicationcontrollers", "resourcequotas", "secrets", "configmaps",
          "persistentvolumeclaims", "services.nodeports", "services.loadbalancers")  # fmt: skip
STANDARD = (*COMPUTE, *COUNTS, "requests.storage")
SCOPES = ("Terminating", "NotTerminating", "BestEffort", "NotBestEffort", "PriorityClass", "CrossNamespacePodAffinity")
_OPPOSITES = (("Terminating", "NotTerminating"), ("BestEffort", "NotBestEffort"))
_PAIRS = (  # (the smaller, as it is called; the larger, as it is called)
    ("min", "min value", "max", "max value"),
    ("min", "min value", "defaultRequest", "default request value"),
    ("defaultRequest", "default request value", "max", "max value"),
    ("min", "min value", "default", "default value"),
    ("default", "default value", "max", "max value"),
    ("defaultRequest", "default request value", "default", "default limit value"),
)


def limit_range(obj: Object, errors: Errors) -> None:
    seen: dict[str, None] = {}
    for index, item in enumerate((obj.get("spec") or {}).get("limits") or ()):
        place, type = at(_SPEC, "limits", index), item["type"]
        if type not in LIMIT_TYPES and ("/" not in type or formats.qualified_name(type)):
            errors.invalid(at(place, "type"), type, "must be a standard limit type or fully qualified")
        if type in seen:
            errors.duplicate(at(place, "type"), type)
        seen[type] = None
        if type == "Pod":
            for name in ("default", "defaultRequest"):
                if item.get(name):
                    errors.forbidden(at(place, name), "may not be specified when `type` is 'Pod'")
        elif type == "PersistentVolumeClaim" and not any("storage" in (item.get(n) or {}) for n in ("min", "max")):
            text = "either minimum or maximum storage value is required, but neither was provided"
            errors.required(at(place, "limits"), text)
        _limits(item, place, errors)


def _limits(item: Map, path: Path, errors: Errors) -> None:
    for small, small_text, large, large_text in _PAIRS:
        ours, theirs = item.get(small) or {}, item.get(large) or {}
        for name, value in ours.items():
            if name in theirs and parse(value) > parse(theirs[name]):
                text = f"{small_text} {value} is greater than {large_text} {theirs[name]}"
                errors.invalid((at(path, small), MapKey(name)), value, text)
    most, least = item.get("max") or {}, item.get("min") or {}
    for name, value in (item.get("maxLimitRequestRatio") or {}).items():
        place, ratio = (at(path, "maxLimitRequestRatio"), MapKey(name)), parse(value)
        if ratio < 1:
            errors.invalid(place, value, f"ratio {value} is less than 1")
        elif name in most and name in least and parse(least[name]) > 0:
            widest = parse(most[name]) / parse(least[name])
            if ratio > widest:
                errors.invalid(place, value, f"ratio {value} is greater than max/min = {float(widest):f}")


def quota(obj: Object, errors: Errors) -> None:
    spec = obj.get("spec") or {}
    for name, value in (spec.get("hard") or {}).items():
        place = (at(_SPEC, "hard"), MapKey(name))
        if wrong := formats.qualified_name(name):
            errors.invalid(place, name, wrong)
        elif "/" not in name and name not in STANDARD and not name.startswith("hugepages-"):
            errors.invalid(place, name, "must be a standard resource for quota")
        amount = parse(value)
        if amount < 0:
            errors.invalid(place, value, "must be greater than or equal to 0")
        elif (name in COUNTS or name.startswith("count/")) and amount != int(amount):
            errors.invalid(place, value, "must be an integer")
    scopes = spec.get("scopes") or ()
    _scopes(list(scopes), spec.get("hard") or {}, at(_SPEC, "scopes"), errors)
    found = (spec.get("scopeSelector") or {}).get("matchExpressions") or ()
    for index, each in enumerate(found):
        _expression(each, at(_SPEC, "scopeSelector", "matchExpressions", index), errors)


def _scopes(scopes: list[str], hard: Map, path: Path, errors: Errors) -> None:
    for scope in scopes:
        if scope not in SCOPES:
            errors.invalid(path, scopes, "unsupported scope")
        for name in hard:
            if scope == "BestEffort" and name != "pods" or name != "pods" and name not in COMPUTE:
                errors.invalid(path, scopes, "unsupported scope applied to resource")
                break
    for pair in _OPPOSITES:
        if set(pair) <= set(scopes):
            errors.invalid(path, scopes, "conflicting scopes")


def _expression(found: Map, path: Path, errors: Errors) -> None:
    scope, operator, values = found["scopeName"], found["operator"], found.get("values")
    if scope not in SCOPES:
        errors.invalid(at(path, "scopeName"), scope, "unsupported scope")
    elif scope != "PriorityClass" and operator != "Exists":
        text = "must be 'Exists' when scope is any of ResourceQuotaScopeTerminating, ResourceQuotaScopeNotTerminating, "
        text += "ResourceQuotaScopeBestEffort, ResourceQuotaScopeNotBestEffort or "
        errors.invalid(at(path, "operator"), operator, text + "ResourceQuotaScopeCrossNamespacePodAffinity")
    if operator in ("In", "NotIn"):
        if not values:
            text = "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector"
            errors.required(at(path, "values"), text)
    elif values:
        text = "must be no value when `operator` is 'Exists' or 'DoesNotExist' for scope selector"
        errors.invalid(at(path, "values"), values, text)


def quota_update(new: Object, old: Object, errors: Errors) -> None:
    spec, was = new.get("spec") or {}, old.get("spec") or {}
    check_immutable(sorted(spec.get("scopes") or ()), sorted(was.get("scopes") or ()), at(_SPEC, "scopes"), errors)
    check_immutable(spec.get("scopeSelector"), was.get("scopeSelector"), at(_SPEC, "scopeSelector"), errors)
