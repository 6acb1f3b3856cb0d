"""In these cases of labs 6 to 10, each kind of object is replaced by a namesake, and stands beside an equal one.

A lab describes each of its kinds as a `Kind`. The cases are the same for all, and the lab's usual rules judge them.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import product
from math import inf
from typing import Any, ClassVar

from capstan.course.labs.search.fresh_rows import listed_rows
from capstan.course.labs.search.held_scheduler import HeldPlacement
from capstan.course.labs.search.holding import Row
from capstan.course.labs.shells import Object
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials import daemonset, lease, proxy
from capstan.course.labs.trials.cache import Watcher
from capstan.course.labs.trials.lost_nodes import PERIOD, NodeCluster
from capstan.course.labs.trials.objects import Objects
from capstan.course.labs.trials.scheduler import plain_spec
from cluster.api.meta import name_of, owner_reference, uid_of

_FIRST, _SECOND, _THIRD = daemonset.WORKERS[:3]


class Kind(ABC):
    """A cluster with a new solution, in which the objects of one kind come and go."""

    kind: ClassVar[str]
    names: ClassVar[Sequence[str]]
    """The name that returns, and that of its twin if there can be two."""
    forms: ClassVar[Mapping[str, Any]]
    """The values that `create` takes, by the words that describe such an object."""
    namesakes_since: ClassVar[int] = 1
    twins_since: ClassVar[int] = 1
    """Before these versions, the lab's text could be read as a promise that there are no such objects."""
    sim: Simulation

    @abstractmethod
    def __init__(self, sim: Simulation) -> None: ...

    @abstractmethod
    def create(self, name: str, form: Any) -> None: ...

    @abstractmethod
    def discard(self, name: str) -> None:
        """Deletes the object, unless the solution has done so."""

    @abstractmethod
    def observe(self) -> None:
        """Lets the solution work until it has shown what it takes the objects for."""


def _create(cluster: Kind, name: str, form: str) -> None:
    cluster.sim.scene(f"a new {cluster.kind} named {name} is created, which {form}")
    cluster.create(name, cluster.forms[form])


def _discard(cluster: Kind, name: str) -> None:
    cluster.sim.scene(f"the {cluster.kind} {name} is gone")
    cluster.discard(name)


def _replace(kind: type[Kind], sim: Simulation, case: tuple[str, str, bool]) -> None:
    before, after, sees_the_gap = case
    cluster, name = kind(sim), kind.names[0]
    _create(cluster, name, before)
    cluster.observe()
    _discard(cluster, name)
    if sees_the_gap:
        cluster.observe()
    _create(cluster, name, after)
    cluster.observe()


def _double(kind: type[Kind], sim: Simulation, form: str) -> None:
    cluster = kind(sim)
    for name in kind.names:
        _create(cluster, name, form)
    cluster.observe()
    _discard(cluster, kind.names[0])
    cluster.observe()


def rows(search: str) -> Iterator[Row]:
    for kind in _KINDS[search]:
        word, cases = kind.kind.lower(), list(product(kind.forms, kind.forms, (False, True)))
        topic = "each kind of object is replaced by another of the same name"
        for row in listed_rows(f"new{word}", topic, partial(_replace, kind), cases):
            yield replace(row, since=kind.namesakes_since)
        if len(kind.names) > 1:
            topic = "two equal objects are created in step, and one of them goes"
            for row in listed_rows(f"twin{word}", topic, partial(_double, kind), list(kind.forms)):
                yield replace(row, since=kind.twins_since)


# ── lab 6 ────────────────────────────────────────────────────────────────────────────────────────────────────


class _CachedPods(Watcher, Kind):
    kind, names = "Pod", ("a", "b")
    forms: ClassVar = {f"the cache first learns of from a {way}": way for way in ("watch", "list", "response")}

    def __init__(self, sim: Simulation) -> None:
        super().__init__(sim)
        self.pods.put("c")
        self.relist(self.pods.revision)

    def create(self, name: str, form: str) -> None:
        self.pods.put(name)
        if form == "list":
            self.relist(self.pods.revision)
        elif form == "response":
            self.respond(self.pods.revision)

    def discard(self, name: str) -> None:
        self.pods.delete(name)

    def observe(self) -> None:
        while self.position < self.pods.revision:
            self.watch()


# ── lab 7 ────────────────────────────────────────────────────────────────────────────────────────────────────


