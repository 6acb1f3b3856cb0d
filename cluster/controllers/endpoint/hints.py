"""Hints that keep a Service's traffic near its clients: `trafficDistribution`, and the topology mode Auto."""

import math
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from fractions import Fraction
from typing import Any

from cluster.api import meta, views
from cluster.controllers.plan import Object
from cluster.controllers.view import View

TOPOLOGY_MODE = "service.kubernetes.io/topology-mode"
CONTROL_PLANE = "node-role.kubernetes.io/control-plane"
MAX_LOAD = Fraction(6, 5)
"""Of an endpoint, as a multiple of its fair share."""


def is_automatic(service: Object) -> bool:
    return meta.annotations_of(service).get(TOPOLOGY_MODE) in ("Auto", "auto")


def add_hints(view: View, service: Object, endpoints: Iterable[dict[str, Any]]) -> None:
    ready = [endpoint for endpoint in endpoints if endpoint["conditions"]["ready"]]
    distribution = service["spec"].get("trafficDistribution")
    if is_automatic(service):
        _share_out(sorted(ready, key=lambda endpoint: endpoint["addresses"]), capacities(view))
    elif distribution in ("PreferClose", "PreferSameZone", "PreferSameNode"):
        for endpoint in ready:
            if "zone" in endpoint:
                endpoint["hints"] = {"forZones": [{"name": endpoint["zone"]}]}
            if distribution == "PreferSameNode" and "nodeName" in endpoint:
                endpoint.setdefault("hints", {})["forNodes"] = [{"name": endpoint["nodeName"]}]


def capacity(node: Object | None) -> tuple[str, int] | None:
    """Zone and CPU of a node from which traffic is expected."""
    if node is None or not views.node_ready(node) or CONTROL_PLANE in meta.labels_of(node):
        return None
    return views.node_zone(node), views.node_allocatable(node).get("cpu", 0)


def capacities(view: View) -> dict[tuple[str, int] | None, int]:
    """Returns the number of nodes with each `capacity`."""
    return view.count_by_value("Node", _capacity)


def _capacity(node: Object) -> tuple[tuple[str, int] | None]:
    return (capacity(node),)


def _share_out(endpoints: Sequence[dict[str, Any]], nodes: Mapping[tuple[str, int] | None, int]) -> None:
    """Each zone gets endpoints by its share of the CPU, its own first. No hints if that would overload one."""
    cpu: Counter[str] = Counter()
    for zone, amount in filter(None, nodes):
        if not zone or not amount:
            return
        cpu[zone] += amount * nodes[zone, amount]
    fair = {zone: Fraction(len(endpoints) * cpu[zone], cpu.total()) for zone in sorted(cpu)}
    room = Counter({zone: math.ceil(share / MAX_LOAD) for zone, share in fair.items()})
    if len(cpu) < 2 or room.total() > len(endpoints) or not all("zone" in endpoint for endpoint in endpoints):
        return
    own = Counter(endpoint["zone"] for endpoint in endpoints)
    while room.total() < len(endpoints):
        room[max(fair, key=lambda zone: (fair[zone] - room[zone], own[zone]))] += 1
    lacking = (room - own).elements()
    for endpoint in endpoints:
        room[endpoint["zone"]] -= 1
        zone = endpoint["zone"] if room[endpoint["zone"]] >= 0 else next(lacking)
        endpoint["hints"] = {"forZones": [{"name": zone}]}
