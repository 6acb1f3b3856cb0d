"""Reads a CIDR with host bits, such as 10.1.2.3/8, as Kubernetes did before its release 1.36: as the whole network."""

from contextlib import suppress
from ipaddress import ip_interface
from typing import Any

from cluster.api.meta import Object

_FIELDS = ("cidr", "except", "loadBalancerSourceRanges")


def without_host_bits(obj: Object) -> Object:
    if obj["kind"] not in ("NetworkPolicy", "Service") or "spec" not in obj:
        return obj
    return {**obj, "spec": _masked(obj["spec"], "spec")}


def _masked(value: Any, field: str) -> Any:
    if isinstance(value, dict):
        return {name: _masked(inner, name) for name, inner in value.items()}
    if isinstance(value, list):
        return [_masked(item, field) for item in value]
    if isinstance(value, str) and field in _FIELDS:
        with suppress(ValueError):
            given = ip_interface(value.strip())
            if given.ip != given.network.network_address:
                return str(given.network)
    return value
