"""Validation of Ingresses, IngressClasses and NetworkPolicies (Kubernetes: pkg/apis/networking/validation)."""

import ipaddress
from collections.abc import Mapping
from typing import Any

from cluster.api.core.pod_formats import prefixed_path
from cluster.api.meta import Object, annotations_of
from cluster.api.validation import addresses, formats
from cluster.api.validation.field_errors import ROOT, Errors, Path, at
from cluster.api.validation.field_validation import check_immutable

Map = Mapping[str, Any]
_SPEC = at(ROOT, "spec")
_CLASS_ANNOTATION = "kubernetes.io/ingress.class"


def _wildcard_host(text: str) -> str | None:
    return formats.dns_subdomain("a" + text[1:] if text.startswith("*.") else text)


def _ingress_host(text: str) -> str | None:
    return _wildcard_host(text) or addresses.host_name(text.replace("*", "a"))


def ingress(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    if not spec.get("rules") and "defaultBackend" not in spec:
        errors.invalid(_SPEC, spec, "either `defaultBackend` or `rules` must be specified")


def ingress_create(obj: Object, errors: Errors) -> None:
    old_way, name = annotations_of(obj).get(_CLASS_ANNOTATION), obj["spec"].get("ingressClassName")
    if None not in (old_way, name) and old_way != name:
        text = "must match `ingressClassName` when both are specified"
        errors.invalid(at(ROOT, "annotations", _CLASS_ANNOTATION), old_way, text)


def _ingress_path(path: Map, place: Path, errors: Errors) -> None:
    text, strict = path.get("path") or "", path["pathType"] in ("Exact", "Prefix")
    if path["pathType"] is None:
        errors.discard(at(place, "backend"))
    elif not text.startswith("/") and (strict or (text and path["pathType"] == "ImplementationSpecific")):
        errors.invalid(at(place, "path"), text, "must be an absolute path")
    elif strict and (any(part in text for part in ("//", "/./", "/../", "%2f", "%2F")) or text.endswith(("/.", "/.."))):
        errors.invalid(at(place, "path"), text, "must not contain '//', '%2f', '%2F' or a segment '.' or '..'")


def _backend(backend: Map, path: Path, errors: Errors) -> None:
    service, resource = backend.get("service"), backend.get("resource")
    if service is not None and resource is not None:
        errors.discard(at(path, "service"))
        errors.invalid(path, "", "cannot set both resource and service backends")
    elif resource is not None:
        _reference(resource, at(path, "resource"), errors)
    elif service is None:
        errors.invalid(path, "", "resource or service backend is required")
    else:
        name, number = ((service.get("port") or {}).get(field) for field in ("name", "number"))
        if name and number:
            errors.invalid(path, "", "cannot set both port name & port number")
        elif not name and not number:
            errors.required(path, "port name or number is required")
        elif wrong := formats.port_name(name) if name else formats.port_number(number or 0):
            errors.invalid(at(path, "service", "port", "name" if name else "number"), name or number, wrong)


def _reference(reference: Map, path: Path, errors: Errors) -> None:
    if "apiGroup" in reference and (wrong := formats.dns_subdomain(reference["apiGroup"])):
        errors.invalid(at(path, "apiGroup"), reference["apiGroup"], wrong)
    for name in ("kind", "name"):
        if not reference.get(name):
            errors.required(at(path, name))
        elif wrong := formats.path_segment(reference[name]):
            errors.invalid(at(path, name), reference[name], wrong)


CONTROLLER_LENGTH = 250


def ingress_class(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    name, place = spec["controller"], at(_SPEC, "controller")
    if len(name) > CONTROLLER_LENGTH:
        errors.too_long(place, f"may not be more than {CONTROLLER_LENGTH} bytes")
    if name and (wrong := prefixed_path(name)):
        errors.invalid(place, name, wrong)
    found = spec.get("parameters")
    if found is None:
        return
    _reference(found, at(_SPEC, "parameters"), errors)
    place = at(_SPEC, "parameters", "namespace")
    if found["scope"] == "Cluster" and "namespace" in found:
        errors.forbidden(place, "parameters.scope is set to 'Cluster'")
    elif found["scope"] == "Namespace" and "namespace" not in found:
        errors.required(place, "parameters.scope is set to 'Namespace'")
    elif found["scope"] == "Namespace" and (wrong := formats.dns_label(found["namespace"])):
        errors.invalid(place, found["namespace"], wrong)


def ingress_class_update(new: Object, old: Object, errors: Errors) -> None:
    spec, was = new.get("spec") or {}, old.get("spec") or {}
    check_immutable(spec.get("controller"), was.get("controller"), at(_SPEC, "controller"), errors)


# ── network policies ─────────────────────────────────────────────────────────────────────────────────────────


def network_policy(obj: Object, errors: Errors) -> None:
    types = (obj.get("spec") or {}).get("policyTypes") or ()
    if len(types) > 2:
        errors.discard(at(_SPEC, "policyTypes"))
        errors.invalid(at(_SPEC, "policyTypes"), list(types), "may not specify more than two policyTypes")


def _port(port: Map, path: Path, errors: Errors) -> None:
    first, last = port.get("port"), port.get("endPort")
    if last is None:
        return
    if not isinstance(first, int):
        text = "may not be specified when `port` is " + ("not specified" if first is None else "non-numeric")
        errors.invalid(at(path, "endPort"), last, text)
    elif wrong := "must be greater than or equal to `port`" if last < first else formats.port_number(last):
        errors.invalid(at(path, "endPort"), last, wrong)


def _peer(peer: Map, path: Path, errors: Errors) -> None:
    if not peer:
        errors.required(path, "must specify a peer")
    elif "ipBlock" in peer and len(peer) > 1:
        errors.forbidden(path, "may not specify both ipBlock and another peer")


def _ip_block(block: Map, path: Path, errors: Errors) -> None:
    if formats.cidr(block["cidr"]):
        return
    outer = ipaddress.ip_network(block["cidr"])
    for index, text in enumerate(block.get("except") or ()):
        if wrong := formats.cidr(text):
            errors.invalid(at(path, "except", index), text, wrong)
            continue
        inner = ipaddress.ip_network(text)
        if inner.version != outer.version or inner.prefixlen <= outer.prefixlen or inner[0] not in outer:
            errors.invalid(at(path, "except", index), text, "must be a strict subset of `cidr`")


def service_cidr(obj: Object, errors: Errors) -> None:
    cidrs = obj["spec"]["cidrs"]
    if len(cidrs) > 2:
        errors.discard(at(_SPEC, "cidrs"))
    if (len(cidrs) > 2 or not any(map(formats.cidr, cidrs))) and (wrong := addresses.one_for_each_family(cidrs)):
        errors.invalid(at(_SPEC, "cidrs"), cidrs, wrong)


def service_cidr_update(new: Object, old: Object, errors: Errors) -> None:
    """A range of the other family can be added."""
    cidrs, had = new["spec"]["cidrs"], old["spec"]["cidrs"]
    if len(cidrs) < len(had):
        check_immutable(cidrs, had, at(_SPEC, "cidrs"), errors)
    else:
        for index, before in enumerate(had):
            check_immutable(cidrs[index], before, at(_SPEC, "cidrs", index), errors)


FORMATS = {"wildcard-host": _wildcard_host, "ingress-host": _ingress_host, "canonical-cidr": addresses.canonical_cidr}
RULES = {
    "HTTPIngressPath": _ingress_path,
    "IngressBackend": _backend,
    "NetworkPolicyPort": _port,
    "NetworkPolicyPeer": _peer,
    "IPBlock": _ip_block,
}
