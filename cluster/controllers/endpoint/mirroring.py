"""Copies the hand-made Endpoints of a Service without a selector into EndpointSlices, which proxies read."""

import json
from collections.abc import Iterator
from typing import Any

from cluster.api import meta
from cluster.controllers.controller import Context, Controller
from cluster.controllers.endpoint.endpoints import MAX_ADDRESSES
from cluster.controllers.endpoint.endpointslice import MANAGED_BY, SERVICE_NAME
from cluster.controllers.plan import DONE, Create, Delete, Object, Plan, PlanBuilder, Update
from cluster.controllers.view import View

MANAGER = "endpointslicemirroring-controller.k8s.io"
SKIP = "endpointslice.kubernetes.io/skip-mirror"


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    namespace, name = meta.split_key(key)
    source, service = view.get("Endpoints", namespace, name), view.get("Service", namespace, name)
    if source is None or meta.deleting(source):
        return DONE  # the garbage collector deletes its slices
    mirrored = (
        service is not None and not service["spec"].get("selector") and meta.labels_of(source).get(SKIP) != "true"
    )
    owned = view.owned_by(meta.uid_of(source), "EndpointSlice")
    existing = {meta.name_of(each): each for each in owned if meta.labels_of(each).get(MANAGED_BY) == MANAGER}
    plan = PlanBuilder()
    for wanted in _slices(source) if mirrored else ():
        found = existing.pop(meta.name_of(wanted), None)
        if found is None:
            plan.add(Create(wanted))
        elif _content(found) != _content(wanted):
            plan.add(Update({**wanted, "metadata": {**found["metadata"], "labels": meta.labels_of(wanted)}}))
    for each in existing.values():
        if not meta.deleting(each):
            plan.add(Delete("EndpointSlice", namespace, meta.name_of(each), uid=meta.uid_of(each)))
    return plan.build()


def _content(each: Object) -> tuple[Any, ...]:
    return each.get("endpoints") or [], each.get("ports") or [], meta.labels_of(each)


def _slices(source: Object) -> Iterator[Object]:
    """One for each address family and set of ports."""
    groups: dict[tuple[str, str], dict[str, Object]] = {}
    for subset in source.get("subsets") or ():
        ports = json.dumps([{"name": "", "protocol": "TCP", **port} for port in subset.get("ports") or ()])
        for part, ready in (("addresses", True), ("notReadyAddresses", False)):
            for address in subset.get(part) or ():
                rest = {name: address[name] for name in ("hostname", "nodeName", "targetRef") if address.get(name)}
                group = groups.setdefault(("IPv6" if ":" in address["ip"] else "IPv4", ports), {})
                group.setdefault(address["ip"], {"addresses": [address["ip"]], "conditions": {"ready": ready}, **rest})
    for (family, ports), endpoints in groups.items():
        suffix = meta.template_hash({"endpoints": meta.uid_of(source), "family": family, "ports": ports})
        yield {
            "apiVersion": "discovery.k8s.io/v1",
            "kind": "EndpointSlice",
            "metadata": {
                "name": f"{meta.name_of(source)}-{suffix}",
                "generateName": f"{meta.name_of(source)}-",
                "namespace": meta.namespace_of(source),
                "labels": {**meta.labels_of(source), SERVICE_NAME: meta.name_of(source), MANAGED_BY: MANAGER},
                "ownerReferences": [meta.owner_reference(source)],
            },
            "addressType": family,
            "endpoints": list(endpoints.values())[:MAX_ADDRESSES],
            "ports": json.loads(ports),
        }


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    for each in filter(None, (old, new)):
        if kind != "EndpointSlice":
            yield meta.key_of(each)
        elif meta.labels_of(each).get(MANAGED_BY) == MANAGER:
            yield f"{meta.namespace_of(each)}/{meta.labels_of(each).get(SERVICE_NAME, '')}"


CONTROLLER = Controller(
    name="endpointslicemirroring-controller",
    kinds=("Service", "Endpoints", "EndpointSlice"),
    keys=_keys,
    reconcile=reconcile,
)
