"""The sweep of lab 7: each event and write that follows a change is held back while a user makes another change."""

from collections.abc import Iterator
from functools import partial
from itertools import product

from capstan.course.labs.search.fresh_rows import counted_row
from capstan.course.labs.search.holding import Row
from capstan.course.labs.shells.controller import Delete
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.daemonset import HOST, NAME, WORKERS, DaemonCluster
from capstan.course.labs.trials.objects import Objects
from cluster.api.meta import name_of, owner_reference, uid_of
from cluster.controllers.plan import Create, Update

_INHERITED, _OWN, _NEW = WORKERS[:3]
"""The nodes whose pod an earlier controller has made, whose pod the solution makes, and that has not joined yet."""
_FAILS, _DELETED = "fails", "is deleted by a user"
_FIRST = {
    "fail": (_OWN, _FAILS),
    "delete": (_OWN, _DELETED),
    "spare": (_OWN, "becomes a spare"),
    "remove": (_OWN, "is removed"),
    "join": (_NEW, "is ready"),
    "inherited": (_INHERITED, _FAILS),
}
_SECOND = (_FAILS, _DELETED, "is ready", "becomes a spare", "is removed")
_LOOKS = 4
"""These are enough for a controller that makes one write at each look to replace a pod and to report it."""


class _HeldCluster(DaemonCluster):
    """A cluster that counts the events and writes after a change, and holds back the k-th."""

    def __init__(self, sim: Simulation) -> None:
        super().__init__(sim)
        self._left = 0
        self._stalled: Objects | None = None
        """The kind whose watch stands still, since events keep their order."""
        self._writes: list[Create | Update | Delete] = []
        """The held write, and the rest of its plan."""

    def _populate(self) -> None:
        daemonset = self._add_set(NAME, {})
        self.uid, template = uid_of(daemonset), daemonset["spec"]["template"]
        metadata = {**template["metadata"], "ownerReferences": [owner_reference(daemonset)]}
        spec = {**template["spec"], "nodeName": _INHERITED}
        self.pods.put(f"{NAME}-x7k2q", metadata, spec=spec, status={"phase": "Running"})
        for node in (_INHERITED, _OWN):
            self.set_node(node, "is ready")

    def change(self, node: str, change: str) -> None:
        if change in (_FAILS, _DELETED):
            for name in map(name_of, self.own(node)):
                self.sim.scene(f"{name} on {node} {change}")
                if change == _FAILS:
                    self.pods.put(name, status={"phase": "Failed"})
                else:
                    self.pods.delete(name)
        elif change != "is removed":
            self.sim.scene(f"{node} {change}")
            self.set_node(node, change)
        elif node in self.nodes.now:
            self.sim.scene(f"{node} {change}")
            self.nodes.delete(node)

    def hold(self, k: int) -> bool:
        """Lets the controller work up to the k-th message, and returns whether there is one."""
        self._left = k
        for _ in range(_LOOKS):
            if not self._look() or self._left <= 0:
                break
        return self._left <= 0

    def _is_held(self) -> bool:
        self._left -= 1
        return self._left == 0

    def _watch(self) -> None:
        for objects in self.cached:
            while objects is not self._stalled and self.cached[objects] < objects.revision:
                if self._is_held():
                    type, obj = objects.event(self.cached[objects] + 1)
                    self.sim.scene(f"the event {type} of the {objects.kind} {name_of(obj)} is held back")
                    self._stalled = objects
                else:
                    self.cached[objects] += 1

    def _look(self) -> bool:
        """Returns whether the controller has planned a write."""
        self._watch()
        actions = self._plan()
        for number, action in enumerate(actions):
            if self._is_held():
                self.sim.scene(f"write number {number + 1} of a plan, a {type(action).__name__}, is held back")
                self._writes = actions[number:]
                break
            if not self._execute(action):
                break
        return bool(actions)

    def go_on(self, restarts: bool) -> None:
        """Lets a controller work without the held message, unless it waits for that write, and then delivers it."""
        planned_with = dict(self.cached)
        if restarts:
            self.sim.scene(f"{HOST} crashes, and a standby takes over", "kill", 0)
            self.boot()
            del self._writes[1:]
        if restarts or not self._writes:
            for _ in range(_LOOKS):
                if not self._look():
                    break
        self.sim.scene("the held message arrives")
        if self._writes:
            self._land(planned_with)
        elif stalled := self._stalled:
            for revision in range(self.cached[stalled] + 1, stalled.revision + 1):
                self.cached[stalled] = revision
                self._look()

    def _land(self, planned_with: dict[Objects, int]) -> None:
        # A write is judged by the cache from which it was planned.
        present, self.cached = self.cached, planned_with
        for action in self._writes:
            if not self._execute(action):
                break
        self.cached = present


def _play(node: str, first: str, second: str, restarts: bool, sim: Simulation, k: int) -> bool:
    cluster = _HeldCluster(sim)
    cluster.settle()
    cluster.change(node, first)
    if not cluster.hold(k):
        return False
    cluster.change(node, second)
    cluster.go_on(restarts)
    cluster.settle()
    return True


def _rows() -> Iterator[Row]:
    topic = "each event and each write after a change is held back during another change, also across a crash"
    for word, (node, first) in _FIRST.items():
        for way, (restarts, second) in enumerate(product((True, False), _SECOND)):
            yield counted_row(word, way, topic, partial(_play, node, first, second, restarts))


ROWS = list(_rows())