class _DaemonKind(daemonset.DaemonCluster, Kind):
    def _populate(self) -> None:
        self.uid = uid_of(self._add_set(daemonset.NAME, {}))
        self.set_node(_THIRD, "is ready")

    def observe(self) -> None:
        self.settle()


class _DaemonNodes(_DaemonKind):
    kind, names = "Node", (_FIRST, _SECOND)
    forms: ClassVar = {"is eligible": "is ready", "is a spare": "becomes a spare"}

    def create(self, name: str, form: str) -> None:
        self.set_node(name, form)

    def discard(self, name: str) -> None:
        self.nodes.delete(name)


class _DaemonPods(_DaemonKind):
    kind, names = "Pod", ("agent-x7k2q",)
    forms: ClassVar = {
        f"is the set's only pod on {_THIRD}, and runs": (True, _THIRD, "Running"),
        f"is the set's only pod on {_THIRD}, and has failed": (True, _THIRD, "Failed"),
        "is the set's, and runs on a node that is gone": (True, _FIRST, "Running"),
        "has no owner, and runs": (False, _THIRD, "Running"),
        "has no owner, and has failed": (False, _THIRD, "Failed"),
    }

    def create(self, name: str, form: tuple[bool, str, str]) -> None:
        is_owned, node, phase = form
        owner = self.sets.now[self._name]
        template = owner["spec"]["template"]
        metadata = dict(template["metadata"])
        if is_owned:
            metadata["ownerReferences"] = [owner_reference(owner)]
            for pod in self.own(node):
                self.pods.delete(name_of(pod))
        self.pods.put(name, metadata, spec={**template["spec"], "nodeName": node}, status={"phase": phase})

    def discard(self, name: str) -> None:
        if name in self.pods.now:
            self.pods.delete(name)


class _DaemonSets(_DaemonKind):
    """The twins have the same name in two namespaces."""

    kind, names = "DaemonSet", (f"shop/{daemonset.NAME}", f"mail/{daemonset.NAME}")
    twins_since = 4
    forms: ClassVar = {"has no pods yet": None}

    def _populate(self) -> None:
        self.set_node(_THIRD, "is ready")
        self._spaces: dict[str, tuple[Objects, Objects]] = {}

    def _turn_to(self, name: str) -> None:
        self._namespace = name.partition("/")[0]
        empty = Objects("DaemonSet", self._namespace), Objects("Pod", self._namespace)
        self.sets, self.pods = self._spaces.setdefault(name, empty)
        self.cached = {objects: objects.revision for objects in (self.sets, self.nodes, self.pods)}

    def _view(self) -> dict[str, list[Object]]:
        view = {"DaemonSet": [], "Pod": [], "Node": list(self.nodes.now.values())}
        for space in self._spaces.values():
            for objects in space:
                view[objects.kind] += objects.now.values()
        return view

    def create(self, name: str, form: None) -> None:
        self._turn_to(name)
        self._add_set(self._name, {})

    def discard(self, name: str) -> None:
        """The garbage collector deletes the set's pods."""
        for objects in self._spaces[name]:
            for member in objects.now:
                objects.delete(member)

    def observe(self) -> None:
        for name in self._spaces:
            self._turn_to(name)
            if self.sets.now:
                self.uid = uid_of(self.sets.now[self._name])
                self.settle()


# ── lab 8, whose text promises that no node is deleted ───────────────────────────────────────────────────────


class _ScheduledPods(HeldPlacement, Kind):
    namesakes_since = 5
    kind, names = "Pod", ("db-0", "db-1")
    forms: ClassVar = {
        f"asks for 300m and port 80 on {_FIRST}": plain_spec(300, _FIRST, 80),
        f"asks for 700m on {_FIRST}": plain_spec(700, _FIRST),
        f"asks for 700m on {_SECOND}": plain_spec(700, _SECOND),
        "is too large for any node": plain_spec(5000, _FIRST),
        f"is bound to {_FIRST} with 500m and port 80": {**plain_spec(500, _FIRST, 80), "nodeName": _FIRST},
    }

    def __init__(self, sim: Simulation) -> None:
        super().__init__(sim)
        self._probed = [_FIRST, _SECOND]

    def create(self, name: str, form: Object) -> None:
        pod = self._put(name, spec=form, status={"phase": "Pending"})
        if "nodeName" not in form:
            self._decide(pod)

    def discard(self, name: str) -> None:
        self.remove(name)

    def observe(self) -> None:
        self.probe()


# ── lab 9 ────────────────────────────────────────────────────────────────────────────────────────────────────


