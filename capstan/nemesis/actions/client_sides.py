"""Puts the clients whose workload names no machine on a side of a cut, and adds what makes the network treat them so.

Such a client is on no machine that a rule names, so by itself it would reach all sides and see no cut at all. Each is
therefore put *beside* one host, machine or pod of a side, and loses exactly the links that this one loses. So rings,
bridges and cuts of one direction need no cases of their own.

    clients of pods    All are beside the side of `rest`. Without that, they are beside the side with most of the pods
                       that they ask, if sides are pods, and else beside the side with most workers. The data path
                       knows them all as OUTSIDE. With `web | db` and clients of both, each is beside its own Service,
                       so OUTSIDE loses neither. They use only the proxies of their side.
    clients of the     Each is beside the member or apiserver that it asks first, so that a workload is dealt out over
    store or the API   the sides. One that stayed with the majority could find no stale read and no second leader.

With `master-0 | rest`, register-client-0 thus reaches only store-0, and register-client-1 only store-1 and store-2.

Some clients can find a wrong answer only by asking several sides, and are left to reach them all: a user's own
program, which follows its database's failover, a client with serializable reads, which reads at one member and writes
at another, and the clients of a workload that would have none left with the majority.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain

from capstan.execution.context import UnplacedClient
from capstan.history.effects import Names
from capstan.history.fault_record import ClientPlace
from capstan.nemesis.actions.action import ActionContext
from cluster.api.meta import key_of, labels_of
from cluster.config.cluster_names import cluster_of, in_world, is_worker, seen_from, split
from cluster.faults.rules import OUTSIDE, POD, Link, Rule


@dataclass(slots=True)
class CutWithClients:
    """The `rules` of a cut, which now cover OUTSIDE, and the `client_rules` for the clients of the store or the API."""

    rules: list[Rule]
    client_rules: list[Rule] = field(default_factory=list)
    places: list[ClientPlace] = field(default_factory=list)


async def with_clients(
    act: ActionContext, groups: Sequence[Names], rules: Sequence[Rule], rest: int | None
) -> CutWithClients:
    """Returns the cut with the run's clients on its sides. `rest` is the side that stands for all others, if any."""
    cut, clients = CutWithClients(list(rules)), act.context.hub.unplaced_clients
    if not rules or not groups:
        return cut
    of_pods = [client for client in clients if not client.server]
    if rest is not None and any(rule.outside for rule in rules):  # an isolation covers OUTSIDE by itself
        cut.places += [ClientPlace(client.name, rest, OUTSIDE, "rest") for client in of_pods]
    else:
        for context in act.context.hub.clusters():
            own = [client for client in of_pods if client.cluster == context.cluster]
            await _place_outside(act, cut, groups, rest, context.cluster, own)
    if not rules[0].kinds:  # a cut of some kinds of messages is aimed at a protocol between servers
        await _place_beside_servers(act, cut, groups, rules)
    return cut


# ── clients of pods ──────────────────────────────────────────────────────────────────────────────────────────


async def _place_outside(
    act: ActionContext,
    cut: CutWithClients,
    groups: Sequence[Names],
    rest: int | None,
    cluster: str,
    clients: Sequence[UnplacedClient],
) -> None:
    """Places the clients of one cluster's pods. Only that cluster's part of each side counts for them."""
    if any(client.workload.client is not None for client in clients):
        # The data path cannot tell the other clients from the user's own.
        cut.places += [ClientPlace(client.name, None, "", "own client") for client in clients]
        return
    viewer = act.context.cluster
    own = {name for name in chain(*groups) if cluster_of(in_world(viewer, name)) == cluster}
    sides = _restricted(groups, own)
    has_pods = any(name.startswith(POD) for name in own)
    pods_of = await _pods_asked(act, clients) if has_pods else {}
    undivided = _sides_of_undivided(sides, pods_of)
    asked = _deciding_pods(pods_of, undivided, own)
    if (chosen := _side_of_outside(sides, rest, asked)) is None:
        return
    side, reason = chosen
    apart = {client: other for client, other in undivided.items() if reason == "pods" and other != side}
    spared = set(chain(*map(pods_of.__getitem__, apart)))
    master_nodes = act.context.hub.in_cluster(cluster).spec.master_nodes
    cut.rules = _covering_outside(cut.rules, _restricted(sides, own - spared), side, asked, master_nodes=master_nodes)
    cut.places += [ClientPlace(client.name, apart.get(client.name, side), OUTSIDE, reason) for client in clients]


