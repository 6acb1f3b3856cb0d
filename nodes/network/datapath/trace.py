"""The way that a new connection would take now, hop by hop. It changes no count and no scheduler."""

from dataclasses import asdict, dataclass, field
from itertools import pairwise
from typing import Any

from cluster.api.network_policy import Direction
from cluster.config.address_plan import is_in_cluster
from cluster.config.addresses import CLOUD, on_users_machine
from cluster.faults.rules import Corrupt, Delay, Loss, Partition, Reset, Rule, to_data
from nodes.network.datapath.routing import End, NoRoute, Route, Router
from nodes.network.datapath.shaping import FORTH, Flow, TrafficFaults
from nodes.proxy.table import ServiceAddress


@dataclass(slots=True)
class Hop:
    """`step`: balancer, service, egress, link, ingress or server. `seconds`: since the start, by mean delays."""

    step: str
    place: str
    detail: str
    seconds: float = 0.0
    faults: list[dict[str, Any]] = field(default_factory=list)
    stops: str = ""
    """How the way ends here: dropped, denied, refused or reset."""


def trace(router: Router, faults: TrafficFaults, source: End, to: ServiceAddress, now: float) -> dict[str, Any]:
    is_outer = not is_in_cluster(to.ip) or on_users_machine(to.ip) != to.ip
    if is_outer and router.leaves(to):  # on loopback the kernel makes that connection, not the router
        route = Route((source, router.end(to.ip)), source, to.port, to.protocol, leaves=True)
        return describe(router, faults, source, route, to.protocol)
    return describe(router, faults, source, router.route(source, to, now, peek=True), to.protocol)


def describe(
    router: Router, faults: TrafficFaults, source: End, route: Route | NoRoute, protocol: str
) -> dict[str, Any]:
    """{client, protocol, outcome: "open" or how it stops, hops: [...], server: [ip, port] or None}"""
    way = route.links
    if isinstance(route, Route) and route.leaves and not any(Flow(faults, way, protocol).effects):
        way = way[:1]  # the way out of the cluster is no link of it, unless a fault names its address
    links = _links(faults, way, protocol)
    if isinstance(route, NoRoute):
        place = (route.hops or (source,))[-1].machine
        hops = [*links, Hop("service", place, route.reason, stops="refused" if route.refused else "dropped")]
    else:
        server = route.hops[-1]
        sees = "outside of the cluster" if route.leaves else f"sees the client as {route.seen_as.ip}"
        service, egress = _service(route), _policy(router, route, "Egress")
        hops = [
            *([Hop("balancer", CLOUD, route.balancer)] if route.balancer else ()),
            *([*service, *egress, *links] if len(links) <= 1 else [*egress, links[0], *service, links[1]]),
            *_policy(router, route, "Ingress"),
            Hop("server", server.name, f"{server.ip}:{route.port}, {sees}"),
            *_links(faults, way[::-1], protocol),
        ]
    hops = hops[: next((at + 1 for at, hop in enumerate(hops) if hop.stops), None)]
    for before, hop in pairwise(hops):
        hop.seconds += before.seconds
    return {
        "client": source.name,
        "protocol": protocol,
        "outcome": hops[-1].stops or "open",
        "hops": [asdict(hop) for hop in hops],
        "server": [route.hops[-1].ip, route.port] if isinstance(route, Route) else None,
    }


def _service(route: Route) -> list[Hop]:
    rule, node = route.rule, route.node
    if rule is None or node is None:
        return []
    how = [f"1 of {len(rule.endpoints)}", node.balancer.scheduler_of(rule)]
    if rule.affinity_seconds:
        how.append("session affinity")
    if rule.all_endpoints:
        how.append(f"{'local' if rule.local else 'closest'} of {len(rule.all_endpoints)}")
    detail = f"{rule.service} {rule.key.ip}:{rule.key.port} -> {route.hops[-1].ip}:{route.port} ({', '.join(how)})"
    return [Hop("service", node.name, detail)]


def _policy(router: Router, route: Route, direction: Direction) -> list[Hop]:
    decision = router.decide(route, direction)
    place = route.hops[0 if direction == "Egress" else -1].machine
    hop = Hop(direction.lower(), place, decision.reason, stops="" if decision.allowed else "denied")
    return [hop] if decision.reason else []


def _links(faults: TrafficFaults, hops: tuple[End, ...], protocol: str) -> list[Hop]:
    """A rule between the two ends of a longer way is shown on its last link."""

    def acting(way: tuple[End, ...]) -> set[str]:
        return {rule.id for rule, _ in Flow(faults, way, protocol).effects[FORTH]}

    by_link = [acting(pair) for pair in pairwise(hops)]
    if by_link:
        by_link[-1] |= acting(hops).difference(*by_link)
    return [_link(faults, *pair, ids) for pair, ids in zip(pairwise(hops), by_link, strict=True)]


def _link(faults: TrafficFaults, src: End, dst: End, ids: set[str]) -> Hop:
    rules = [r for r in faults.rules.rules if r.id in ids]
    seconds = sum(rule.seconds for rule in rules if isinstance(rule, Delay))
    stops = min(filter(None, map(_stops, rules)), default="")
    return Hop("link", f"{src.machine} -> {dst.machine}", "", seconds, [to_data(rule) for rule in rules], stops)


def _stops(rule: Rule) -> str:
    if isinstance(rule, Partition) or (isinstance(rule, Loss | Corrupt) and rule.probability == 1):
        return "dropped"
    return "reset" if isinstance(rule, Reset) and rule.probability == 1 else ""
