"""Completes the update of a Service from the stored one: what was allocated stays, and what its new type cannot have
goes (Kubernetes: patchAllocatedValues, dropTypeDependentFields). This comes before validation, so it accepts any shape.
"""

from collections.abc import Callable, Mapping

from cluster.api.core.service_validation import has_health_port, has_node_ports, is_external
from cluster.api.meta import Object, list_or_empty


def _has_address(spec: Object) -> bool:
    return bool(spec["type"] != "ExternalName")


def _is_balanced(spec: Object) -> bool:
    return bool(spec["type"] == "LoadBalancer")


_NEEDED: Mapping[str, Callable[[Object], bool]] = {
    **dict.fromkeys(("clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy"), _has_address),
    **dict.fromkeys(("allocateLoadBalancerNodePorts", "loadBalancerClass"), _is_balanced),
    "externalTrafficPolicy": is_external,
    "healthCheckNodePort": has_health_port,
}
"""The fields that depend on the type, and whether a spec has a use for them."""
_KEPT = ("clusterIP", "ipFamilyPolicy", "healthCheckNodePort")


def complete_update(new: Object, old: Object) -> Object:
    if new.get("spec") is None:
        new = {**new, "spec": {}}
    if type(new["spec"]) is not dict:
        return new
    spec, had = ({**each, "type": each.get("type") or "ClusterIP"} for each in (new["spec"], old.get("spec") or {}))
    for name, needed in _NEEDED.items():
        if name not in had or not needed(had):
            continue
        if not needed(spec) and spec.get(name) == had[name]:
            del spec[name]
        elif needed(spec) and name in _KEPT and not spec.get(name):
            spec[name] = had[name]
    if spec.get("clusterIP") != had.get("clusterIP") and spec.get("clusterIPs") == had.get("clusterIPs"):
        spec.pop("clusterIPs", None)  # the client knows only clusterIP
    if spec.get("ipFamilyPolicy") == "SingleStack" and spec.get("ipFamilies") == had.get("ipFamilies") == _BOTH:
        spec["ipFamilies"] = _BOTH[:1]
    ports = list_or_empty(spec.get("ports"))
    if has_node_ports(had) and ports and all(type(port) is dict for port in ports):
        spec["ports"] = _node_ports(ports, had.get("ports") or [], has_node_ports(spec))
    if not _is_balanced(spec) and (new.get("status") or {}).get("loadBalancer"):
        new = {**new, "status": {**new["status"], "loadBalancer": {}}}
    return {**new, "spec": spec}


_BOTH = ["IPv4", "IPv6"]


def _node_ports(ports: list[Object], had: list[Object], needed: bool) -> list[Object]:
    """A port without a node port gets that of the stored port with its name."""
    given, held = ([port["nodePort"] for port in each if port.get("nodePort")] for each in (ports, had))
    if not needed:
        unchanged = all(number in held for number in given)
        return [{k: v for k, v in port.items() if k != "nodePort"} for port in ports] if unchanged else ports
    free = {port.get("name") or "": port["nodePort"] for port in had if port.get("nodePort", 0) not in (0, *given)}
    kept = (port.get("nodePort") or free.get(str(port.get("name") or "")) for port in ports)
    return [{**port, "nodePort": number} if number else port for port, number in zip(ports, kept, strict=True)]
