"""Validates claims for devices, their classes and ResourceSlices. The apiserver compiles the selectors."""

import ipaddress
import json
import re
from collections.abc import Sequence
from contextlib import suppress

from cluster.api.core.validation import is_extended
from cluster.api.core.volume_rules import driver_name
from cluster.api.meta import Object, deleting
from cluster.api.validation import formats
from cluster.api.validation.field_errors import ROOT, Errors, MapKey, Path, at
from cluster.api.validation.field_validation import check_immutable, unique_items, unique_names

_SPEC, _STATUS = at(ROOT, "spec"), at(ROOT, "status")
_NUMERAL = r"0|[1-9]\d*"
_IDENTIFIER = rf"(?:{_NUMERAL}|\d*[A-Za-z-][\dA-Za-z-]*)"
SEMVER = rf"({_NUMERAL})\.({_NUMERAL})\.({_NUMERAL})(?:-({_IDENTIFIER}(?:\.{_IDENTIFIER})*))?"
SEMVER += r"(?:\+[\dA-Za-z-]+(?:\.[\dA-Za-z-]+)*)?"
_UUID = r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"
_NODE_SELECTION = ("nodeName", "nodeSelector", "allNodes")


# ── claims ───────────────────────────────────────────────────────────────────────────────────────────────────


def claim(obj: Object, errors: Errors) -> None:
    _claim_spec(obj.get("spec") or {}, _SPEC, errors)


def claim_template(obj: Object, errors: Errors) -> None:
    template = obj.get("spec") or {}
    _claim_spec(template.get("spec") or {}, at(_SPEC, "spec"), errors)
    for name, value in (template.get("metadata") or {}).items():
        if value and name not in ("labels", "annotations"):
            errors.forbidden(at(_SPEC, "metadata", name), "cannot be set")


def _claim_spec(spec: Object, path: Path, errors: Errors) -> None:
    devices, path = spec.get("devices") or {}, at(path, "devices")
    unique_names(devices.get("requests") or (), at(path, "requests"), errors)
    for field in ("constraints", "config"):
        for index, each in enumerate(devices.get(field) or ()):
            _request_names(each.get("requests") or (), spec, at(path, field, index, "requests"), errors)


def _request_names(names: Sequence[str], spec: Object, path: Path, errors: Errors) -> None:
    unique_items(names, path, errors)
    for index, name in enumerate(names):
        _request_name(name, spec, at(path, index), errors)


def _request_name(name: str, spec: Object, path: Path, errors: Errors) -> None:
    for request in spec["devices"].get("requests") or ():
        if name in (
            request["name"],
            *(f"{request['name']}/{sub['name']}" for sub in request.get("firstAvailable", ())),
        ):
            return
    errors.invalid(path, name, "must be the name of a request in the claim, or REQUEST/SUBREQUEST")


def _request(request: Object, path: Path, errors: Errors) -> None:
    _exactly_one(request, ("exactly", "firstAvailable"), path, errors)
    unique_names(request.get("firstAvailable") or (), at(path, "firstAvailable"), errors)


def _count(request: Object, path: Path, errors: Errors) -> None:
    if request.get("allocationMode") == "All" and "count" in request:
        errors.invalid(at(path, "count"), request["count"], "must not be specified when allocationMode is 'All'")
    elif request.get("allocationMode") == "ExactCount" and request.get("count", 1) <= 0:
        errors.invalid(at(path, "count"), request["count"], "must be greater than zero")


def _toleration(toleration: Object, path: Path, errors: Errors) -> None:
    value = toleration.get("value", "")
    if toleration.get("operator") == "Exists" and value:
        errors.invalid(at(path, "value"), value, "must be empty for operator `Exists`")
    elif wrong := formats.label_value(value):
        errors.invalid(at(path, "value"), value, wrong)


def _constraint(constraint: Object, path: Path, errors: Errors) -> None:
    field = next((name for name in ("matchAttribute", "distinctAttribute") if name in constraint), None)
    if field is None:
        errors.required(path, "one of matchAttribute, distinctAttribute is required")
        return
    _attribute_name(constraint[field], at(path, field), errors)
    if constraint[field] and "/" not in constraint[field]:
        errors.invalid(at(path, field), constraint[field], "must include a domain")


