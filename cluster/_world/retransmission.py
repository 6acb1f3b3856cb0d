"""Lets the messages of a peer arrive only when they would on a long-lived TCP connection, as between etcd's members.

A cut of either direction stalls the connection, because nothing is acknowledged any more. TCP then doubles its wait
after each retransmission, and the connection goes on only with the first one after the cut. Raft repeats what it
needs, so the messages of a stall are dropped instead of queued.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from math import inf

from cluster._world.hindrances import Hindrances
from cluster._world.host import Address, Envelope, Host, Receiver

AWAITS_RETRANSMISSION = "awaits-retransmission"
"""The event of the journal at the end of a cut, with the `seconds` that the stall still lasts."""
RETRANSMISSIONS = 10
"""So many retransmissions take 104 s on Linux. By then etcd has filled the socket's buffer and given up the
connection, and it dials anew for each message."""


def stall_length(cut: float, first_wait: float) -> float:
    """Returns the seconds for which a cut of `cut` seconds stalls a connection.

    The first retransmission is Linux's tail loss probe, which does not double the wait."""
    retransmissions = (first_wait * 2.0**count for count in range(RETRANSMISSIONS))
    return next((time for time in retransmissions if time >= cut), cut)


@dataclass(slots=True)
class _Connection:
    boot: int = 0
    """The peer's boot, or 0 until its first message."""
    stalled_since: float = -inf
    stalled_until: float = -inf
    """It is infinite while the cut lasts."""
    rule: str = ""
    """The id of the latest cut."""


class Connections:
    """Stands before `receiver`. A peer that has restarted has a new connection.

    Those of `peers` exist from the start, since two followers are connected although they have nothing to say."""

    def __init__(self, host: Host, peers: Iterable[Address], first_wait: float, receiver: Receiver) -> None:
        self._host = host
        self._first_wait = first_wait
        self._receiver = receiver
        self._hindrances = Hindrances(host.note, host.clock.monotonic)
        self._connections = {peer: _Connection() for peer in peers if not host.cut_from(peer)}
        host.links.on_change(self._follow_cuts)

    def receive(self, envelope: Envelope) -> None:
        connection = self._connections.get(envelope.src)
        if connection is None or 0 < connection.boot < envelope.boot:
            if rule := self._host.cut_from(envelope.src):  # a handshake needs both directions
                self._note_stall(rule, envelope)
                return
            connection = self._connections[envelope.src] = _Connection()
        connection.boot = max(connection.boot, envelope.boot)
        if self._host.clock.monotonic() >= connection.stalled_until:
            self._receiver(envelope)
        else:
            self._note_stall(connection.rule, envelope)

    def _note_stall(self, rule: str, envelope: Envelope) -> None:
        self._hindrances.add(rule, "stalled", envelope.src, self._host.name, envelope.kind)

    def _follow_cuts(self) -> None:
        now = self._host.clock.monotonic()
        for peer, connection in self._connections.items():
            if rule := self._host.cut_from(peer):
                connection.rule = rule
                if now >= connection.stalled_until:
                    connection.stalled_since = now
                connection.stalled_until = inf
            elif connection.stalled_until == inf:
                since = connection.stalled_since
                connection.stalled_until = since + stall_length(now - since, self._first_wait)
                wait = round(connection.stalled_until - now, 3)
                self._host.note(AWAITS_RETRANSMISSION, {"peer": peer, "seconds": wait})
