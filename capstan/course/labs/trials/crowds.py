"""These scenes exceed the bounds on pods, nodes, names, rules and clients that a solution of labs 6 to 10 has chosen.

Each scene is played with the rising counts of `bounds.counts`, the last of which is measured in the solution's code.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial

from capstan.course.labs.shells import Object
from capstan.course.labs.shells.cache import CacheShell, version_of
from capstan.course.labs.shells.scheduler import SchedulerShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials import cache, daemonset, lost_nodes, proxy, scheduler
from capstan.course.labs.trials.bounds import BATCH
from capstan.course.labs.trials.objects import PresentObjects
from cluster.api.meta import name_of, owner_reference, uid_of

MOST_OBJECTS = 4500
"""A right solution may look at all objects in each call, so that more of them could use up its CPU time."""

Scene = Callable[[Simulation, int], None]


def _batches[T](items: Sequence[T]) -> Iterator[Sequence[T]]:
    for first in range(0, len(items), BATCH):
        yield items[first : first + BATCH]


def _workers(count: int) -> list[str]:
    return [f"worker-{number}" for number in range(count)]


def _capped(scene: Scene) -> Scene:
    return lambda sim, count: scene(sim, min(count, MOST_OBJECTS))


# ── lab 6 ────────────────────────────────────────────────────────────────────────────────────────────────────


def _much_news(type: str, as_events: bool, sim: Simulation, count: int) -> None:
    """Changes or deletes many pods, and then gives the cache their old versions again."""
    pods = PresentObjects("Pod", sim.parameters.get("namespace", "default"))
    old = [pods.put(f"p{number}") for number in range(count)]
    # A cache may ignore a list of the revision that it has, so the second list is one revision later.
    relisted = [pods.put("p0"), *old[1:]]
    for name in list(pods.now):
        (pods.delete if type == "DELETED" else pods.put)(name)
    news = [pods.event(revision)[1] for revision in range(count + 2, pods.revision + 1)]
    right = set(map(version_of, pods.now.values()))
    shell = sim.start(cache.HOST, CacheShell)
    shell.boot()
    shell.replace(old, count)
    if as_events:
        shell.feed("MODIFIED", relisted[:1], True)

    def judge(rule: str) -> None:
        held = set(shell.versions())
        text = f"{cache.HOST} has {min(held - right, default='too few pods')}, but knew of a later change"
        sim.insist(held == right, rule, f"{text} of each of {count:,} pods", "a controller acts on an old state")

    sim.scene(f"{count:,} listed pods are {type.lower()}, and the {'events' if as_events else 'responses'} arrive")
    for batch in _batches(news):
        shell.feed(type, list(batch), as_events)
    judge("caches-follow")
    if not as_events:
        sim.scene("a new watch begins with a list from before these changes")
        shell.replace(relisted, count + 1)
        judge("never-back-in-time")
    sim.scene("the responses to the creations of the first and the last pods arrive")
    shell.feed("ADDED", old[:10] + old[10:][-10:], False)
    judge("never-back-in-time")


# ── lab 7 ────────────────────────────────────────────────────────────────────────────────────────────────────

_LONG = "worker." + "rack-in-the-second-hall-of-the-northern-site." * 2
_ALIKE_NODES = ["a", "1a", "ab", "a.b", "a-b", f"{_LONG}1", f"{_LONG}2", f"1.{_LONG}x", f"2.{_LONG}x"]
_ALIKE_SETS = ("log", "log1", "blog")
"""Names of pods collide if they join these names without a mark between them, shorten them, or drop their dots."""


class _LargeCluster(daemonset.DaemonCluster):
    """The cache of this cluster is always current."""

    _looks_to_settle = 40

    def __init__(self, sim: Simulation, workers: list[str]) -> None:
        self._workers = workers
        super().__init__(sim)

    def _populate(self) -> None:
        self.nodes, self.pods = PresentObjects("Node"), PresentObjects("Pod", self._namespace)
        self.add_set(self._name)
        for node in self._workers:
            self.set_node(node, "is ready")

    def add_set(self, name: str) -> None:
        """Adds a set, which is from now on the one that is reconciled and judged."""
        self._name, self.uid = name, uid_of(self._add_set(name, {}))

    def inherit(self, node: str, phase: str) -> None:
        metadata = {"ownerReferences": [owner_reference(self.sets.now[self._name])]}
        self.pods.put(f"old-{node}", metadata, spec={"nodeName": node}, status={"phase": phase})

    def _write_status(self, status: Object) -> None:
        """Only the last status is judged, since these pods have no past to compare another with."""
        self.sets.put(self._name, status=status)

    def is_slow(self) -> bool:
        """Lets the controller create pods, and returns whether it is still at it, as one with a limit per look is."""
        created = []
        for _ in range(self._looks_to_settle):
            self.reconcile(faults=False)
            created.append(self.counts["creates"])
            if created[-1] >= len(self._workers):
                return False
        return created[-1] > created[len(created) // 2]


def _many_new_nodes(sim: Simulation, count: int) -> None:
    sim.scene(f"a set is created in a cluster of {count:,} nodes")
    cluster = _LargeCluster(sim, _workers(count))
    if not cluster.is_slow():
        cluster.settle()


def _many_old_pods(sim: Simulation, count: int) -> None:
    sim.scene(f"a set has pods on {count:,} nodes, and those on the first and the last nodes have failed")
    workers = _workers(count)
    cluster, failed = _LargeCluster(sim, workers), {workers[0], workers[-1], max(workers)}
    for node in workers:
        cluster.inherit(node, "Failed" if node in failed else "Running")
    cluster.settle()


def alike_names(sim: Simulation) -> None:
    cluster = _LargeCluster(sim, _ALIKE_NODES)
    for name in _ALIKE_SETS:
        sim.scene(f"the set {name} is created in a cluster whose nodes have long and similar names")
        cluster.add_set(name)
        cluster.settle()


# ── lab 8 ────────────────────────────────────────────────────────────────────────────────────────────────────


class _LargePlacement:
    def __init__(self, sim: Simulation, nodes: list[str], room: int) -> None:
        self.sim, self.pods = sim, PresentObjects("Pod", "default")
        self.shell = sim.start(scheduler.HOST, SchedulerShell)
        self.shell.boot(sim.rng.getrandbits(32))
        objects, cpu = PresentObjects("Node"), room + sim.parameters.get("reserved_millicores", 0)
        for name in nodes:
            self.shell.node(None, objects.put(name, **scheduler.plain_node(name, cpu, {})))

    def report(self, spec: Object) -> Object:
        pod = self.pods.put(f"pod-{self.pods.revision}", spec=spec, status={"phase": "Pending"})
        self.shell.pod(None, pod)
        return pod

    def offer(self, node: str, fits: bool) -> None:
        pod = self.report(scheduler.plain_spec(1, node))
        name, chosen = name_of(pod), self.shell.schedule(pod)
        text = f"{scheduler.HOST} put {name} on {chosen}, "
        if chosen:
            saw = f"{name} is where it cannot run"
            self.sim.insist(chosen == node, "placed-as-asked", f"{text}although it selects {node}", saw)
            self.sim.insist(fits, "no-overcommit", f"{text}which {self.pods.revision - 1:,} pods have filled", saw)
        else:
            text = f"{scheduler.HOST} found no node for {name} (1m), which fits on {node}"
            self.sim.insist(not fits, "scheduled-if-it-fits", text, f"{name} stays Pending")


def _full_node(assumed: bool, sim: Simulation, count: int) -> None:
    node = scheduler.WORKERS[0]
    sim.scene(f"{count:,} pods of 1m are {'assumed on' if assumed else 'bound to'} {node}, which has room for one more")
    placement = _LargePlacement(sim, [node], count + 1)
    for _ in range(count):
        if assumed:
            placement.offer(node, fits=True)
        else:
            placement.report({**scheduler.plain_spec(1, node), "nodeName": node})
    placement.offer(node, fits=True)
    placement.offer(node, fits=False)


def _one_of_many_nodes(sim: Simulation, count: int) -> None:
    sim.scene(f"each pod fits on just one of {count:,} nodes")
    workers = _workers(count)
    placement = _LargePlacement(sim, workers, 100)
    for node in (workers[0], workers[-1], max(workers), *sim.rng.sample(workers, 10)):
        placement.offer(node, fits=True)


# ── lab 9 ────────────────────────────────────────────────────────────────────────────────────────────────────


class _LargeNodeCluster(lost_nodes.NodeCluster):
    def _populate(self) -> None:
        self.nodes, self.leases = PresentObjects("Node"), PresentObjects("Lease", "kube-node-lease")
        self.pods = self._namespaces["default"] = PresentObjects("Pod", "default")


def _mass_loss(sim: Simulation, nodes: int, pods: int) -> None:
    sim.scene(f"a cluster has {nodes:,} nodes and {pods:,} pods")
    cluster, workers = _LargeNodeCluster(sim), _workers(nodes)
    for node in workers:
        cluster.add_node(node)
    for number in range(pods):
        cluster.add_tolerant_pod(workers[number * nodes // pods], 0)
    cluster.run(lost_nodes.PERIOD, [])
    cluster.run(cluster.grace + 2 * lost_nodes.PERIOD, workers[:-1])


# ── lab 10 ───────────────────────────────────────────────────────────────────────────────────────────────────


class _LargeProxy(proxy.Proxy):
    def serve(self, ports: int, endpoints: int) -> None:
        """Adds the Service cart with affinity, after its slices."""
        names = [f"p{number}" for number in range(ports)]
        listed = [{"name": name, "port": number, "protocol": "TCP"} for number, name in enumerate(names, 1)]
        addresses = [f"10.1.{number >> 8}.{number & 255}" for number in range(1, endpoints + 1)]
        for number, batch in enumerate(_batches(addresses)):
            ready = [{"addresses": [ip], "conditions": {"ready": True}, "nodeName": "worker-1"} for ip in batch]
            self.slices.put(f"cart-{number}", {"labels": {proxy.LABEL: "cart"}}, ports=listed, endpoints=ready)
            self.shell.change(self.slices.kind, *self.slices.changes[-1])
        self.sim.scene(f"the slices of cart arrive (ports: {ports:,}, endpoints: {endpoints:,})")
        self.services.put("cart", spec={"clusterIP": proxy.IPS["cart"], "ports": listed, "sessionAffinity": "ClientIP"})
        self._deliver(self.services)

    def new_addresses(self, count: int) -> list[str]:
        return [next(self._clients) for _ in range(count)]

    def pick_all(self, address: str, clients: list[str]) -> dict[str, str]:
        picked = [endpoint for batch in _batches(clients) for endpoint in self.pick(address, list(batch))]
        return dict(zip(clients, picked, strict=True))


def _many_clients(sim: Simulation, count: int) -> None:
    node = _LargeProxy(sim)
    node.serve(1, 5)
    (address,), clients = node.rules, node.new_addresses(count)
    sim.scene(f"{count:,} clients connect, and again in another order before their affinity ends")
    first = node.pick_all(address, clients)
    sim.run(node.affinity / 2)
    for client, picked in node.pick_all(address, sim.rng.sample(clients, count)).items():
        text = f"{proxy.HOST} moved a client from {first[client]} to {picked}, one of {count:,} with affinity"
        sim.insist(picked == first[client], "clients-stick", text, proxy.SESSION_LOST)


def _many_rules(sim: Simulation, count: int) -> None:
    node = _LargeProxy(sim)
    node.serve(count, 2)
    sim.scene("two clients connect to each port, one after the other")
    early, late = node.new_addresses(2)
    first = {address: node.pick(address, [early]) for address in node.rules}
    for address in node.rules:
        text = f"{proxy.HOST} sent both connections for {address}, one of {count:,} rules, to {first[address][0]}"
        sim.insist(node.pick(address, [late]) != first[address], "even-shares", text, proxy.UNEVEN_LOAD)


SCENES: Mapping[str, Mapping[str, Scene]] = {
    "cache": {
        "deletions": _capped(partial(_much_news, "DELETED", False)),
        "updates": _capped(partial(_much_news, "MODIFIED", False)),
        "watched": _capped(partial(_much_news, "DELETED", True)),
    },
    "daemonset": {"nodes": _capped(_many_new_nodes), "pods": _capped(_many_old_pods)},
    "scheduler": {
        "pods": _capped(partial(_full_node, False)),
        "nodes": _capped(_one_of_many_nodes),
        "assumed": _capped(partial(_full_node, True)),
    },
    "lifecycle": {
        "nodes": _capped(lambda sim, count: _mass_loss(sim, count, 10)),
        "pods": _capped(lambda sim, count: _mass_loss(sim, 3, count)),
    },
    "proxy": {
        "clients": _many_clients,
        "rules": _capped(_many_rules),
        "endpoints": _capped(lambda sim, count: _LargeProxy(sim).serve(1, count)),
    },
}
"""A scene is found by the module of the solution, and by its word in an order."""
