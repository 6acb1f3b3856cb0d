"""Lets messages pass between peers only when they would on a long-lived TCP connection, as between etcd's members.

A cut of either direction stalls the connection, because nothing is acknowledged any more. TCP then doubles its wait
after each retransmission, and the connection goes on only with the first one after the cut. Raft repeats what it
needs, so the messages of a stall are dropped instead of queued.

Each direction has a connection of its own. A sender that fills its socket's buffer gives that connection up, and dials
anew for each message. So a member can hear its leader's heartbeats long before its own answers get through.

What the other members do during the cut decides when that happens. etcd's leader has two streams to each follower:

- One carries heartbeats, and a further one for each round of linearizable reads. In an idle cluster it is full after
  39 s, and is given up after a write timeout, at 44 s.
- The other carries the new entries, but only to a follower that has answered this leader before the cut. When that
  stream is given up, the leader sends all those entries again on the first stream, which is then full at once.

For example, a follower is cut off for 28 s, and the rest of the cluster has written 60 kB by 24 s. The stream of
entries is given up at 29 s and that of heartbeats at 34 s. From then on the follower hears its leader, which hears the
follower only at TCP's retransmission at 52 s. Had the leader itself been cut off, the writes would not have mattered.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from math import inf

from cluster.faults.hindrances import Hindrances
from cluster.world.host import Address, Envelope, Host, Receiver

AWAITS_RETRANSMISSION = "awaits-retransmission"
"""The event of the journal at the end of a cut, with the `seconds` that the stall still lasts at most."""
RETRANSMISSIONS = 11
"""So many retransmissions take 209 s on Linux. A connection that is stalled for longer is taken as given up."""
BUFFERED_MESSAGES = 455
"""A socket's buffer holds about 600 of etcd's heartbeats, which an idle Kubernetes with three masters sends in 39 s.
Our programs make fewer reads, so our leader sends only this many in that time."""
BUFFERED_ENTRY_BYTES = 60_000
"""A socket's buffer holds about so many bytes of entries. Its size is 69,120, which includes the kernel's overhead."""
ENTRY_OVERHEAD = 400
"""An entry takes about so many bytes more on etcd's stream than in our log. Kubernetes' objects are larger, and a
second message announces the entry's commit."""
WRITE_TIMEOUT = 5.0
"""etcd waits so many seconds for room in a full buffer (rafthttp's ConnWriteTimeout)."""


def stall_length(cut: float, first_wait: float) -> float:
    """Returns the seconds for which a cut of `cut` seconds stalls a connection.

    The first retransmission is Linux's tail loss probe, which does not double the wait."""
    retransmissions = (first_wait * 2.0**count for count in range(RETRANSMISSIONS))
    return next((time for time in retransmissions if time >= cut), cut)


@dataclass(slots=True)
class _Connection:
    """The connection on which this host sends to one peer."""

    boot: int = 0
    """The peer's boot, or 0 until its first message."""
    is_cut: bool = False
    rule: str = ""
    """The id of the latest cut."""
    stalled_since: float = -inf
    retransmitted_at: float = -inf
    """When the first retransmission after the latest cut comes."""
    given_up_at: float = -inf
    buffered: int = 0
    entry_bytes: int = 0

    @property
    def stalled_until(self) -> float:
        return min(self.retransmitted_at, self.given_up_at)

    def cut(self, rule: str, now: float) -> None:
        if not self.is_cut and now >= self.stalled_until:
            self.stalled_since, self.given_up_at = now, inf
            self.buffered = self.entry_bytes = 0
        self.is_cut, self.rule, self.retransmitted_at = True, rule, inf

    def heal(self, first_wait: float, now: float) -> None:
        self.is_cut = False
        self.retransmitted_at = self.stalled_since + stall_length(now - self.stalled_since, first_wait)

    def buffer(self, now: float) -> None:
        self.buffered += 1
        if self.buffered == BUFFERED_MESSAGES:
            self.given_up_at = min(self.given_up_at, now + WRITE_TIMEOUT)

    def buffer_entries(self, size: int, now: float) -> None:
        self.entry_bytes += size
        if self.entry_bytes >= BUFFERED_ENTRY_BYTES:  # first this stream times out, and then that of the heartbeats
            self.given_up_at = min(self.given_up_at, now + 2 * WRITE_TIMEOUT)


class Connections:
    """Stands before `receiver`, and decides which messages are sent. A peer that has restarted has a new connection.

    Those of `peers` exist from the start, since two followers are connected although they have nothing to say."""

    def __init__(self, host: Host, peers: Iterable[Address], first_wait: float, receiver: Receiver) -> None:
        self._host = host
        self._now = host.clock.monotonic
        self._first_wait = first_wait
        self._receiver = receiver
        self._hindrances = Hindrances(host.note, self._now)
        self._connections = {peer: self._dial(peer) for peer in peers}
        host.links.on_change(self._follow_cuts)

    def receive(self, envelope: Envelope) -> None:
        connection = self._connections.get(envelope.src)
        if connection is None or 0 < connection.boot < envelope.boot:
            connection = self._connections[envelope.src] = self._dial(envelope.src)
        connection.boot = max(connection.boot, envelope.boot)
        if connection.is_cut:
            self._hindrances.add(connection.rule, "stalled", envelope.src, self._host.name, envelope.kind)
        else:
            self._receiver(envelope)

    def admit(self, peer: Address, kind: str) -> bool:
        """Counts a message to `peer`, and returns whether it is to be sent."""
        connection, now = self._connections.get(peer), self._now()
        if connection is None or now >= connection.stalled_until:
            return True
        connection.buffer(now)
        if connection.is_cut:
            return True  # the cut's rule counts it as a hit, or else the peer drops it
        self._hindrances.add(connection.rule, "stalled", self._host.name, peer, kind)
        return False

    def count_entries(self, sizes: Iterable[int], leading_since: float) -> None:
        """Counts the bytes of a leader's new entries for each follower whose connection has stalled during its term.

        etcd's leader goes on sending entries to a silent follower. Ours stops that, so `admit` does not see them."""
        now = self._now()
        stalled = [each for each in self._connections.values() if now < each.stalled_until]
        size = sum(each + ENTRY_OVERHEAD for each in sizes) if stalled else 0
        for connection in stalled:
            if connection.stalled_since > leading_since:
                connection.buffer_entries(size, now)

    def awaits_retransmission(self, peer: Address) -> bool:
        """Returns whether a cut has ended, and the messages to `peer` still do not get through."""
        connection = self._connections.get(peer)
        return connection is not None and not connection.is_cut and self._now() < connection.stalled_until

    def _dial(self, peer: Address) -> _Connection:
        """A handshake needs both directions, and succeeds as soon as they are open."""
        rule = self._host.cut_from(peer)
        return _Connection(is_cut=bool(rule), rule=rule, stalled_since=self._now())

    def _follow_cuts(self) -> None:
        now = self._now()
        for peer, connection in self._connections.items():
            if rule := self._host.cut_from(peer):
                connection.cut(rule, now)
            elif connection.is_cut:
                connection.heal(self._first_wait, now)
                if (wait := connection.stalled_until - now) > 0:
                    self._host.note(AWAITS_RETRANSMISSION, {"peer": peer, "seconds": round(wait, 3)})
