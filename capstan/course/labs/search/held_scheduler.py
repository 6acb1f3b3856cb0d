"""In this sweep of lab 8, each message of a pod's life is held back while a user or another scheduler acts.

A scheduler cannot tell a late message from a late cause, so a case puts the other's act before the k-th message. From
then on, probes measure after each message what the scheduler takes for free.
"""

from collections.abc import Iterator
from copy import deepcopy
from dataclasses import dataclass
from functools import partial
from itertools import product

from capstan.course.labs.search.fresh_rows import counted_row, listed_rows
from capstan.course.labs.search.holding import Row
from capstan.course.labs.shells import Object
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.scheduler import ENDING, HOST, OVER, WORKERS, Placement, plain_node, plain_spec
from cluster.api import views
from cluster.api.meta import name_of

_HOME, _AWAY = WORKERS[:2]
_POD, _NEIGHBOUR, _PORT = "pod-a", "pod-b", 80
_WAITING, _POOL = "pod-c", {"pool": "a"}
_LIVES = {
    "bound": ("is offered", "is bound", "runs", "gets a deletionTimestamp", "Succeeded", "is deleted"),
    "refused": ("is offered", "is refused", "is offered", "is bound", "Failed", "is deleted"),
}
_OTHERS = (
    "is labelled",
    "is deleted",
    "gets a deletionTimestamp",
    "is bound",
    "is bound away",
    "gets a neighbour",
    "sees a new label",
)


class HeldPlacement(Placement):
    """There are two nodes, and a pod with this CPU and these ports that the solution can only put on the first."""

    def __init__(self, sim: Simulation, cpu: int = 300, ports: tuple[int, ...] = (_PORT,)) -> None:
        super().__init__(sim)
        self._probed = [_HOME]
        for name in (_HOME, _AWAY):
            self._report_node(name, {})
        self._put(_POD, spec=plain_spec(cpu, _HOME, *ports), status={"phase": "Pending"})

    def _report_node(self, name: str, labels: dict[str, str], cpu: int = 2000) -> None:
        self.nodes.put(name, **plain_node(name, cpu, labels))
        self._shell.node(*self.nodes.changes[-1])

    def _put(self, name: str, metadata: Object | None = None, **parts: Object) -> Object:
        pod = self.pods.put(name, metadata, **parts)
        self._deliver(self.pods.revision)
        return pod

    def remove(self, name: str) -> None:
        self.pods.delete(name)
        self._deliver(self.pods.revision)

    def happen(self, what: str) -> None:
        """Lets this happen to the pod, if it can in the pod's state."""
        pod = self.pods.now.get(_POD)
        if what == "gets a neighbour":
            self.sim.scene(f"another scheduler binds {_NEIGHBOUR}, which has the same port, to {_HOME}")
            spec = {**plain_spec(500, _HOME, _PORT), "nodeName": _HOME}
            self._put(_NEIGHBOUR, spec=spec, status={"phase": "Running"})
        elif what == "sees a new label":
            self.sim.scene(f"{_HOME} gets a label")
            self._report_node(_HOME, {"changed": "true"})
        elif pod is None:
            return
        elif what == "is deleted":
            self.sim.scene(f"{_POD} is deleted")
            self.remove(_POD)
        elif what in ("is labelled", "gets a deletionTimestamp"):
            self.sim.scene(f"{_POD} {what}")
            self._put(_POD, {"labels": {"changed": "true"}} if what == "is labelled" else ENDING)
        elif not views.pod_node(pod):
            self._happen_to_unbound(pod, what)
        elif what in ("runs", *OVER):
            phase = "Running" if what == "runs" else what
            self.sim.scene(f"{_POD} has the phase {phase}")
            self._put(_POD, status={"phase": phase})

    def _happen_to_unbound(self, pod: Object, what: str) -> None:
        if what == "is offered" and "deletionTimestamp" not in pod["metadata"]:
            self.sim.scene(f"{HOST} is asked for a node for {_POD}")
            self._decide(pod)
        if what in ("is refused", "is bound away") and _POD in self._assumed:
            del self._assumed[_POD]
            self.sim.scene(f"the bind of {_POD} fails")
            self._shell.forget(pod)
        if what in ("is bound", "is bound away"):
            node = _HOME if what == "is bound" else _AWAY
            self.sim.scene(f"{_POD} is reported as bound to {node}")
            self._put(_POD, spec={**pod["spec"], "nodeName": node})
            self._probed = sorted({_HOME, node})

    def probe(self) -> None:
        """Offers a pod that just fits, one that just does not, and one that needs the port, and deletes each."""
        for node in self._probed:
            specs = [plain_spec(self._probing_cpu(node, fits), node) for fits in (True, False)]
            for spec in (*specs, plain_spec(0, node, _PORT)):
                pod = self._put(f"probe-{self.pods.revision}", spec=spec, status={"phase": "Pending"})
                self._decide(pod)
                self.remove(name_of(pod))


class _QueuedPlacement(HeldPlacement):
    """Probes with pods that keep waiting. The events of new pods would make a scheduler drop an outdated answer."""

    def __init__(self, sim: Simulation) -> None:
        super().__init__(sim)
        whole_node = plain_spec(self._probing_cpu(_HOME, fits=True), _HOME)
        self._queue = {"waits-for-cpu": whole_node, "waits-for-port": plain_spec(0, _HOME, _PORT)}
        for name, spec in self._queue.items():
            self._put(name, spec=spec, status={"phase": "Pending"})

    def probe(self) -> None:
        for name in self._queue:
            self.offer_in_vain(name)