def _restricted(sides: Sequence[Names], names: Collection[str]) -> list[Names]:
    return [tuple(name for name in side if name in names) for side in sides]


def _deciding_pods(pods_of: Mapping[str, set[str]], undivided: Collection[str], own: set[str]) -> set[str]:
    """Returns the pods that decide the side. Divided Services go first, as other clients can stay with their pods."""
    divided = set(chain(*(pods for client, pods in pods_of.items() if client not in undivided)))
    return divided & own or set(chain(*pods_of.values()))


def _sides_of_undivided(sides: Sequence[Names], pods_of: Mapping[str, set[str]]) -> dict[str, int]:
    """Returns the side of each client whose Service has pods on only one."""
    found = {}
    for client, pods in pods_of.items():
        numbers = [number for number, side in enumerate(sides) if not pods.isdisjoint(side)]
        if len(numbers) == 1:
            found[client] = numbers[0]
    return found


def _side_of_outside(sides: Sequence[Names], rest: int | None, asked: set[str]) -> tuple[int, str] | None:
    """Returns the side with the reason for it, or None for a cut of only such pods as no client is known to ask."""
    names = {name for side in sides for name in side}
    if rest is not None and sides[rest]:
        return rest, "rest"
    if not asked.isdisjoint(names):
        return _fullest(sides, asked), "pods"
    has_pods = any(name.startswith(POD) for name in names)
    if names and (not has_pods or any(map(is_worker, names))):
        return _fullest(sides, asked), "workers"
    return None


def _covering_outside(
    rules: Sequence[Rule], sides: Sequence[Names], side: int, asked: set[str], *, master_nodes: bool
) -> list[Rule]:
    """A pod may be on several sides, so OUTSIDE goes beside one that is on this side alone, if there is one."""
    own = {name for each in sides for name in each}
    elsewhere = {name for number, other in enumerate(sides) if number != side for name in other}
    beside = min(sides[side], key=lambda name: (name in elsewhere, name not in asked))
    serving = {name for name in own if _may_serve(name, master_nodes=master_nodes)}
    return [covering for rule in rules for covering in _with_outside(rule, beside, own, serving)]


def _fullest(sides: Sequence[Names], asked: Collection[str]) -> int:
    """Returns the side with most of the asked pods, then with most workers, then with most names, and then the last."""

    def size(number: int) -> tuple[int, ...]:
        side = sides[number]
        return sum(name in asked for name in side), sum(map(is_worker, side)), len(side), number

    return max(range(len(sides)), key=size)


def _with_outside(rule: Rule, beside: str, own: Collection[str], serving: Collection[str]) -> Iterator[Rule]:
    """Yields the rules that also cut OUTSIDE off from what this one cuts `beside` off from, among the `own` names."""
    marked = rule
    for end, near, others in (("src", rule.src, rule.dst), ("dst", rule.dst, rule.src)):
        if beside not in near:
            continue
        far = tuple(name for name in others if name in own and name != beside)
        if not any(name in serving for name in far):
            # No request can meet this rule, but a node that the cut leaves out knows more than those of this end.
            marked = replace(marked, outside=(*marked.outside, f"beside-{end}"))
        elif far == others:
            marked = replace(marked, outside=(*marked.outside, f"with-{end}"))
        elif end == "src":
            yield replace(rule, src=(OUTSIDE,), dst=far, outside=())
        else:
            yield replace(rule, src=far, dst=(OUTSIDE,), outside=())
    yield marked


async def _pods_asked(act: ActionContext, clients: Sequence[UnplacedClient]) -> dict[str, set[str]]:
    """Returns for each client the pods behind the Service to which it connects, as rules name them."""
    from capstan.workloads.services import dialled_service  # a slow import that commands avoid

    service_of = {client.name: dialled_service(client.workload) for client in clients if client.workload.asks_service}
    found: dict[tuple[str, str], set[str]] = {}
    for namespace, name in set(service_of.values()):
        await act.observer.load("Service")
        service = act.observer.object("Service", name, namespace) or {}
        if selector := service.get("spec", {}).get("selector"):
            pods = act.observer.objects("Pod", namespace)
            found[namespace, name] = {POD + key_of(pod) for pod in pods if selector.items() <= labels_of(pod).items()}
    return {client: found[service] for client, service in service_of.items() if service in found}