class _EvictedPods(NodeCluster, Kind):
    kind, names = "Pod", ("db-0", "db-1")
    forms: ClassVar = {
        f"is on {_FIRST} without a toleration": (_FIRST, 0),
        f"tolerates the loss of {_FIRST} for 15 s": (_FIRST, 15),
        f"tolerates the loss of {_FIRST} for ever": (_FIRST, inf),
        f"is on {_SECOND} without a toleration": (_SECOND, 0),
    }

    def _populate(self) -> None:
        self.add_node(_FIRST)
        self.add_node(_SECOND)

    def create(self, name: str, form: tuple[str, float]) -> None:
        self.add_tolerant_pod(*form, name)

    def discard(self, name: str) -> None:
        if name in self.pods.now:
            self.pods.delete(name)

    def observe(self) -> None:
        self.run(PERIOD, [])
        self.run(self.grace + 15 + 3 * PERIOD, [_FIRST])


class _LostNodes(NodeCluster, Kind):
    """A node comes and goes with its Lease and its pod."""

    kind, names = "Node", (_FIRST, _SECOND)
    forms: ClassVar = {"has a right clock": 0, "has a clock that is 301 s behind": -301}

    def _populate(self) -> None:
        self.add_node(_THIRD)

    def create(self, name: str, form: int) -> None:
        self._skew[name] = form
        self.add_node(name)
        self.add_tolerant_pod(name, 15)

    def discard(self, name: str) -> None:
        self.leave(name)

    def observe(self) -> None:
        self.run(self.grace + 15 + 4 * PERIOD, [name for name in self.names if name in self.nodes.now])


class _Leases(lease.Candidate, Kind):
    kind, names = "Lease", ("manager",)
    forms: ClassVar = {f"{holder} holds": holder for holder in (lease.HOST, *lease.RIVALS[:2])}

    def create(self, name: str, form: str) -> None:
        self.write(form, lease.RETRY)

    def discard(self, name: str) -> None:
        self.leases.delete(name)

    def observe(self) -> None:
        self.outwait()


# ── lab 10 ───────────────────────────────────────────────────────────────────────────────────────────────────


class _ProxyKind(proxy.VariedProxy, Kind):
    namesakes_since = 6

    def observe(self) -> None:
        """Two clients connect in step."""
        for address in list(self.rules) * 3:
            self.connect(address, "10.3.0.1", "10.3.0.2")
        self.sim.run(1)


class _Services(_ProxyKind):
    kind, names = "Service", ("web", "cart")
    forms: ClassVar = {
        "has port 80": (0, 80, "None"),
        "has port 81": (0, 81, "None"),
        "has port 80 and affinity": (0, 80, "ClientIP"),
        "has port 80 and affinity, at an address in 10.96.1.0/24": (1, 80, "ClientIP"),
    }

    def __init__(self, sim: Simulation) -> None:
        super().__init__(sim)
        for name in self.names:
            self.set_slice(f"{name}-a", {1: True, 2: True, 3: True})

    def create(self, name: str, form: tuple[int, int, str]) -> None:
        subnet, port, affinity = form
        ip, ports = f"10.96.{subnet}.{self.names.index(name) + 1}", [{"name": "http", "port": port, "protocol": "TCP"}]
        self.services.put(name, spec={"clusterIP": ip, "ports": ports, "sessionAffinity": affinity})
        self._deliver(self.services)

    def discard(self, name: str) -> None:
        self.delete(self.services, name)


class _Slices(_ProxyKind):
    kind, names = "EndpointSlice", ("manual-a", "manual-b")
    forms: ClassVar = {
        "has two ready endpoints of web": ({1: True, 2: True}, "web"),
        "has two ready endpoints of cart": ({1: True, 2: True}, "cart"),
        "has an unready and a ready endpoint of cart": ({1: False, 3: True}, "cart"),
    }

    def __init__(self, sim: Simulation) -> None:
        super().__init__(sim)
        for name in proxy.IPS:
            self.set_service(name)

    def create(self, name: str, form: tuple[dict[int, bool], str]) -> None:
        self.set_slice(name, *form)

    def discard(self, name: str) -> None:
        self.delete(self.slices, name)


_KINDS: Mapping[str, Sequence[type[Kind]]] = {
    "cache": [_CachedPods],
    "daemonset": [_DaemonNodes, _DaemonPods, _DaemonSets],
    "scheduler": [_ScheduledPods],
    "failover": [_EvictedPods, _LostNodes, _Leases],
    "proxy": [_Services, _Slices],
}
