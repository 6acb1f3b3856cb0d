"""Compares what the hub believes of a member with what is true."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

from cluster.api.meta import Object, condition, deleting
from cluster.config.cluster_names import HUB, cluster_of, split
from cluster.faults.rules import Link, Partition, Rule
from cluster.federation.api import names
from cluster.world.interface import HostStatus

LinkState = Literal["open", "impaired", "partly cut", "cut one way", "cut"]


@dataclass(frozen=True, slots=True)
class MemberStatus:
    """A member at one moment. The first four fields are what the hub believes, and the others what is true.

    `registration` is "unknown" while the hub does not answer, and the counts of nodes are None while the member does
    not. `link` describes the faults between the hub and the member."""

    registration: Literal["joined", "leaving", "left", "unknown"]
    mode: str
    ready: str
    taints: tuple[str, ...]
    hosts_running: int
    hosts: int
    link: LinkState
    nodes_ready: int | None
    nodes: int | None


def describe(
    name: str,
    clusters: Mapping[str, Object] | None,
    nodes: Sequence[Object] | None,
    hosts: Mapping[str, HostStatus],
    rules: Sequence[Rule],
) -> MemberStatus:
    """Returns the status of one member. `hosts` and `rules` are those of the whole world."""
    cluster = (clusters or {}).get(name)
    spec = (cluster or {}).get("spec") or {}
    own = [status for host, status in hosts.items() if cluster_of(host) == name]
    return MemberStatus(
        "unknown" if clusters is None else "left" if cluster is None else "leaving" if deleting(cluster) else "joined",
        spec.get("syncMode", ""),
        names.readiness(cluster) if cluster else "",
        tuple(f"{taint['key']}:{taint['effect']}" for taint in spec.get("taints") or ()),
        sum(status.state == "running" for status in own),
        len(own),
        _link(name, hosts, rules),
        None if nodes is None else sum((condition(node, "Ready") or {}).get("status") == "True" for node in nodes),
        None if nodes is None else len(nodes),
    )


def _link(name: str, hosts: Mapping[str, HostStatus], rules: Sequence[Rule]) -> LinkState:
    """Judges the links on which the member's Works travel: its agents' if it has any, or else the manager's."""

    def of(cluster: str, component: str) -> list[tuple[str, str]]:
        return [
            (host, status.machine)
            for host, status in hosts.items()
            if cluster_of(host) == cluster and split(host)[1].rpartition("-")[0] == component
        ]

    agents = of(name, "federation-agent")
    clients, servers = agents or of(HUB, "federation-manager"), of(HUB if agents else name, "apiserver")
    there = [Link(*client, *server) for client in clients for server in servers]
    back = [Link(*server, *client) for client in clients for server in servers]
    cuts = [rule for rule in rules if isinstance(rule, Partition) and not rule.kinds]
    cut = {link for link in (*there, *back) if any(rule.matches_link(link) for rule in cuts)}
    if cut:
        ways = cut.issuperset(there) + cut.issuperset(back)
        return "cut" if ways == 2 else "cut one way" if ways else "partly cut"
    others = [rule for rule in rules if rule.LINK_EFFECT]
    return "impaired" if any(rule.matches_link(link) for rule in others for link in (*there, *back)) else "open"