def _may_serve(name: str, *, master_nodes: bool) -> bool:
    """Returns whether a connection to a Service may lead to what a side names."""
    return name.startswith(POD) or is_worker(name) or (master_nodes and split(name)[1].startswith("master-"))


# ── clients of the store and of the API ──────────────────────────────────────────────────────────────────────


@dataclass(frozen=True, slots=True)
class _Links:
    """What the `rules` of a cut do to the links between servers. `machines` has the machine of each host."""

    rules: Sequence[Rule]
    machines: Mapping[str, str]

    def is_lost(self, sender: str, receiver: str) -> bool:
        link = Link(sender, self.machines[sender], receiver, self.machines[receiver])
        return sender != receiver and any(rule.matches_link(link) for rule in self.rules)

    def peers_of(self, server: str) -> list[str]:
        """Returns all servers of its kind in its cluster, itself included."""
        return [host for host in self.machines if host.rpartition("-")[0] == server.rpartition("-")[0]]

    def has_majority(self, server: str) -> bool:
        peers = self.peers_of(server)
        reached = [peer for peer in peers if not self.is_lost(server, peer) and not self.is_lost(peer, server)]
        return 2 * len(reached) > len(peers)

    def is_in_minority(self, server: str) -> bool:
        return not self.has_majority(server) and any(map(self.has_majority, self.peers_of(server)))

    def rules_beside(self, server: str, clients: Names) -> Iterator[Rule]:
        """Yields the rules by which these clients lose the links to other servers that this one loses."""
        peers = self.peers_of(server)
        if unreached := tuple(peer for peer in peers if self.is_lost(server, peer)):
            yield replace(self.rules[0], src=clients, dst=unreached, both=False, outside=())
        if unheard := tuple(peer for peer in peers if self.is_lost(peer, server)):
            yield replace(self.rules[0], src=unheard, dst=clients, both=False, outside=())


async def _place_beside_servers(
    act: ActionContext, cut: CutWithClients, groups: Sequence[Names], rules: Sequence[Rule]
) -> None:
    by_workload: dict[int, list[UnplacedClient]] = {}
    for client in act.context.hub.unplaced_clients:
        if client.server:
            by_workload.setdefault(id(client.workload), []).append(client)
    if not by_workload:
        return
    statuses = await act.context.world.host_statuses()
    links = _Links(rules, {host: status.machine for host, status in statuses.items()})
    for clients in by_workload.values():
        _deal_out(cut, groups, links, clients, act.context.cluster)


def _deal_out(
    cut: CutWithClients, groups: Sequence[Names], links: _Links, clients: Sequence[UnplacedClient], viewer: str
) -> None:
    """Puts each client of one workload beside its server. The cut has the names of the cluster `viewer`."""
    by_server: dict[str, list[UnplacedClient]] = {}
    for client in clients:
        server = seen_from(viewer, in_world(client.cluster, client.server))
        if server in links.machines:  # or else it has left the store
            by_server.setdefault(server, []).append(client)
    is_serializable = clients[0].workload.reads == "serializable"
    if is_serializable or all(map(links.is_in_minority, by_server)):
        reason = "serializable" if is_serializable else "too few"
        cut.places += [ClientPlace(client.name, None, "", reason) for client in clients]
        return
    for server, beside in by_server.items():
        side = _side_with(groups, server, links.machines[server])
        if side is None:
            continue
        hosts = tuple(seen_from(viewer, in_world(client.cluster, client.name)) for client in beside)
        cut.client_rules += links.rules_beside(server, hosts)
        cut.places += [ClientPlace(client.name, side, client.server, "server") for client in beside]


def _side_with(groups: Sequence[Names], host: str, machine: str) -> int | None:
    """An isolated host is on its own side, although the other one has its machine."""
    for name in (host, machine):
        for number, group in enumerate(groups):
            if name in group:
                return number
    return None
