"""Deals the clients whose workload names no machine out over the sides of a cut, and makes the network treat them so.

Such a client is on no machine that a rule names, so by itself it would reach all sides and see no cut at all. Each is
therefore put *beside* one of the servers that it asks, which is a store member, an apiserver or a pod, and loses
exactly the links that this one loses. So rings, bridges and cuts of one direction need no cases of their own.

With `master-0 | rest`, register-client-0 thus reaches only store-0, and register-client-1 only store-1 and store-2.

The side of OUTSIDE always gets clients of pods, even if it has none of their pods: the application's users are there.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from capstan.execution.context import UnplacedClient
from capstan.execution.recording.contacts import contacts_so_far
from capstan.execution.recording.observer import Observer
from capstan.history.effects import Names
from capstan.history.fault_record import ClientPlace
from capstan.nemesis.actions.action import ActionContext
from capstan.nemesis.actions.outside_side import covering_outside, side_of_outside
from cluster.api import views
from cluster.api.meta import key_of, labels_of, namespace_of
from cluster.config.cluster_names import cluster_of, in_world, seen_from, split
from cluster.faults.rules import OUTSIDE, POD, Link, Rule

Object = Mapping[str, Any]


@dataclass(slots=True)
class CutWithClients:
    """The `rules` of a cut, which now cover the clients of pods, and the `client_rules` for all other clients."""

    rules: list[Rule]
    client_rules: list[Rule] = field(default_factory=list)
    places: list[ClientPlace] = field(default_factory=list)


class _Server(NamedTuple):
    """What a client can be beside, under the names that the cut has. `side` is None if the cut leaves it out."""

    name: str
    machine: str
    side: int | None


async def with_clients(
    act: ActionContext, groups: Sequence[Names], rules: Sequence[Rule], rest: int | None
) -> CutWithClients:
    """Returns the cut with the run's clients on its sides. `rest` is the side that stands for all others, if any."""
    cut = CutWithClients(list(rules))
    if not rules or not groups:
        return cut
    workloads: dict[int, list[UnplacedClient]] = {}
    for client in act.context.hub.unplaced_clients:
        workloads.setdefault(id(client.workload), []).append(client)
    of_pods = [clients for clients in workloads.values() if not clients[0].server]
    if rest is not None and any(rule.outside for rule in rules):  # an isolation covers OUTSIDE by itself
        cut.places += [ClientPlace(client.name, rest, OUTSIDE) for clients in of_pods for client in clients]
    else:
        await _place_beside_pods(act, cut, groups, rest, of_pods)
    of_servers = [clients for clients in workloads.values() if clients[0].server]
    if of_servers and not rules[0].kinds:  # a cut of some kinds of messages is aimed at a protocol between servers
        machines = {host: status.machine for host, status in (await act.context.world.host_statuses()).items()}
        for clients in of_servers:
            _place_beside_hosts(cut, groups, rules, machines, clients, act.context.cluster)
    return cut


def _deal(servers: Sequence[_Server], wishes: Sequence[_Server | None]) -> list[_Server]:
    """Returns the server beside which each client is, given the one that it asks first, if any.

    As far as the clients go, each side gets one. The side of OUTSIDE comes first, and then those with most servers."""
    of_side: dict[int | None, list[_Server]] = {}
    for server in servers:
        if server.side is not None:
            of_side.setdefault(server.side, []).append(server)
    sides = sorted(of_side, key=lambda side: (of_side[side][0].name != OUTSIDE, -len(of_side[side])))[: len(wishes)]
    if not sides:
        return []
    dealt = {number: wish for number, wish in enumerate(wishes) if wish and wish.side in sides}
    counts = Counter(server.side for server in dealt.values())
    spare = [number for number in range(len(wishes)) if number not in dealt]
    while spare or not all(counts[side] for side in sides):
        if not spare:
            spare.append(max(dealt, key=lambda number: (counts[dealt[number].side], number)))
            counts[dealt[spare[0]].side] -= 1
        side = min(sides, key=counts.__getitem__)
        dealt[spare.pop(0)] = of_side[side][counts[side] % len(of_side[side])]
        counts[side] += 1
    return [dealt[number] for number in range(len(wishes))]


def _server(groups: Sequence[Names], name: str, machine: str) -> _Server:
    """A host or pod that a side names is there, although another has its machine or lists it among many."""
    for each in (name, machine):
        if sides := [number for number, group in enumerate(groups) if each in group]:
            return _Server(name, machine, min(sides, key=lambda number: len(groups[number])))
    return _Server(name, machine, None)


# ── clients of pods ──────────────────────────────────────────────────────────────────────────────────────────