def _selector(selector: Object, path: Path, errors: Errors) -> None:
    if not selector.get("expression", "").strip():
        errors.invalid(at(path, "expression"), "", "compilation failed: expression is required")


def _opaque(config: Object, path: Path, errors: Errors) -> None:
    driver_name(config["driver"], at(path, "driver"), errors)
    if len(json.dumps(config["parameters"], separators=(",", ":"))) > 10240:
        errors.too_long(at(path, "parameters"), "may not be more than 10240 bytes")
    elif not isinstance(config["parameters"], dict | None):
        errors.invalid(at(path, "parameters"), "<value omitted>", "must be a JSON object")


def claim_status_update(new: Object, old: Object, errors: Errors) -> None:
    status, was = new.get("status") or {}, old.get("status") or {}
    allocation, reserved = status.get("allocation"), status.get("reservedFor") or ()
    if reserved and allocation is None:
        errors.forbidden(at(_STATUS, "reservedFor"), "may not be specified when `allocated` is not set")
    elif deleting(new) and any(each not in was.get("reservedFor", ()) for each in reserved):
        errors.forbidden(at(_STATUS, "reservedFor"), "new entries may not be added while the claim is being deleted")
    devices, path = (allocation or {}).get("devices") or {}, at(_STATUS, "allocation", "devices")
    if allocation is not None and "allocation" in was:
        check_immutable(allocation, was["allocation"], at(_STATUS, "allocation"), errors)
    else:
        for index, result in enumerate(devices.get("results") or ()):
            _request_name(result.get("request", ""), new["spec"], at(path, "results", index, "request"), errors)
        for index, config in enumerate(devices.get("config") or ()):
            _request_names(config.get("requests") or (), new["spec"], at(path, "config", index, "requests"), errors)
    allocated = set(map(_device_id, devices.get("results") or ()))
    for index, device in enumerate(status.get("devices") or ()):
        if _device_id(device) not in allocated and device not in was.get("devices", ()):
            errors.invalid(
                at(_STATUS, "devices", index), _device_id(device), "must be an allocated device in the claim"
            )


def _device_id(device: Object) -> str:
    return "/".join(device.get(name, "") for name in ("driver", "pool", "device", "shareID")).rstrip("/")


def _allocated(device: Object, path: Path, errors: Errors) -> None:
    driver_name(device["driver"], at(path, "driver"), errors)
    _pool_name(device["pool"], at(path, "pool"), errors)
    _binding_conditions(device, path, errors)
    unique_items((device.get("networkData") or {}).get("ips", ()), at(path, "networkData", "ips"), errors)


# ── slices ───────────────────────────────────────────────────────────────────────────────────────────────────


