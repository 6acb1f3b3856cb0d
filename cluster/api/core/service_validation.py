"""Validates Services (Kubernetes: pkg/apis/core/validation, and the allocator's rules for IP families).

This cluster has addresses of the family IPv4 only.
"""

from cluster.api.meta import Object, annotations_of
from cluster.api.validation import addresses as address_rules
from cluster.api.validation import formats
from cluster.api.validation.field_errors import ROOT, Errors, MapKey, Path, at

_SPEC = at(ROOT, "spec")
_ANNOTATIONS = at(ROOT, "metadata", "annotations")
_SOURCE_RANGES = "service.beta.kubernetes.io/load-balancer-source-ranges"
TOPOLOGY_HINTS, TOPOLOGY_MODE = "service.kubernetes.io/topology-aware-hints", "service.kubernetes.io/topology-mode"
_ONLY_BALANCERS = "may only be used when `type` is 'LoadBalancer'"


def has_node_ports(spec: Object) -> bool:
    return spec.get("type") in ("NodePort", "LoadBalancer")


def is_external(spec: Object) -> bool:
    """Returns whether the Service can be reached from outside the cluster."""
    return has_node_ports(spec) or (spec.get("type") == "ClusterIP" and bool(spec.get("externalIPs")))


def has_health_port(spec: Object) -> bool:
    return spec.get("type") == "LoadBalancer" and spec.get("externalTrafficPolicy") == "Local"


def has_any_family(spec: Object) -> bool:
    """Returns whether the Service needs no address of the cluster, neither its own nor those of pods."""
    return spec.get("clusterIP") == "None" and not spec.get("selector")


def service(obj: Object, errors: Errors) -> None:
    spec, annotations = obj["spec"], annotations_of(obj)
    type, headless = spec["type"], spec.get("clusterIP") == "None"
    if not spec.get("ports") and not headless and type != "ExternalName":
        errors.required(at(_SPEC, "ports"))
    if type == "ExternalName":
        _external_name(spec, errors)
    else:
        _cluster_ips(spec, errors)
    if headless and has_node_ports(spec):
        errors.invalid(at(_SPEC, "clusterIPs", 0), "None", f"may not be set to 'None' for {type} services")
    _ports(spec, errors)
    _traffic_policy(spec, errors)
    for name in ("allocateLoadBalancerNodePorts", "loadBalancerClass"):
        if name in spec and type != "LoadBalancer":
            errors.forbidden(at(_SPEC, name), _ONLY_BALANCERS)
    if type == "LoadBalancer" and "loadBalancerClass" in spec:
        if wrong := formats.qualified_name(spec["loadBalancerClass"]):
            errors.invalid(at(_SPEC, "loadBalancerClass"), spec["loadBalancerClass"], wrong)
    _source_ranges(spec, annotations.get(_SOURCE_RANGES), errors)
    if len({annotations[key] for key in (TOPOLOGY_HINTS, TOPOLOGY_MODE) if key in annotations}) > 1:
        text = f"must match annotations[{TOPOLOGY_HINTS}] when both are specified"
        errors.invalid(at(_ANNOTATIONS, MapKey(TOPOLOGY_MODE)), annotations[TOPOLOGY_MODE], text)


def _external_name(spec: Object, errors: Errors) -> None:
    for name in ("clusterIPs", "ipFamilies", "ipFamilyPolicy"):
        if name in spec:
            errors.discard(at(_SPEC, name))
            errors.forbidden(at(_SPEC, name), "may not be set for ExternalName services")
    name = spec.get("externalName", "").removesuffix(".")
    if not name:
        errors.required(at(_SPEC, "externalName"))
    elif wrong := formats.dns_subdomain(name):
        errors.invalid(at(_SPEC, "externalName"), name, wrong)


def _cluster_ips(spec: Object, errors: Errors) -> None:
    addresses, families, path = spec.get("clusterIPs", []), spec.get("ipFamilies", []), at(_SPEC, "clusterIPs")
    before = len(errors.found)
    if addresses and addresses[0] != spec.get("clusterIP"):
        text = "element [0] must match clusterIP" if "clusterIP" in spec else "must be empty without `clusterIP`"
        errors.invalid(path, addresses, text)
    for index, address in enumerate(addresses):
        if (index, address) == (0, "None"):
            if len(addresses) > 1:
                errors.invalid(path, addresses, "'None' must be the first and only value")
        elif wrong := formats.ip(address):
            errors.invalid(at(path, index), address, wrong)
    if len(addresses) > 2 or len(errors.found) == before:
        if wrong := address_rules.one_for_each_family(addresses):
            errors.invalid(path, addresses, wrong)
    for index, family in enumerate(families):
        if family in families[:index]:
            errors.duplicate(at(_SPEC, "ipFamilies", index), family)
        address = addresses[index] if index < len(addresses) else ""
        if family in ("IPv4", "IPv6") and not formats.ip(address) and address_rules.family_of(address) != family:
            errors.invalid(
                at(path, index), address, f"expected an {family} value as indicated by `ipFamilies[{index}]`"
            )
    if len(errors.found) == before and set(families) <= {"IPv4", "IPv6"}:
        _families(spec, addresses, families, errors)


