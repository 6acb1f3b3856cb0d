"""Keeps the EndpointSlices of each Service, with as few changes as possible: every proxy gets each changed slice."""

import json
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

from cluster.api import meta, views
from cluster.controllers import indexes
from cluster.controllers.controller import Context, Controller
from cluster.controllers.endpoint.endpoints import (
    HEADLESS,
    has_selector,
    headless,
    hostname_of,
    ports_of,
    services_of,
    serving_pods,
    target_ref,
)
from cluster.controllers.endpoint.hints import add_hints, capacities, capacity, is_automatic
from cluster.controllers.endpoint.reasons import with_reason
from cluster.controllers.plan import DONE, Create, Delete, Object, Plan, PlanBuilder, Update
from cluster.controllers.view import View

MAX_ENDPOINTS = 100
SERVICE_NAME = "kubernetes.io/service-name"
MANAGED_BY = "endpointslice.kubernetes.io/managed-by"
MANAGER = "endpointslice-controller.k8s.io"

Endpoint = dict[str, Any]


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    namespace, name = meta.split_key(key)
    service = view.get("Service", namespace, name)
    if service is None or meta.deleting(service):
        return DONE  # the garbage collector deletes the slices of a deleted Service
    if not has_selector(service):
        return Plan(tuple(with_reason(view, service, _removal(each)) for each in slices_of(view, service)))
    plan = PlanBuilder()
    # An empty slice shows that there are no endpoints, rather than that the controller has not run.
    desired = _desired_endpoints(view, service) or {"[]": {}}
    existing = slices_of(view, service)
    names = {meta.name_of(each) for each in existing}
    slices: dict[str, list[Object]] = {ports: [] for ports in sorted(desired)}
    others: list[Object] = []
    for each in existing:
        slices.get(json.dumps(each.get("ports") or []), others).append(each)
    for ports, found in slices.items():
        if not found and others:
            found.append(others.pop(0))  # reused, so that the Service always has a slice
        _pack(plan, service, _Group(ports, desired[ports], found), names)
    for each in others:
        plan.add(_removal(each))
    plan.actions = [with_reason(view, service, write) for write in plan.actions]
    return replace(plan.build(), _counted=sum(capacities(view).values()) if is_automatic(service) else 0)


@dataclass(frozen=True, slots=True)
class _Group:
    """Pods with the same ports (as JSON): the desired endpoints by identity, and the existing slices."""

    ports: str
    desired: dict[str, Endpoint]
    slices: list[Object]


def slices_of(view: View, service: Object) -> list[Object]:
    """This controller's slices of the Service, without those of an earlier Service of the same name."""
    return [
        each
        for each in view.owned_by(meta.uid_of(service), "EndpointSlice")
        if meta.labels_of(each).get(MANAGED_BY) == MANAGER and not meta.deleting(each)
    ]


def _desired_endpoints(view: View, service: Object) -> dict[str, dict[str, Endpoint]]:
    """ports (as JSON) -> identity -> endpoint."""
    result: dict[str, dict[str, Endpoint]] = {}
    for pod in serving_pods(view, service):
        ports = ports_of(service, pod)
        if ports or headless(service):
            endpoint = _endpoint(view, service, pod)
            result.setdefault(json.dumps(ports), {})[_identity(endpoint)] = endpoint
    add_hints(view, service, (endpoint for group in result.values() for endpoint in group.values()))
    return result


def _identity(endpoint: Endpoint) -> str:
    return f"{endpoint['addresses'][0]}/{(endpoint.get('targetRef') or {}).get('uid', '')}"


def _endpoint(view: View, service: Object, pod: Object) -> Endpoint:
    serving, terminating = views.pod_ready(pod), meta.deleting(pod)
    public = bool(service["spec"].get("publishNotReadyAddresses"))
    endpoint: Endpoint = {
        "addresses": [views.pod_ip(pod)],
        "conditions": {
            "ready": public or (serving and not terminating),
            "serving": serving,
            "terminating": terminating,
        },
        "targetRef": target_ref(pod),
    }
    if views.pod_node(pod):
        endpoint["nodeName"] = views.pod_node(pod)
        node = view.get("Node", "", views.pod_node(pod))
        if node is not None and views.node_zone(node):
            endpoint["zone"] = views.node_zone(node)
    if hostname_of(service, pod):
        endpoint["hostname"] = hostname_of(service, pod)
    return endpoint