def resource_slice(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    driver_name(spec["driver"], at(_SPEC, "driver"), errors)
    _pool_name(spec["pool"]["name"], at(_SPEC, "pool", "name"), errors)
    _node_selection(spec, (*_NODE_SELECTION, "perDeviceNodeSelection"), _SPEC, errors)
    for field in ("devices", "sharedCounters"):
        unique_names(spec.get(field) or (), at(_SPEC, field), errors)
    for index, device in enumerate(spec.get("devices") or ()):
        path = at(_SPEC, "devices", index)
        if spec.get("perDeviceNodeSelection"):
            _node_selection(device, _NODE_SELECTION, path, errors)
        elif any(name in device for name in _NODE_SELECTION):
            for name in _NODE_SELECTION:
                errors.discard(at(path, name))
            errors.invalid(path, None, "a device can name its nodes only if `perDeviceNodeSelection` is true")
        if len(device.get("attributes", ())) + len(device.get("capacity", ())) > 32:
            errors.invalid(path, device["name"], "the total number of attributes and capacities must not exceed 32")
        for field in ("attributes", "capacity"):
            for name in device.get(field, ()):
                _attribute_name(name, at(path, field, MapKey(name)), errors)
        unique_names(device.get("consumesCounters", ()), at(path, "consumesCounters"), errors, "counterSet")
        _binding_conditions(device, path, errors)
        for name, capacity in device.get("capacity", {}).items():
            if "requestPolicy" in capacity and not device.get("allowMultipleAllocations"):
                errors.forbidden(
                    at(path, "capacity", MapKey(name), "requestPolicy"), "allowMultipleAllocations must be true"
                )


def _binding_conditions(device: Object, path: Path, errors: Errors) -> None:
    fields = ("bindingConditions", "bindingFailureConditions")
    for field, other in (fields, fields[::-1]):
        unique_items(device.get(field, ()), at(path, field), errors)
        if device.get(other) and not device.get(field):
            errors.invalid(at(path, field), None, f"{field} are required to use {other}")
    for index, name in enumerate(device.get(fields[1], ())):
        if name in device.get(fields[0], ()):
            errors.invalid(at(path, fields[1], index), name, f"{fields[1]} must not overlap with {fields[0]}")


def _node_selection(holder: Object, names: Sequence[str], path: Path, errors: Errors) -> None:
    for name in names:
        if holder.get(name) is False:
            errors.invalid(at(path, name), False, "must be either unset or set to true")
    _exactly_one({name: value for name, value in holder.items() if value not in ("", False)}, names, path, errors)
    if "nodeSelector" in holder and len(terms := holder["nodeSelector"].get("nodeSelectorTerms") or ()) != 1:
        errors.invalid(at(path, "nodeSelector", "nodeSelectorTerms"), terms, "must have exactly one node selector term")


def _attribute(attribute: Object, path: Path, errors: Errors) -> None:
    _exactly_one(attribute, ("int", "bool", "string", "version", "ints", "bools", "strings", "versions"), path, errors)
    version = attribute.get("version", "0.0.0")
    if len(version) > 64:
        errors.too_long(at(path, "version"), "may not be more than 64 bytes")
    if not re.fullmatch(SEMVER, version[:200], re.ASCII):
        errors.invalid(at(path, "version"), version, "must be a string compatible with semver.org spec 2.0.0")


# ── names ────────────────────────────────────────────────────────────────────────────────────────────────────


def _exactly_one(value: Object, names: Sequence[str], path: Path, errors: Errors) -> None:
    given, text = [name for name in names if name in value], f"exactly one of {', '.join(names)} is required"
    if not given:
        errors.required(path, text)
    elif len(given) > 1:
        errors.invalid(path, given, text)


def _pool_name(name: str, path: Path, errors: Errors) -> None:
    if len(name) > 253:
        errors.too_long(path, "may not be more than 253 bytes")
    for part in name.split("/") if name else ():
        if wrong := formats.dns_subdomain(part):
            errors.invalid(path, part, wrong)


def _attribute_name(name: str, path: Path, errors: Errors) -> None:
    """Checks [DOMAIN/]IDENTIFIER."""
    domain, slash, identifier = name.rpartition("/")
    if slash:
        driver_name(domain, path, errors)
    if not identifier:
        errors.required(path, "the name must not be empty")
        return
    if len(identifier) > 32:
        errors.too_long(path, "may not be more than 32 bytes")
    if not (identifier.isascii() and identifier.isidentifier()):
        text = "a valid C identifier must consist of letters, digits and '_', and not start with a digit"
        errors.invalid(path, identifier, text)


def _interface_address(text: str) -> str | None:
    with suppress(ValueError):
        if str(ipaddress.ip_interface(text)) == text:
            return None
    return "must be a valid address in canonical CIDR form, (e.g. 10.9.8.7/24 or 2001:db8::1/64)"


FORMATS = {
    "uuid": lambda text: None if re.fullmatch(_UUID, text) else "must be a UUID in lower case, with its dashes",
    "interface-address": _interface_address,
    "extended-resource-name": lambda text: None if is_extended(text) else "must be a valid extended resource name",
}
RULES = {
    "DeviceRequest": _request,
    **dict.fromkeys(("ExactDeviceRequest", "DeviceSubRequest"), _count),
    **dict.fromkeys(("DeviceRequestAllocationResult", "AllocatedDeviceStatus"), _allocated),
    "CELDeviceSelector": _selector,
    "DeviceToleration": _toleration,
    "DeviceConstraint": _constraint,
    "OpaqueDeviceConfiguration": _opaque,
    "DeviceAttribute": _attribute,
}