async def _place_beside_pods(
    act: ActionContext,
    cut: CutWithClients,
    groups: Sequence[Names],
    rest: int | None,
    workloads: Sequence[Sequence[UnplacedClient]],
) -> None:
    """Only the part of each side that is in the clients' own cluster counts for them."""
    for context in act.context.hub.clusters():
        viewer, cluster = act.context.cluster, context.cluster
        sides = [tuple(name for name in side if cluster_of(in_world(viewer, name)) == cluster) for side in groups]
        outside = _Server(OUTSIDE, "", side_of_outside(sides, rest))
        if outside.side is not None:
            cut.rules = covering_outside(cut.rules, sides, outside.side, master_nodes=context.spec.master_nodes)
        for clients in workloads:
            if clients[0].cluster != cluster:
                continue
            pods = [_server(groups, *pod) for pod in await _pods_asked(act, clients[0])]
            # An own client often chooses its server by its number.
            has_wishes = pods and clients[0].workload.client is not None
            wishes = [pods[number % len(pods)] if has_wishes else None for number in range(len(clients))]
            dealt = _deal([outside, *pods], wishes) or [outside] * len(clients)
            for client, server in zip(clients, dealt, strict=True):
                name, machine, side = outside if server.side == outside.side else server
                cut.places.append(ClientPlace(client.name, side, name, machine))
    beside = tuple((place.client, place.beside, place.machine) for place in cut.places if place.beside != OUTSIDE)
    cut.rules = [replace(rule, beside=beside) for rule in cut.rules]


async def _pods_asked(act: ActionContext, client: UnplacedClient) -> Iterator[tuple[str, str]]:
    """Returns the pods that a client asks, each with its node.

    A user's own client may follow its database to any pod. Of a command, only its connections so far are known."""
    from capstan.workloads.services import dialled_service  # a slow import that commands avoid

    workload, observer = client.workload, act.observer.in_cluster(client.cluster)
    pods: list[Object] = list(observer.objects("Pod"))
    if workload.asks_service:
        pods = await _behind(observer, *dialled_service(workload))
    elif workload.client is None:
        ways = await contacts_so_far(act.context.environment.folders, workload.name or workload.type)
        pods = [pod for pod in pods if any(split(way.pod)[1] == key_of(pod) for way in ways)]
        services = {split(way.service)[1] for way in ways if way.service}
        for service in services:
            pods += await _behind(observer, *service.split("/"))
    nodes = {
        POD + key_of(pod): views.pod_node(pod)
        for pod in pods
        if views.pod_node(pod) and views.pod_phase(pod) not in ("Succeeded", "Failed")
        if workload.asks_service or namespace_of(pod) != "kube-system"
    }

    def in_cut(name: str) -> str:
        return seen_from(act.context.cluster, in_world(client.cluster, name))

    return ((in_cut(pod), in_cut(node)) for pod, node in sorted(nodes.items()))


async def _behind(observer: Observer, namespace: str, name: str) -> list[Object]:
    if observer.object("Service", name, namespace) is None:  # or else a cut would wait for an API that is down
        await observer.load("Service")
    selector = (observer.object("Service", name, namespace) or {}).get("spec", {}).get("selector")
    return [
        pod for pod in observer.objects("Pod", namespace) if selector and selector.items() <= labels_of(pod).items()
    ]


# ── clients of the store and of the API ──────────────────────────────────────────────────────────────────────


def _place_beside_hosts(
    cut: CutWithClients,
    groups: Sequence[Names],
    rules: Sequence[Rule],
    machines: Mapping[str, str],
    clients: Sequence[UnplacedClient],
    viewer: str,
) -> None:
    """Places the clients of one workload. `machines` has the machine of each host, as the cluster `viewer` names it."""
    firsts = [seen_from(viewer, in_world(client.cluster, client.server)) for client in clients]
    kind = firsts[0].rpartition("-")[0]
    servers = {host: _server(groups, host, machines[host]) for host in machines if host.rpartition("-")[0] == kind}
    hosts_beside: dict[_Server, list[str]] = {}
    for client, server in zip(clients, _deal(list(servers.values()), list(map(servers.get, firsts))), strict=False):
        cut.places.append(ClientPlace(client.name, server.side, server.name, server.machine))
        hosts_beside.setdefault(server, []).append(seen_from(viewer, in_world(client.cluster, client.name)))
    for server, hosts in hosts_beside.items():
        cut.client_rules += _rules_beside(rules, server, list(servers.values()), tuple(hosts))


def _rules_beside(rules: Sequence[Rule], server: _Server, peers: Sequence[_Server], clients: Names) -> Iterator[Rule]:
    """Yields the rules by which these clients lose the links to the `peers` that this server loses."""

    def is_lost(sender: _Server, receiver: _Server) -> bool:
        link = Link(sender.name, sender.machine, receiver.name, receiver.machine)
        return sender != receiver and any(rule.matches_link(link) for rule in rules)

    if unreached := tuple(peer.name for peer in peers if is_lost(server, peer)):
        yield replace(rules[0], src=clients, dst=unreached, both=False, outside=())
    if unheard := tuple(peer.name for peer in peers if is_lost(peer, server)):
        yield replace(rules[0], src=unheard, dst=clients, both=False, outside=())