def _pack(plan: PlanBuilder, service: Object, group: _Group, names: set[str]) -> None:
    """Endpoints stay in their slice. New ones fill slices that change anyway, then the fullest, then new slices."""
    missing = dict(group.desired)
    kept: list[tuple[Object, list[Endpoint]]] = []
    for each in group.slices:
        stay = [missing.pop(_identity(e)) for e in each.get("endpoints") or [] if _identity(e) in missing]
        kept.append((each, stay))
    kept.sort(key=lambda entry: ((entry[0].get("endpoints") or []) == entry[1], -len(entry[1])))
    to_add = [missing[identity] for identity in sorted(missing)]
    one_empty = not group.desired
    for each, endpoints in kept:
        room = MAX_ENDPOINTS - len(endpoints)
        endpoints, to_add = endpoints + to_add[:room], to_add[room:]
        if not endpoints and not one_empty:
            plan.add(_removal(each))
            continue
        one_empty = False
        _change(plan, service, each, endpoints, json.loads(group.ports))
    while to_add or (one_empty and not kept):
        plan.add(Create(_new_slice(service, group.ports, to_add[:MAX_ENDPOINTS], names)))
        to_add, one_empty = to_add[MAX_ENDPOINTS:], False


def _change(
    plan: PlanBuilder, service: Object, each: Object, endpoints: list[Endpoint], ports: list[dict[str, Any]]
) -> None:
    labels = _labels(service)
    same = (each.get("endpoints") or []) == endpoints and (each.get("ports") or []) == ports
    if not same or meta.labels_of(each) != labels:
        metadata = {**each["metadata"], "labels": labels}
        plan.add(Update({**each, "metadata": metadata, "endpoints": endpoints, "ports": ports}))


def _new_slice(service: Object, ports: str, endpoints: list[Endpoint], names: set[str]) -> Object:
    """Its name is derived from Service, ports and number, so that a repeated create has no effect."""
    number = 0
    while True:
        suffix = meta.template_hash({"service": meta.uid_of(service), "ports": ports, "number": number})
        name = f"{meta.name_of(service)}-{suffix}"
        if name not in names:
            break
        number += 1
    names.add(name)
    return {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {
            "name": name,
            "generateName": f"{meta.name_of(service)}-",
            "namespace": meta.namespace_of(service),
            "labels": _labels(service),
            "ownerReferences": [meta.owner_reference(service)],
        },
        "addressType": "IPv4",
        "endpoints": endpoints,
        "ports": json.loads(ports),
    }


def _labels(service: Object) -> dict[str, str]:
    labels = {**meta.labels_of(service), SERVICE_NAME: meta.name_of(service), MANAGED_BY: MANAGER}
    return {**labels, HEADLESS: ""} if headless(service) else labels


def _removal(each: Object) -> Delete:
    return Delete("EndpointSlice", meta.namespace_of(each), meta.name_of(each), uid=meta.uid_of(each))


def _automatic(service: Object) -> tuple[bool]:
    return (is_automatic(service),)


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind == "Node" and capacity(old) != capacity(new):
        yield from map(meta.key_of, view.by_index("Service", _automatic, True))
    if kind == "Pod":
        yield from services_of(view, old, new)
    elif kind == "Service":
        yield meta.key_of(new or old or {})
    elif kind == "EndpointSlice":
        for each in (old, new):
            if each is not None and meta.labels_of(each).get(MANAGED_BY) == MANAGER:
                yield f"{meta.namespace_of(each)}/{meta.labels_of(each).get(SERVICE_NAME, '')}"
    elif kind == "Node" and new is not None and (old is None or views.node_zone(old) != views.node_zone(new)):
        if views.node_zone(new):
            for pod in indexes.on_node(view, "Pod", meta.name_of(new)):
                yield from services_of(view, None, pod)


CONTROLLER = Controller(
    name="endpointslice-controller",
    kinds=("Service", "Pod", "EndpointSlice", "Node"),
    keys=_keys,
    reconcile=reconcile,
    paced=True,
)
