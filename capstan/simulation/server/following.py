"""Follows a user's read or write through the messages that it leads to.

Nothing says which message a host was handling when it sent another. So a message belongs to a request if it names the
request's client, as an entry of a log does, or if its host has sent it just after getting one that belongs to it.
Messages that arrive before their host has sent anything count together, since it may be waiting for its disk.

For example, a leader gets a write and sends an append to each follower, and each follower replies. All these belong to
the write. The leader's next heartbeat comes from a timer, and so does not.
"""

from dataclasses import dataclass, field

from capstan.nemesis.chosen_requests import Request
from cluster.bus.wire import pack
from cluster.journal.records import DELIVER, DROP, Record
from cluster.sim.under_way import Sent

REACTION = 0.003
"""Seconds within which a host reacts to a message. A few syncs fit into them."""
MOST_MESSAGES, MOST_REQUESTS = 60, 20
_LONGEST = 30.0
"""Seconds for which a request is followed, so that the catching up of a host still belongs to it."""
_OF_THE_CLIENT = "store.status"


@dataclass(slots=True)
class Hop:
    """One message of a request."""

    sent: Sent
    time: float
    arrived: float | None = None
    is_lost: bool = False


@dataclass(slots=True, eq=False)
class Followed:
    request: Request
    mark: bytes
    hops: list[Hop] = field(default_factory=list)

    @property
    def is_full(self) -> bool:
        return len(self.hops) >= MOST_MESSAGES


@dataclass(slots=True)
class _Handling:
    """The requests whose messages a host has got last, at this `time`."""

    time: float
    requests: list[Followed]
    has_sent: bool = False


class Following:
    """Knows the messages of the `latest` requests."""

    def __init__(self) -> None:
        self.latest: list[Followed] = []
        self._hops: dict[tuple[str, int], tuple[Hop, list[Followed]]] = {}
        self._handling: dict[str, _Handling] = {}

    def begin(self, request: Request) -> None:
        self.latest = [*self.latest, Followed(request, pack(request.client))][-MOST_REQUESTS:]
        self._hops = {key: known for key, known in self._hops.items() if set(known[1]) & set(self.latest)}

    def is_over(self, now: float) -> bool:
        """Returns whether it needs no further messages and records."""
        is_settled = all(hop.arrived is not None or hop.is_lost for hop, _ in self._hops.values())
        return is_settled and not self._open(now)

    def requests_of(self, sent: Sent) -> list[int]:
        _, requests = self._hops.get((sent.name.host, sent.message[4]), (None, ()))
        return [each.request.number for each in requests]

    def interrupt(self, host: str) -> None:
        """Notes that what a host does next follows from something else than a message."""
        self._handling.pop(host, None)

    def take_sent(self, sent: Sent, now: float) -> None:
        name, handling = sent.name, self._handling.get(sent.name.host)
        if name.name.startswith(_OF_THE_CLIENT):
            return
        caused = handling.requests if handling is not None and now <= handling.time + REACTION else []
        if handling is not None:
            handling.has_sent = True
        is_between_hosts = bool(sent.message[0].length)
        requests = [
            each
            for each in self._open(now)
            if each.request.client in (name.host, name.to)
            or (is_between_hosts and (each in caused or each.mark in sent.message[8]))
        ]
        if requests:
            hop = Hop(sent, now)
            self._hops[name.host, sent.message[4]] = hop, requests
            for each in requests:
                each.hops.append(hop)

    def take_record(self, record: Record) -> None:
        if record[4] == DELIVER and not record[5].startswith(_OF_THE_CLIENT):
            self._take_arrival(record)
        elif record[4] == DROP:
            self._take_loss(record)

    def _take_arrival(self, record: Record) -> None:
        time, host = record[0], record[2]
        hop, requests = self._hops.get((record[6], record[8]), (None, []))
        if hop is not None and hop.arrived is None:
            hop.arrived, hop.is_lost = time, False
        before = self._handling.get(host)
        goes_on = before is not None and not before.has_sent and time <= before.time + REACTION
        earlier = before.requests if before is not None and goes_on else []
        self._handling[host] = _Handling(time, [*dict.fromkeys((*earlier, *requests))])

    def _take_loss(self, record: Record) -> None:
        for sender, receiver in ((record[2], record[6]), (record[6], record[2])):  # either end may have recorded it
            hop, _ = self._hops.get((sender, record[7]), (None, []))
            if hop is not None and (hop.sent.name.name, hop.sent.name.to) == (record[5], receiver):
                hop.is_lost = hop.arrived is None

    def _open(self, now: float) -> list[Followed]:
        return [each for each in self.latest if not each.is_full and now <= each.request.began + _LONGEST]
