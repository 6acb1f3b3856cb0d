"""Defaults of the core group's kinds that depend on other fields (Kubernetes: pkg/apis/core/v1/defaults.go).

Constant defaults are in the schema's tables. Defaults come before validation, so these functions accept any shape.
"""

from __future__ import annotations

import base64

from cluster.api.core._pod_defaults import labels_from_template as labels_from_template
from cluster.api.core._pod_defaults import pull_policy as pull_policy
from cluster.api.meta import Object, deep_copy, dict_or_empty


def _service_spec(spec: Object) -> None:
    type = spec.get("type")
    if spec.get("sessionAffinity") == "ClientIP":
        client = dict_or_empty(dict_or_empty(spec.setdefault("sessionAffinityConfig", {})).setdefault("clientIP", {}))
        client.setdefault("timeoutSeconds", 10800)
    if type in ("NodePort", "LoadBalancer") or spec.get("externalIPs"):
        spec.setdefault("externalTrafficPolicy", "Cluster")
    if type == "LoadBalancer":
        spec.setdefault("allocateLoadBalancerNodePorts", True)
    if type != "ExternalName":
        spec.setdefault("internalTrafficPolicy", "Cluster")
        spec.setdefault("ipFamilies", ["IPv4"])
        spec.setdefault("ipFamilyPolicy", "SingleStack")
        if spec.get("clusterIP"):
            spec.setdefault("clusterIPs", [spec["clusterIP"]])


def _service_port(port: Object) -> None:
    if "port" in port and port.get("targetPort") in (None, 0, ""):
        port["targetPort"] = port["port"]
    if port.get("nodePort") == 0:
        del port["nodePort"]


def _namespace(namespace: Object) -> None:
    metadata = dict_or_empty(namespace.get("metadata"))
    if isinstance(metadata.get("name"), str):
        labels = metadata.setdefault("labels", {})
        if isinstance(labels, dict):
            labels.setdefault("kubernetes.io/metadata.name", metadata["name"])


def _secret(secret: Object) -> None:
    """stringData is write-only: it moves into data and replaces equal keys there."""
    texts = secret.get("stringData")
    if isinstance(texts, dict) and all(isinstance(text, str) for text in texts.values()):
        del secret["stringData"]
        data = secret.setdefault("data", {}) if texts else {}
        if isinstance(data, dict):
            for key, text in texts.items():
                data[key] = base64.b64encode(text.encode()).decode()


def _node_status(status: Object) -> None:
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
    "ServiceSpec": _service_spec,
    "ServicePort": _service_port,
    "Namespace": _namespace,
    "Secret": _secret,
    "NodeStatus": _node_status,
    "LimitRangeItem": _limit_range_item,
}
"""By struct of the schema: the function that completes a value of it."""
