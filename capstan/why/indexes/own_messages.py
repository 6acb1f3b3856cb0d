"""The messages that the user's own hosts have sent and got, so that one can ask which came last before a moment."""

import math
from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Container, Iterable, Iterator
from functools import cached_property
from operator import attrgetter
from typing import NamedTuple

from cluster.journal.records import DELIVER, SEND, Record

_LAST, _BOOT = (1 << 63) - 1, 1 << 40


def order_of(boot: int, lamport: int) -> int:
    """Returns a number that grows with each event of one host, also across its restarts."""
    return boot * _BOOT + lamport


class Moment(NamedTuple):
    """A place in one host's journal. Simulated events often share their `time`, and then `order` tells them apart."""

    host: str
    time: float
    order: int = _LAST

    @property
    def lamport(self) -> int:
        return self.order % _BOOT


class Passage(NamedTuple):
    """A message at one of its ends: `at` its sending to `peer`, or at its arrival from there."""

    at: Moment
    peer: str
    kind: str
    id: int


class _Passages:
    """The sendings, or the arrivals, of one host and one peer. It has columns, since a long run has millions."""

    def __init__(self, host: str, peer: str) -> None:
        self._host, self._peer = host, peer
        self.times, self.orders, self.ids = array("d"), array("q"), array("q")
        self._kinds: list[str] = []

    def add(self, record: Record, kind: str, id: int) -> None:
        self.times.append(record[0])
        self.orders.append(order_of(record[3], record[1]))
        self.ids.append(id)
        self._kinds.append(kind)

    def at(self, place: int) -> Passage:
        moment = Moment(self._host, self.times[place], self.orders[place])
        return Passage(moment, self._peer, self._kinds[place], self.ids[place])

    def _count_before(self, moment: Moment) -> int:
        return min(bisect_right(self.times, moment.time), bisect_left(self.orders, moment.order))

    def before(self, moment: Moment) -> Passage | None:
        count = self._count_before(moment)
        return self.at(count - 1) if count else None

    @cached_property
    def _repeats(self) -> list[int]:
        """The places of the arrivals that are copies."""
        first: dict[int, int] = {}
        return [place for place, id in enumerate(self.ids) if first.setdefault(id, place) != place]

    def repeat_before(self, moment: Moment) -> Passage | None:
        count = bisect_left(self._repeats, self._count_before(moment))
        return self.at(self._repeats[count - 1]) if count else None

    def sent_with(self, id: int) -> Passage | None:
        """The ids of one sender ascend, also across its restarts."""
        place = bisect_left(self.ids, id)
        return self.at(place) if place < len(self.ids) and self.ids[place] == id else None


class OwnMessages:
    """Has the messages with one of the `added` hosts at an end. Each host's records have to come in their order."""

    def __init__(self, records: Iterable[Record], added: Container[str]) -> None:
        self._sent: dict[str, dict[str, _Passages]] = {}
        self._got: dict[str, dict[str, _Passages]] = {}
        kinds: dict[str, str] = {}  # a record that was read from a file has its own copy of the text
        for record in records:
            if record[4] not in (SEND, DELIVER):
                continue
            host, kind, peer = record[2], record[5], record[6]
            if host not in added and peer not in added:
                continue
            by_host, id = (self._sent, record[7]) if record[4] == SEND else (self._got, record[8])
            by_peer = by_host.setdefault(host, {})
            if peer not in by_peer:
                by_peer[peer] = _Passages(host, peer)
            by_peer[peer].add(record, kinds.setdefault(kind, kind), id)

    def last_got(self, moment: Moment, since: float = -math.inf) -> list[Passage]:
        """Returns the last arrival from each peer between `since` and the moment, the latest first."""
        found = filter(None, (each.before(moment) for each in self._got.get(moment.host, {}).values()))
        return sorted((each for each in found if each.at.time >= since), key=attrgetter("at.order"), reverse=True)

    def last_repeats(self, moment: Moment) -> Iterator[Passage]:
        """Yields for each peer the last arrival of a message that had arrived before."""
        return filter(None, (each.repeat_before(moment) for each in self._got.get(moment.host, {}).values()))

    def receivers(self, host: str) -> Iterable[str]:
        return self._sent.get(host, {}).keys()

    def last_sent(self, moment: Moment, receiver: str) -> Passage | None:
        return self._sent[moment.host][receiver].before(moment)

    def sending(self, sender: str, receiver: str, id: int) -> Passage | None:
        """Returns None if the journal lacks the sending, as when the sender was killed before it had written that."""
        sent = self._sent.get(sender, {}).get(receiver)
        return sent.sent_with(id) if sent else None
