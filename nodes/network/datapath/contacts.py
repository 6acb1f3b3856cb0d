"""Remembers the ways that connections took, so that a run can tell which pods belong to an application."""

from typing import Any, NamedTuple

MAX_WAYS = 50_000
"""A cluster that stays up gets new pods for ever. Each run begins with an empty book, and learns if it ran over."""


class Way(NamedTuple):
    """A connection or a datagram went from `machine`, and from the pod `source` on it if any, to `address`. That is an
    address of `service`, if any, and has led to `pod`, if any. All names are the world's."""

    machine: str
    source: str
    address: str
    service: str
    pod: str


class ContactBook:
    """Keeps the time of the first and of the last attempt on each way, so it does not grow with the requests."""

    def __init__(self) -> None:
        self._times: dict[Way, list[float]] = {}
        self._clients: dict[tuple[str, str, str], None] = {}
        self._ran_over = False

    def note(self, way: Way, now: float) -> None:
        if (times := self._times.get(way)) is not None:
            times[1] = now
        elif self._has_room():
            self._times[way] = [now, now]

    def note_client(self, workload: str, machine: str, address: str) -> None:
        """Notes that a client of this workload has dialled the address. A way alone does not tell it from a kubelet."""
        if (workload, machine, address) not in self._clients and self._has_room():
            self._clients[workload, machine, address] = None

    def _has_room(self) -> bool:
        self._ran_over = self._ran_over or len(self._times) + len(self._clients) >= MAX_WAYS
        return not self._ran_over

    def to_data(self, now: float) -> dict[str, Any]:
        """Returns the book as plain data. Its times are seconds before `now`, as the reader has another clock."""
        ways = [[*way, now - first, now - last] for way, (first, last) in self._times.items()]
        return {"ways": ways, "clients": [list(each) for each in self._clients], "ranOver": self._ran_over}
