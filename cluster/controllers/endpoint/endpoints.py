"""Keeps the Endpoints object of each Service; `endpointslice` shares the functions about pods."""

import json
from collections.abc import Iterator
from typing import Any

from cluster.api import meta, views
from cluster.api.selectors import from_labels
from cluster.controllers import indexes
from cluster.controllers.controller import Context, Controller, fields_changed
from cluster.controllers.plan import DONE, Create, Delete, Object, Plan, Update
from cluster.controllers.reasons import decided, missed, seen
from cluster.controllers.view import View

MAX_ADDRESSES = 1000
OVER_CAPACITY = "endpoints.kubernetes.io/over-capacity"
HEADLESS = "service.kubernetes.io/headless"
MANAGED_BY = "endpoints.kubernetes.io/managed-by"
_ENDPOINT_FIELDS = (
    *("metadata.labels", "metadata.deletionTimestamp", "spec.nodeName"),
    *("status.phase", "status.podIP", "status.conditions"),
)


def has_selector(service: Object) -> bool:
    """Whether the Service's pods are found by selector (not for ExternalName)."""
    spec = service.get("spec") or {}
    return bool(spec.get("selector")) and spec.get("type") != "ExternalName"


def serving_pods(view: View, service: Object) -> list[Object]:
    """The Service's pods with an address that have not ended; terminating ones are included."""
    selector = from_labels(service["spec"].get("selector"))
    return [
        pod
        for pod in indexes.selected(view, "Pod", meta.namespace_of(service), selector)
        if views.pod_ip(pod) and not views.pod_terminal(pod)
    ]


def target_ref(pod: Object) -> dict[str, Any]:
    """The targetRef of the pod's endpoint."""
    fields = {"kind": "Pod", "namespace": meta.namespace_of(pod), "name": meta.name_of(pod), "uid": meta.uid_of(pod)}
    return {name: value for name, value in fields.items() if value}


def ports_of(service: Object, pod: Object) -> list[dict[str, Any]]:
    """The Service's ports with this pod's numbers, without named ports that the pod does not have."""
    app_protocols = [port.get("appProtocol") for port in (service["spec"].get("ports") or ())]
    result = []
    for port, app_protocol in zip(views.service_ports(service), app_protocols, strict=True):
        number = views.target_port(pod, port)
        if number is not None:
            entry: dict[str, Any] = {"name": port.name, "port": number, "protocol": port.protocol}
            if app_protocol:
                entry["appProtocol"] = app_protocol
            result.append(entry)
    return result


def hostname_of(service: Object, pod: Object) -> str:
    """The pod's host name in the subdomain of the Service, "" if it has none."""
    spec = pod["spec"]
    return str(spec.get("hostname") or "") if spec.get("subdomain") == meta.name_of(service) else ""


def headless(service: Object) -> bool:
    return bool(service["spec"].get("clusterIP") == "None")


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    namespace, name = meta.split_key(key)
    service = view.get("Service", namespace, name)
    existing = view.get("Endpoints", namespace, name)
    if service is None or meta.deleting(service):
        if existing is None or not _is_managed(existing):
            return DONE
        because = missed(view, "Service", namespace, name) if service is None else seen(service, "deleting")
        delete = Delete("Endpoints", namespace, name, uid=meta.uid_of(existing))
        return Plan((decided(delete, "dependent-collected", because, kind="Service", owner=name),))
    if not has_selector(service):
        return DONE
    subsets, over = _subsets(view, service)
    labels = {**meta.labels_of(service), MANAGED_BY: "endpoint-controller"}
    if headless(service):
        labels[HEADLESS] = ""
    annotations = {k: v for k, v in meta.annotations_of(existing or {}).items() if k != OVER_CAPACITY}
    if over:
        annotations[OVER_CAPACITY] = "truncated"
    metadata: dict[str, Any] = {"name": name, "namespace": namespace, "labels": labels}
    if annotations:
        metadata["annotations"] = annotations
    if existing is None:
        create = Create({"apiVersion": "v1", "kind": "Endpoints", "metadata": metadata, "subsets": subsets})
        return Plan((decided(create, "endpoints-created", seen(service, "created", "spec")),))
    if (
        (existing.get("subsets") or []) == subsets
        and meta.labels_of(existing) == labels
        and meta.annotations_of(existing) == annotations
    ):
        return DONE
    fresh = {**existing["metadata"], "labels": labels, "annotations": annotations}
    return Plan((Update({**existing, "metadata": fresh, "subsets": subsets}),))


def _is_managed(existing: Object) -> bool:
    """False for Endpoints that a user has created, for a Service without a selector."""
    return MANAGED_BY in meta.labels_of(existing)


def _subsets(view: View, service: Object) -> tuple[list[dict[str, Any]], bool]:
    """(subsets, whether pods were left out). Pods with the same ports share a subset."""
    public = bool(service["spec"].get("publishNotReadyAddresses"))
    pods = [pod for pod in serving_pods(view, service) if public or not meta.deleting(pod)]
    pods.sort(key=lambda pod: not (public or views.pod_ready(pod)))  # not ready ones are left out first
    groups: dict[str, dict[str, Any]] = {}
    for pod in pods[:MAX_ADDRESSES]:
        ports = ports_of(service, pod)
        if not ports and not headless(service):
            continue
        group = groups.setdefault(json.dumps(ports), {"ports": ports, "addresses": [], "notReadyAddresses": []})
        address: dict[str, Any] = {"ip": views.pod_ip(pod), "targetRef": target_ref(pod)}
        if views.pod_node(pod):
            address["nodeName"] = views.pod_node(pod)
        if hostname_of(service, pod):
            address["hostname"] = hostname_of(service, pod)
        ready = public or views.pod_ready(pod)
        group["addresses" if ready else "notReadyAddresses"].append(address)
    for group in groups.values():
        for part in ("addresses", "notReadyAddresses"):
            group[part].sort(key=lambda address: (address["ip"], address["targetRef"].get("uid", "")))
    subsets = [{name: value for name, value in groups[k].items() if value} for k in sorted(groups)]
    return subsets, len(pods) > MAX_ADDRESSES


def services_of(view: View, old: Object | None, new: Object | None) -> Iterator[str]:
    """Keys of the Services that select a changed pod, or did before the change."""
    services = [service for service in indexes.selecting(view, "Service", old, new) if has_selector(service)]
    if services and fields_changed(old, new, *_ENDPOINT_FIELDS):
        yield from map(meta.key_of, services)


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind == "Pod":
        yield from services_of(view, old, new)
    else:
        yield meta.key_of(new or old or {})


CONTROLLER = Controller(
    name="endpoints-controller",
    kinds=("Service", "Pod", "Endpoints"),
    keys=_keys,
    reconcile=reconcile,
    paced=True,
)
