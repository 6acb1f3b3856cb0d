"""Decides when a container counts as short of CPU, and why."""

import math
from collections.abc import Sequence

from cluster.journal.decisions.values import Decision, Earlier, Struck
from cluster.world.cpu.scheduler import MAX_QUEUE, Cgroup

SHORT = "cpu-short"
LEAST_DELAY, RECOVERY = 0.05, 1.0
"""A shortage begins when a job has lost so many seconds, and ends when none has for so many."""


class Shortage:
    """Follows one container. A shortage is recorded again only for a new cause, or when the delay has doubled."""

    def __init__(self, subject: str, container: str) -> None:
        self._subject = subject
        # With a controller of its own, this wait and the kubelet's waits for the pod do not end each other.
        self._facts = {"container": container, "controller": f"cpu/{container}"}
        self._recorded: set[tuple[object, ...]] = set()
        self.ends_at = math.inf
        self.has_failed_probe = False

    def observe(self, group: Cgroup, now: float, own: Sequence[str], on_node: Sequence[str]) -> Decision | None:
        """Returns a record if the shortage of a container has changed.

        `own` has the ids of the rules that hog CPU in the container, and `on_node` those of all containers."""
        delay = now - group.queue[0].arrived - group.queue[0].done if group.queue else 0.0
        is_short = delay >= LEAST_DELAY or len(group.queue) >= MAX_QUEUE
        if group.is_paused or not is_short:
            return self.end() if now >= self.ends_at else None
        self.ends_at = now + RECOVERY
        cause = _cause(group)
        hogs = {"limit": own, "node": on_node}.get(cause, ())
        state = (cause, int(delay / LEAST_DELAY).bit_length(), *hogs)
        if state in self._recorded:
            return None
        self._recorded.add(state)
        queued = max(len(group.queue) - group.threads, 0)
        facts = {**self._facts, "cause": cause, "seconds": round(delay, 2), "queued": queued, "limit": group.limit}
        because = tuple(map(Struck, hogs)) or (Earlier("", self._subject, "pod-admitted"),)
        return Decision(self._subject, SHORT, facts, because, waits=True)

    def end(self) -> Decision | None:
        if not self._recorded:
            return None
        self._recorded.clear()
        self.ends_at, self.has_failed_probe = math.inf, False
        return Decision(self._subject, "cpu-enough", self._facts, (Earlier("", self._subject, SHORT, self._facts),))


def _cause(group: Cgroup) -> str:
    if group.throttled + group.contended < LEAST_DELAY / 2:
        return "threads"
    return "limit" if group.throttled >= group.contended else "node"
