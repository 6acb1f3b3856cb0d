"""Validation of EndpointSlices (Kubernetes: pkg/apis/discovery/validation).

Unlike Kubernetes, loopback addresses are valid endpoints: every machine of this cluster lives in 127.0.0.0/8.
"""

from cluster.api.meta import Object
from cluster.api.validation import addresses, formats
from cluster.api.validation.field_errors import ROOT, Errors, at
from cluster.api.validation.field_validation import check_immutable, unique_names

MAX_ENDPOINTS = 1000
MAX_ADDRESSES = 100


def endpoint_slice(obj: Object, errors: Errors) -> None:
    type = obj["addressType"]
    for index, endpoint in enumerate(obj.get("endpoints") or ()):
        for number, address in enumerate(endpoint["addresses"]):
            if type == "FQDN" and not address:
                errors.required(at(ROOT, "endpoints", index, "addresses", number))
            elif type in ("IPv4", "IPv6") and addresses.family_of(address) != type and not formats.ip(address):
                errors.invalid(at(ROOT, "endpoints", index, "addresses"), address, f"must be an {type} address")
            elif wrong := _wrong_address(address, type):
                errors.invalid(at(ROOT, "endpoints", index, "addresses", number), address, wrong)
        for name, hints in endpoint.get("hints", {}).items():
            unique_names(hints, at(ROOT, "endpoints", index, "hints", name), errors)
    unique_names(obj.get("ports") or (), at(ROOT, "ports"), errors)


def _wrong_address(address: str, type: str) -> str | None:
    if type == "FQDN":
        return addresses.domain_name(address)
    return addresses.endpoint_ip(address) if type in ("IPv4", "IPv6") else None


def without_topology(endpoint: Object) -> None:
    """The field cannot be written in this version."""
    if isinstance(endpoint.get("deprecatedTopology"), dict):
        del endpoint["deprecatedTopology"]


def endpoint_slice_update(new: Object, old: Object, errors: Errors) -> None:
    check_immutable(new["addressType"], old["addressType"], at(ROOT, "addressType"), errors)