def _families(spec: Object, addresses: list[str], families: list[str], errors: Errors) -> None:
    policy, path = spec.get("ipFamilyPolicy"), at(_SPEC, "ipFamilyPolicy")
    if policy == "SingleStack" and 2 in (len(addresses), len(families)):
        errors.invalid(path, policy, "must be 'RequireDualStack' or 'PreferDualStack' for two IP families")
    if has_any_family(spec):
        return
    foreign = [index for index, address in enumerate(addresses) if ":" in address]
    for index in foreign:
        errors.invalid(at(_SPEC, "clusterIPs", index), addresses, "IPv6 is not configured on this cluster")
    if policy == "RequireDualStack" and not foreign:
        errors.invalid(path, policy, "this cluster is not configured for dual-stack services")
    if "IPv6" in families and not foreign and (policy, len(families)) != ("SingleStack", 2):
        errors.invalid(at(_SPEC, "ipFamilies", families.index("IPv6")), "IPv6", "not configured on this cluster")


def port_names(ports: list[Object], path: Path, errors: Errors, unique: bool = True) -> None:
    """Checks that each of several ports has a name."""
    names = set()
    for index, port in enumerate(ports if len(ports) > 1 else ()):
        name = port.get("name")
        if not name:
            errors.required(at(path, index, "name"))
        elif unique and name in names:
            errors.duplicate(at(path, index, "name"), name)
        names.add(name)


def _ports(spec: Object, errors: Errors) -> None:
    ports, taken = spec.get("ports") or [], set()
    port_names(ports, at(_SPEC, "ports"), errors)
    for index, port in enumerate(ports):
        number, place = port.get("nodePort"), at(_SPEC, "ports", index, "nodePort")
        if number and spec["type"] == "ClusterIP":
            errors.forbidden(place, "may not be used when `type` is 'ClusterIP'")
        if number and (number, port["protocol"]) in taken:
            errors.duplicate(place, number)
        taken.add((number, port["protocol"]))


def _traffic_policy(spec: Object, errors: Errors) -> None:
    policy, path = spec.get("externalTrafficPolicy"), at(_SPEC, "externalTrafficPolicy")
    if policy and not is_external(spec):
        errors.invalid(path, policy, "may only be set for externally-accessible services")
    elif policy not in (None, "Cluster", "Local"):
        errors.unsupported(path, policy, ("Cluster", "Local"))
    if spec.get("healthCheckNodePort") and not has_health_port(spec):
        text = "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'"
        errors.invalid(at(_SPEC, "healthCheckNodePort"), spec["healthCheckNodePort"], text)


def _source_ranges(spec: Object, annotation: str | None, errors: Errors) -> None:
    if ranges := spec.get("loadBalancerSourceRanges"):
        path = at(_SPEC, "LoadBalancerSourceRanges")
        places = [at(path, index) for index in range(len(ranges))]
    elif annotation is not None:
        path, ranges = at(_ANNOTATIONS, MapKey(_SOURCE_RANGES)), annotation.split(",") if annotation.strip() else []
        places = [path] * len(ranges)
    else:
        return
    if spec["type"] != "LoadBalancer":
        errors.forbidden(path, _ONLY_BALANCERS)
    for place, text in zip(places, ranges, strict=True):
        if wrong := formats.cidr(text.strip()):
            errors.invalid(place, text.strip(), wrong)


def service_update(new: Object, old: Object, errors: Errors) -> None:
    """Checks that the addresses, the class of the load balancer and the port for its checks stay as long as the type
    has them."""
    spec, was, text = new["spec"], old["spec"], "may not change once set"
    if "ExternalName" not in (spec["type"], was["type"]) and was.get("clusterIP"):
        if spec.get("clusterIP") != was["clusterIP"]:
            errors.invalid(at(_SPEC, "clusterIPs", 0), spec.get("clusterIPs"), text)
    if spec["type"] == was["type"] == "LoadBalancer" and spec.get("loadBalancerClass") != was.get("loadBalancerClass"):
        errors.invalid(at(_SPEC, "loadBalancerClass"), spec.get("loadBalancerClass"), text)
    if has_health_port(spec) and has_health_port(was) and was.get("healthCheckNodePort"):
        if spec.get("healthCheckNodePort") != was["healthCheckNodePort"]:
            errors.forbidden(at(_SPEC, "healthCheckNodePort"), "field is immutable")


def service_status_update(new: Object, old: Object, errors: Errors) -> None:
    entries = ((new.get("status") or {}).get("loadBalancer") or {}).get("ingress") or ()
    if entries == (((old.get("status") or {}).get("loadBalancer") or {}).get("ingress") or ()):
        return
    path = at(ROOT, "status", "loadBalancer", "ingress")
    if entries and new["spec"]["type"] != "LoadBalancer":
        errors.forbidden(path, "may only be used when `spec.type` is 'LoadBalancer'")
    for index, entry in enumerate(entries):
        if "ipMode" in entry and not entry.get("ip"):
            errors.forbidden(at(path, index, "ipMode"), "may not be specified when `ip` is not set")
