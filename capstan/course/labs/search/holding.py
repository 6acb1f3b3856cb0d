"""Holds back the k-th message of an operation, and later delivers it. Rows of such cases make up a sweep."""

from collections import Counter
from collections.abc import Callable, Hashable
from dataclasses import dataclass

from capstan.course.labs.simulation import Parcel, Simulation

NEW_LEADER, OVERTAKEN, STALLED = 0, 1, 2
"""The ways of a case. The leader is replaced meanwhile; or the operation goes on without the held message; or what
would make up for that message is held too. The ways from STALLED on differ in what the other clients do."""
MOST_MESSAGES = 40
"""The last k that is tried."""
HELD_ON_A_LINK = 4
"""Further messages between the same two hosts are lost, so that no delivery is a flood."""
GAP_SECONDS = 0.002
FAST_DISK = 0.001
"""The seconds of a sync in the first round. An operation then ends before a host repeats a held message."""

Case = Callable[[int], bool]
"""Plays the case with this number, from 1 on, and returns whether there is such a case."""


@dataclass(frozen=True, slots=True)
class Row:
    """Cases that are played one after the other on the hosts that `begin` starts.

    `word` and `way` name the row in an order, and `topic` is its line in the report."""

    word: str
    way: int
    topic: str
    begin: Callable[[Simulation], Case]
    since: int = 1
    """The first version of the lab whose text allows these cases."""


class Held:
    """Messages that are on their way for as long as a case likes."""

    def __init__(self, sim: Simulation) -> None:
        self._sim = sim
        self._parcels: list[Parcel] = []
        self._links: Counter[tuple[str, str]] = Counter()

    def add(self, parcel: Parcel) -> None:
        self._links[parcel.src, parcel.dst] += 1
        if self._links[parcel.src, parcel.dst] <= HELD_ON_A_LINK:
            self._parcels.append(parcel)

    def deliver(self) -> None:
        """Delivers the messages in the order of their sending, so the old ones act before any news overtakes them."""
        parcels, self._parcels = self._parcels, []
        self._links.clear()
        for parcel in parcels:
            parcel.arrive()
            self._sim.run(GAP_SECONDS)


class Trap:
    """Counts the messages on the network, and springs at the k-th one.

    `identify` returns the same value for messages that count as one, and None for one that does not count. From the
    `sprung` message on, `sort` returns the place where a message is held, or None to let it pass."""

    def __init__(self, sim: Simulation, identify: Callable[[Parcel], Hashable]) -> None:
        self._identify = identify
        self._seen: set[Hashable] = set()
        self._left = 0
        self.sprung: Parcel | None = None
        self.sort: Callable[[Parcel], Held | None] = lambda parcel: None
        sim.detain = self._detain

    def set(self, k: int, sort: Callable[[Parcel], Held | None]) -> None:
        self._left, self.sprung, self.sort = k, None, sort

    def counted(self) -> int:
        """Returns how many messages have counted since the hosts began."""
        return len(self._seen)

    def clear(self) -> None:
        self._left, self.sprung = 0, None

    def _detain(self, parcel: Parcel) -> bool:
        identity = self._identify(parcel)
        if identity is not None and identity not in self._seen:
            self._seen.add(identity)
            self._left -= 1
            if self._left == 0:
                self.sprung = parcel
        place = self.sort(parcel) if self.sprung else None
        if place:
            place.add(parcel)
        return place is not None


def is_raft(parcel: Parcel) -> bool:
    return parcel.kind.startswith("raft.")


def describe(parcel: Parcel, k: int) -> str:
    kind = parcel.kind.partition(".")[2] if is_raft(parcel) else "message"
    return f"its message number {k}, the {kind} from {parcel.src} to {parcel.dst}, is held back"
