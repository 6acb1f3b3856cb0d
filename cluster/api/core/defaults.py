"""Defaults of the core group's kinds that depend on other fields (Kubernetes: pkg/apis/core/v1/defaults.go).

Constant defaults are in the schema's tables. Defaults come before validation, so these functions accept any shape.
"""

import base64

from cluster.api.core.service_validation import has_any_family, is_external
from cluster.api.meta import Object, deep_copy, dict_or_empty, list_or_empty


def _drop(holder: Object, name: str) -> None:
    """Drops a struct that is not stored. A value of another type stays, for validation to report."""
    if isinstance(holder.get(name), dict):
        del holder[name]


def _service(service: Object) -> None:
    if dict_or_empty(service.get("spec")).get("type") == "LoadBalancer":
        balancer = dict_or_empty(dict_or_empty(service.get("status")).get("loadBalancer"))
        for entry in list_or_empty(balancer.get("ingress")):
            if dict_or_empty(entry).get("ip"):
                entry.setdefault("ipMode", "VIP")


def _service_spec(spec: Object) -> None:
    type = spec.get("type")
    if spec.get("sessionAffinity") == "None":
        _drop(spec, "sessionAffinityConfig")
    elif spec.get("sessionAffinity") == "ClientIP":
        client = dict_or_empty(dict_or_empty(spec.setdefault("sessionAffinityConfig", {})).setdefault("clientIP", {}))
        client.setdefault("timeoutSeconds", 10800)
    if is_external(spec):
        spec.setdefault("externalTrafficPolicy", "Cluster")
    if type == "LoadBalancer":
        spec.setdefault("allocateLoadBalancerNodePorts", True)
    if spec.get("clusterIP"):
        spec.setdefault("clusterIPs", [spec["clusterIP"]])
    if type == "ExternalName":
        if spec.get("internalTrafficPolicy") in ("Cluster", "Local"):
            del spec["internalTrafficPolicy"]
        return
    spec.setdefault("internalTrafficPolicy", "Cluster")
    policy = spec.setdefault("ipFamilyPolicy", "RequireDualStack" if has_any_family(spec) else "SingleStack")
    families = spec.setdefault("ipFamilies", ["IPv6" if ":" in str(spec.get("clusterIP")) else "IPv4"])
    if has_any_family(spec) and policy != "SingleStack" and families in (["IPv4"], ["IPv6"]):
        families.append("IPv6" if families == ["IPv4"] else "IPv4")


def _service_port(port: Object) -> None:
    if port.get("targetPort") in (None, 0, ""):
        port["targetPort"] = port.get("port", 0)
    if port.get("nodePort") == 0:
        del port["nodePort"]


def _namespace(namespace: Object) -> None:
    metadata = dict_or_empty(namespace.get("metadata"))
    if isinstance(metadata.get("name"), str):
        labels = metadata.setdefault("labels", {})
        if isinstance(labels, dict):
            labels["kubernetes.io/metadata.name"] = metadata["name"]


def _secret(secret: Object) -> None:
    """stringData is write-only: it moves into data and replaces equal keys there."""
    texts = secret.get("stringData")
    if isinstance(texts, dict) and all(isinstance(text, str) for text in texts.values()):
        del secret["stringData"]
        data = secret.setdefault("data", {}) if texts else {}
        if isinstance(data, dict):
            for key, text in texts.items():
                data[key] = base64.b64encode(text.encode()).decode()


def _service_account(account: Object) -> None:
    """A reference to a Secret keeps only its name."""
    for reference in list_or_empty(account.get("secrets")):
        for field in ("apiVersion", "kind", "namespace", "uid", "resourceVersion", "fieldPath"):
            if isinstance(dict_or_empty(reference).get(field), str):
                del reference[field]


def _node_spec(spec: Object) -> None:
    """Makes podCIDR the first of podCIDRs, and drops configSource. If the two disagree, podCIDR counts."""
    _drop(spec, "configSource")
    first, ranges = spec.get("podCIDR"), spec.get("podCIDRs", [])
    if not isinstance(ranges, list) or not all(isinstance(each, str) for each in ranges):
        return
    if first and ranges[:1] != [first]:
        spec["podCIDRs"] = [first]
    elif ranges:
        spec["podCIDR"] = ranges[0]


def _node_status(status: Object) -> None:
    _drop(status, "config")
    if "capacity" in status:
        status.setdefault("allocatable", deep_copy(status["capacity"]))


def _limit_range_item(item: Object) -> None:
    """For containers, `default` starts from `max`, and `defaultRequest` from `default` and then from `min`."""
    if item.get("type") != "Container":
        return
    for name, sources in (("default", ("max",)), ("defaultRequest", ("default", "min"))):
        found = item.get(name) or {}
        if not isinstance(found, dict):
            return
        for source in sources:
            given = item.get(source) or {}
            if isinstance(given, dict):
                found = {**deep_copy(given), **found}
        if found:
            item[name] = found


DEFAULTS = {
    "Service": _service,
    "ServiceAccount": _service_account,
    "NodeSpec": _node_spec,
    "ServiceSpec": _service_spec,
    "ServicePort": _service_port,
    "Namespace": _namespace,
    "Secret": _secret,
    "NodeStatus": _node_status,
    "LimitRangeItem": _limit_range_item,
}
"""By struct of the schema: the function that completes a value of it."""
