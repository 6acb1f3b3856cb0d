"""Functions of the checks and reports that earlier releases offered, and that the product no longer calls."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from cluster._experiments.checkers.checker import Violation
from cluster._experiments.checkers.clients.availability import OperationCounts, count_requests
from cluster._experiments.checkers.clients.latency import percentiles_of
from cluster._experiments.checkers.clients.requests import interrupted, requests_of
from cluster._experiments.checkers.kubernetes.jobs import JobHistories
from cluster._experiments.checkers.linearizability.models import SearchHints, State, no_hints
from cluster._experiments.checkers.object_checks import RawWatchEvent
from cluster._experiments.history import edn_lines
from cluster._experiments.history.fault_table import NATURES
from cluster._experiments.history.jepsen import from_elements
from cluster._experiments.history.record import Operation, OperationBuilder
from cluster._experiments.history.run import Run
from cluster._experiments.report.hosts import UP
from cluster._experiments.report.traffic import SUFFIXES

CUTS = ("partition", "isolate")
EFFECTS = {
    "partition": "cut",
    "isolate": "cut",
    **dict.fromkeys(("delay", "bandwidth"), "slow"),
    **dict.fromkeys(("loss", "corrupt", "dropNth", "drop-nth"), "lossy"),
    **dict.fromkeys(("duplicate", "reorder", "reset", "halfOpen", "half-open"), "faulty"),
}
COUNTED = {action: nature.counts for action, nature in NATURES.items() if nature.counts != "message"}
LEADER_LOSS_ACTIONS = ("kill", "pause", "poweroff", "isolate", "loseUnsynced", "crashLoop", "moveLeader")
NODE_LOSS_ACTIONS = ("kill", "pause", "poweroff", "isolate", "partition", "crashLoop")


def count_operations(run: Run, operations: Iterable[Operation]) -> list[OperationCounts]:
    """One for each side, kind and mode. The side is that of the partition, or without one the client's site."""
    return count_requests(run, requests_of(operations))


def cut_off(run: Run) -> set[int]:
    """The operations that the end of the run, or of their client's machine, interrupted."""
    return interrupted(run)


@dataclass(frozen=True, slots=True)
class Window:
    """Requests that were due in a window of time. `percentiles`: those of PERCENTS, in seconds."""

    since: float
    until: float
    count: int
    percentiles: tuple[float, ...]


def over_time(history: Sequence[Operation], width: float) -> list[Window]:
    """Windows of `width` seconds from the first call on, without those that have no answered operation."""
    answered = [r for r in requests_of(history) if r.outcome == "ok"]
    if not answered:
        return []
    began = min(r.due for r in answered)
    windows: dict[int, list[float]] = {}
    for r in answered:
        windows.setdefault(int((r.due - began) // width), []).append(r.latency)
    return [
        Window(began + at * width, began + (at + 1) * width, len(found), percentiles_of(sorted(found)))
        for at, found in sorted(windows.items())
    ]


def find_miscounted_pods(events: Iterable[RawWatchEvent]) -> list[Violation]:
    """Of Jobs and pods in the order in which they changed; all that have ended must be counted."""
    histories = JobHistories()
    found = [violation for event in events for violation in histories.apply(event)]
    return [*found, *histories.uncounted()]


@dataclass(frozen=True, slots=True)
class RevisionedKey:
    """One key of a revisioned key space (etcd: mod_revision). The result of a write is its revision, that of a read is
    (value, revision), or None if the key does not exist. Compare-and-set compares revisions: its value is (expected
    revision, new value) with 0 for "does not exist", its result the new revision or False.

    The state is (value, revision, exact): after a write of unknown outcome the revision is only a lower bound."""

    def initial(self) -> State:
        return (None, 0, True)

    def step(self, state: State, operation: Operation) -> tuple[bool, State]:
        assert isinstance(state, tuple)
        if operation.kind == "read":
            return self._read(state, operation)
        if operation.kind == "write":
            return self._put(state, operation, operation.value)
        if operation.kind != "cas":
            return False, state
        expected, new = operation.value
        if operation.outcome == "ok" and operation.result is False:
            return not (state[2] and state[1] == expected), state
        if not self._may_be(state, expected):
            return operation.outcome != "ok", state
        return self._put(state, operation, new)

    def _read(self, state: tuple[Any, ...], operation: Operation) -> tuple[bool, State]:
        if operation.outcome != "ok":
            return True, state
        if operation.result is None:
            return state == (None, 0, True), state
        value, revision = operation.result
        if value == state[0] and self._may_be(state, revision):
            return True, (value, revision, True)
        return False, state

    def _put(self, state: tuple[Any, ...], operation: Operation, value: Any) -> tuple[bool, State]:
        if operation.outcome != "ok":
            return True, (value, state[1] + 1, False)
        revision: int = operation.result
        later: bool = revision > state[1] or (not state[2] and revision == state[1])
        return later, (value, revision, True)

    @staticmethod
    def _may_be(state: tuple[Any, ...], revision: int) -> bool:
        return bool(state[1] == revision if state[2] else revision >= state[1])

    def describe(self, state: State) -> str:
        assert isinstance(state, tuple)
        value, revision, exact = state
        return f"{value!r} at revision {revision}{'' if exact else ' or later'}"

    def passive(self, operation: Operation) -> bool:
        return operation.kind != "write"

    def hints(self, operations: Sequence[Operation]) -> SearchHints:
        return no_hints(operations)


def from_edn(text: str, place: str = "history.edn") -> tuple[Operation, ...]:
    """The file has one map per event, or one vector of them. Whether values are [key value] (jepsen.independent) is
    decided by all calls together. Times are in nanoseconds; if they are missing, an event's place in the file
    counts."""
    return from_elements(lambda: edn_lines.elements([text], place), place)


def operation_from_dict(data: Mapping[str, Any], place: str) -> Operation:
    """The operation from plain data; UsageError names the invalid field."""
    return OperationBuilder().from_dict(data, place)


class HostTimeline:
    def down_for(self: Any, until: float) -> float:
        """Seconds for which it was down or paused."""
        total, since = 0.0, None
        for time, state in [*self.life, (until, UP)]:
            if since is not None:
                total += max(0.0, time - since)
            since = None if state == UP else time
        return total


def base_kind(kind: str) -> str:
    """The kind of the request or stream that a message belongs to: "pod.watch" for pod.watch.items."""
    for suffix in SUFFIXES:
        if kind.endswith(suffix):
            return kind.removesuffix(suffix)
    return kind


MARKS = 50
"""A comparison of `cap` used to let each reader make this many requests, however long the cut was."""
PAUSE = 0.25
"""The clients of the live page used to wait so many seconds between two requests of a kind."""