@dataclass(frozen=True)
class _Obstacle:
    """The pod on the node has `cpu` and `ports`. The pod that waits needs `wanted_ports`, and all CPU or none."""

    text: str
    cpu: int
    ports: tuple[int, ...]
    wanted_ports: tuple[int, ...]
    wants_all_cpu: bool


class _BlockedPlacement(HeldPlacement):
    """Only one pod waits, since the failed bind of a second would make a scheduler drop an outdated answer."""

    def __init__(self, sim: Simulation, obstacle: _Obstacle) -> None:
        super().__init__(sim, obstacle.cpu, obstacle.ports)
        self._report_node(_HOME, _POOL)
        cpu = self._probing_cpu(_HOME, fits=True) if obstacle.wants_all_cpu else 0
        spec = plain_spec(cpu, _HOME, *obstacle.wanted_ports) | {"nodeSelector": _POOL}
        sim.scene(f"{_WAITING} selects only {_HOME}, and needs {obstacle.text}")
        self._put(_WAITING, spec=spec, status={"phase": "Pending"})

    def happen(self, what: str) -> None:
        if what == "shrinks":
            self.sim.scene(f"the CPU request of {_POD} falls to 0m")
            spec = deepcopy(self.pods.now[_POD]["spec"])
            spec["containers"][0]["resources"]["requests"]["cpu"] = "0m"
            self._put(_POD, spec=spec)
        elif what == "sees its node grow":
            self.sim.scene(f"{_HOME} gets more CPU")
            self._report_node(_HOME, _POOL, 3000)
        elif what in ("sees a node labelled", "sees a node join"):
            node = _AWAY if what == "sees a node labelled" else WORKERS[2]
            self.sim.scene(f"{node} is reported with the label that {_WAITING} selects")
            self._report_node(node, _POOL)
        else:
            super().happen(what)

    def probe(self) -> None:
        self.sim.scene(f"{HOST} is asked for a node for {_WAITING}")
        self.offer_in_vain(_WAITING)


_OBSTACLES = (
    _Obstacle(f"only the port of {_POD}, which requests no CPU", 0, (_PORT,), (_PORT,), False),
    _Obstacle(f"only one of the two ports of {_POD}", 300, (443, _PORT), (_PORT,), False),
    _Obstacle(f"only the CPU of {_POD}, which has no port", 300, (), (), True),
    _Obstacle(f"only the CPU of {_POD}, which has another port", 1, (443,), (_PORT,), True),
)
_WHILE_ASSUMED = (("is refused",), ("is bound away",), ("is deleted",))
_WHILE_BOUND = (("is deleted",), ("Succeeded",), ("Failed", "is deleted"), ("shrinks", "is deleted"))
_BY_A_NODE = (("sees its node grow",), ("sees a node labelled",), ("sees a node join",))
_RELEASES = [
    *product([("is offered",)], _WHILE_ASSUMED),
    *product([("is offered", "is bound"), ("is bound", "runs", "gets a deletionTimestamp")], _WHILE_BOUND),
    *product([("is bound",)], _BY_A_NODE),
]
"""Each pair says how the pod comes to stand in the way, and how the way may become free."""


def _play_release(sim: Simulation, case: tuple[_Obstacle, tuple[tuple[str, ...], tuple[str, ...]]]) -> None:
    obstacle, (arrival, release) = case
    placement = _BlockedPlacement(sim, obstacle)
    for what in arrival:
        placement.happen(what)
    placement.probe()
    for what in release:
        placement.happen(what)
        placement.probe()


def _play(
    kind: type[HeldPlacement], life: tuple[str, ...], other: str, restarts: bool, sim: Simulation, k: int
) -> bool:
    if k > len(life):
        return False
    placement = kind(sim)
    for what in life[: k - 1]:
        placement.happen(what)
    placement.happen(other)
    if restarts:
        sim.scene(f"{HOST} restarts, and all nodes and pods are reported as new", "kill", 0)
        placement.boot()
    placement.probe()
    for what in life[k - 1 :]:
        earlier = len(sim.scenes)
        placement.happen(what)
        if len(sim.scenes) > earlier:
            placement.probe()
    if _NEIGHBOUR in placement.pods.now:
        sim.scene(f"{_NEIGHBOUR} is deleted")
        placement.remove(_NEIGHBOUR)
        placement.probe()
    return True


def _rows() -> Iterator[Row]:
    topic = "each message of a pod's life is held back while another client acts, also across a restart"
    for word, life in _LIVES.items():
        for way, (other, restarts) in enumerate(product(_OTHERS, (True, False))):
            yield counted_row(word, way, topic, partial(_play, HeldPlacement, life, other, restarts))


def _queue_rows() -> Iterator[Row]:
    topic = "the same waiting pods are offered after each message of another pod's life"
    for way, (life, other) in enumerate(product(_LIVES.values(), _OTHERS)):
        yield counted_row("queue", way, topic, partial(_play, _QueuedPlacement, life, other, False))


ROWS = list(_rows())
_RELEASE_TOPIC = "a pod waits for just one thing, which becomes free in each possible way"
QUEUE_ROWS = [
    *_queue_rows(),
    *listed_rows("freed", _RELEASE_TOPIC, _play_release, list(product(_OBSTACLES, _RELEASES))),
]
