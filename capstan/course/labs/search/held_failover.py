"""In the sweep of lab 9, each message of a candidate is held back, and a node changes at each look of the controller.

The controller of lost nodes has no late messages, since its view is current and its writes take effect at once.
"""

from collections.abc import Iterator
from functools import partial
from itertools import product

from capstan.course.labs.search.fresh_rows import counted_row
from capstan.course.labs.search.holding import Row
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.lease import HOST, MOMENT, RETRY, RIVALS, Candidate
from capstan.course.labs.trials.lost_nodes import PERIOD, WORKERS, NodeCluster

_RIVAL = RIVALS[0]
_MEANWHILE = ((), ("rival",), ("deletion",), ("restart",), ("rival", "restart"))
_PAUSES = ("short", "past the deadline", "past the duration")
_TOLERATIONS = (0, 10, 20)
_CHANGING = WORKERS[-1]
_SILENT = (WORKERS[:2], WORKERS[::2], WORKERS)
_CHANGES = ("leaves", "is replaced", "turns")


class _HeldCandidate(Candidate):
    """The k-th message of this candidate is held: the answer to a read, a write, or the answer to that write."""

    def __init__(self, sim: Simulation, k: int, pause: str, meanwhile: tuple[str, ...]) -> None:
        super().__init__(sim)
        self.left, self._meanwhile = k, meanwhile
        seconds = (MOMENT, (self.deadline + self.duration) / 2, self.duration + 5)
        self._seconds = seconds[_PAUSES.index(pause)]

    def _send(self, message: str) -> bool:
        """Returns whether the process that the message belongs to is still there when it arrives."""
        self.left -= 1
        if self.left != 0:
            return True
        self.sim.scene(f"{message} is held back for {self._seconds:g} s")
        self.sim.run(self._seconds)
        if "rival" in self._meanwhile:
            self.sim.scene(f"meanwhile {_RIVAL} writes the Lease")
            self.write(_RIVAL, RETRY)
        if "deletion" in self._meanwhile and self.holder:
            self.sim.scene("meanwhile a user deletes the Lease")
            self.leases.delete("manager")
        if "restart" in self._meanwhile:
            self.sim.scene(f"meanwhile {HOST} restarts", "kill", 0)
            self.boot()
            self.look()
        return "restart" not in self._meanwhile

    def attempt(self) -> None:
        read = self.leases.now.get("manager")
        if not self._send(f"the answer to a read of {HOST}") or not self.show(read):
            return
        sent = self.sim.now
        waits = self._send(f"a write of {HOST}")
        if self.leases.now.get("manager") is not read:
            self.sim.scene(f"the write of {HOST} is refused")
            return
        self.sim.scene(f"{HOST} writes the Lease")
        written = self.write(HOST, RETRY)
        if waits and self._send("the answer to that write"):
            self.answer(written, sent)


def _hold(held_by_rival: bool, pause: str, meanwhile: tuple[str, ...], sim: Simulation, k: int) -> bool:
    candidate = _HeldCandidate(sim, k, pause, meanwhile)
    if held_by_rival:
        sim.scene(f"{_RIVAL} takes the Lease, and does not renew it")
        candidate.write(_RIVAL, 0)
        candidate.outwait()
    for _ in range(2):
        candidate.attempt()
        sim.run(RETRY)
    candidate.outwait()
    return candidate.left <= 0


class _ChangingNodes(NodeCluster):
    def _populate(self) -> None:
        for node in WORKERS:
            self.add_node(node)
        for seconds in _TOLERATIONS:
            self.add_tolerant_pod(WORKERS[0], seconds)
        self.add_tolerant_pod(_CHANGING, 0)


def _change_a_node(silent: list[str], change: str, sim: Simulation, k: int) -> bool:
    cluster = _ChangingNodes(sim)
    seconds = cluster.grace + max(_TOLERATIONS)
    if k * PERIOD > seconds:
        return False
    cluster.run(PERIOD, [])
    cluster.run(k * PERIOD, silent)
    others = [node for node in silent if node != _CHANGING]
    if change == "turns":
        silent = others if _CHANGING in silent else [*others, _CHANGING]
    else:
        sim.scene(f"{_CHANGING} {change}")
        cluster.leave(_CHANGING)
    if change == "leaves":
        silent = others
    elif change == "is replaced":
        cluster.add_node(_CHANGING)
        cluster.add_tolerant_pod(_CHANGING, 0)
    cluster.run(seconds - k * PERIOD + 3 * PERIOD, silent)
    return True


def _rows() -> Iterator[Row]:
    topic = "a node leaves, is replaced, falls silent or returns at each look while others are silent"
    for way, (change, silent) in enumerate(product(_CHANGES, _SILENT)):
        yield counted_row("node", way, topic, partial(_change_a_node, silent, change))
    topic = "each message of a candidate is held back, also while another takes the Lease and across a restart"
    for way, (held_by_rival, pause, meanwhile) in enumerate(product((False, True), _PAUSES, _MEANWHILE)):
        yield counted_row("lease", way, topic, partial(_hold, held_by_rival, pause, meanwhile))


ROWS = list(_rows())
