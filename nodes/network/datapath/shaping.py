"""What the faults in force do to one connection: to its handshake, its datagrams, and its two streams of bytes.

Rules act on segments as they do on messages of the bus. TCP hides a lost segment behind a wait: one round trip if three
more follow it (fast retransmit), else 200 ms, doubled at each further loss. There is no congestion window.
"""

import math
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from random import Random

from cluster.base.backoff import Backoff
from cluster.config.addresses import BALANCER
from cluster.config.cluster_names import cluster_of, split
from cluster.faults.protocol_rules import DnsFault, HttpFault
from cluster.faults.rules import (
    ADDRESS,
    DELIVER,
    Bandwidth,
    ConnectionFault,
    Delay,
    Deliveries,
    Duplicate,
    Latency,
    Link,
    LinkState,
    Loss,
    Partition,
    Rule,
)
from cluster.faults.ruleset import RuleSet, with_one_latency
from nodes.network.datapath.routing import End, Route

SEGMENT = 1460
INITIAL_WINDOW = 10 * SEGMENT
"""Bytes that arrive although no acknowledgement comes back."""
RETRANSMISSION = Backoff(0.2, 120.0)
SYN_RETRIES = Backoff(1.0, 64.0)
"""A kernel repeats its SYN after 1, 3, 7 ... seconds."""
BURST_SECONDS = 0.05
"""How much of a link with limited bandwidth one stream takes ahead."""
FORTH, BACK = 0, 1
"""From the client to the server, and the reverse."""

Effect = tuple[Rule, LinkState]


class TrafficFaults:
    """The rules in force, by link. A rule that names all `masters` of a cluster also holds for its balancer."""

    def __init__(self, rules: RuleSet, rng: Random) -> None:
        self.rules = rules
        self.rng = rng
        self.masters: Sequence[str] = ()
        self._states: dict[tuple[str, str, str], LinkState] = {}
        self.on_hit: Callable[[Rule, Route], None] = lambda rule, route: None
        self._paths: dict[tuple[tuple[End, ...], str], list[list[Effect]]] = {}

    def draws(self, rule: DnsFault | HttpFault, route: Route, matches: bool) -> bool:
        """Decides whether a rule acts on one lookup or HTTP message, and counts that."""
        hit = matches and self.rng.random() < rule.probability
        self.rules.count(rule.id, route.hops[0].name, f"{rule.TYPE}:{route.hops[-1].name}", hit)
        return hit

    def rules_changed(self) -> None:
        ids = {rule.id for rule in self.rules.rules}
        self._states = {key: state for key, state in self._states.items() if key[0] in ids}
        self._paths.clear()

    def along(self, hops: tuple[End, ...], protocol: str) -> list[list[Effect]]:
        """By direction. `protocol`: tcp, udp or icmp."""
        if not self.rules.rules:
            return [[], []]
        found = self._paths.get((hops, protocol))
        if found is None:
            found = self._paths[hops, protocol] = [list(self._effects(way, protocol)) for way in (hops, hops[::-1])]
        return found

    def _effects(self, hops: Sequence[End], protocol: str) -> Iterator[Effect]:
        """TCP discards duplicates, and slows down before a queue overflows."""
        tcp = protocol == "tcp"
        kinds = ("tcp.syn", "tcp.data") if tcp else (f"{protocol}.data",)
        unfelt = Duplicate if tcp else ConnectionFault
        links = [(ends, self.rules.rules) for ends in pairwise(hops)]
        links += [(ends, [rule]) for ends, rule in self._between_ends(hops)]
        for (src, dst), rules in links:
            felt = (rule for rule in rules if not isinstance(rule, unfelt) and any(map(rule.matches_kind, kinds)))
            for rule in with_one_latency(each for each in felt if src != dst and self._matches(each, src, dst)):
                state = self._state(rule, src, dst)
                yield replace(rule, queue_seconds=math.inf) if tcp and isinstance(rule, Bandwidth) else rule, state

    def _between_ends(self, hops: Sequence[End]) -> list[tuple[tuple[End, End], Rule]]:
        """Returns the rules that name a pod at an end of a way through another node's NodePort, and that match neither
        of its two links. A detour may avoid a fault between machines, but not one of a pod."""
        if len(hops) < 3:
            return []
        ends = hops[0], hops[-1]
        return [
            (ends, rule)
            for rule in self.rules.rules
            if any(end.pod and end.name in (*rule.src, *rule.dst) for end in ends)
            and self._matches(rule, *ends)
            and not any(src != dst and self._matches(rule, src, dst) for src, dst in pairwise(hops))
        ]

    def _matches(self, rule: Rule, src: End, dst: End) -> bool:
        if any(end.host.startswith(ADDRESS) and end.host not in (*rule.src, *rule.dst) for end in (src, dst)):
            return False
        sender, receiver = _as_seen_by(rule, src), _as_seen_by(rule, dst)
        if sender == receiver and (src.client or dst.client):
            return False  # nothing comes between a client and the pod beside it
        link = Link(*sender, *receiver)
        if rule.matches_traffic(link):
            return True
        balancer = next((end.machine for end in (src, dst) if split(end.machine)[1] == BALANCER), "")
        masters = [each for each in self.masters if balancer and cluster_of(each) == cluster_of(balancer)]
        links = [Link(*(master if name == balancer else name for name in link)) for master in masters]
        return bool(links) and all(map(rule.matches_traffic, links))

    def _state(self, rule: Rule, src: End, dst: End) -> LinkState:
        """The pods of a machine share its link, unless the rule names them."""
        a, b = (end.name if end.name in (*rule.src, *rule.dst) else end.machine for end in (src, dst))
        return self._states.setdefault((rule.id, a, b), LinkState())


def _as_seen_by(rule: Rule, end: End) -> tuple[str, str]:
    """Returns the name and the machine by which a rule knows an end."""
    return rule.neighbour_of(end.client) or (end.name if end.pod else end.host, end.machine)


class Flow:
    """One TCP connection, or the datagrams of one client's socket. Each rule counts it once."""

    def __init__(self, faults: TrafficFaults, hops: tuple[End, ...], protocol: str, route: Route | None = None) -> None:
        self.effects: list[list[Effect]] = [[], []]
        """By direction."""
        self._faults = faults
        self._hops = hops
        self._route = route
        self._protocol = protocol.lower()
        self._counted: dict[str, bool] = {}
        self._at_start = {rule.id for rule in faults.rules.rules}
        self.rules_changed()

    def rules_changed(self) -> None:
        self.effects = self._faults.along(self._hops, self._protocol)

    def send(self, direction: int, kind: str, size: int, now: float, *, count: bool = True) -> Deliveries:
        """The fate of one packet."""
        deliveries = DELIVER
        for rule, state in self.effects[direction]:
            if deliveries and rule.matches_kind(kind) and not isinstance(rule, ConnectionFault):
                state.seen += 1
                before, deliveries = deliveries, rule.apply(deliveries, size, state, now, self._faults.rng)
                if count:
                    self._count(rule, deliveries != before or isinstance(rule, Latency))
        return deliveries

    @property
    def has_latency(self) -> bool:
        """Whether a scenario has set the time of one of its links."""
        return any(isinstance(rule, Latency) for effects in self.effects for rule, _ in effects)

    def round_trip(self) -> float:
        """Returns the seconds that the rules add to a packet and its answer."""
        rules = [rule for effects in self.effects for rule, _ in effects]
        own = sum(rule.time.draw(self._faults.rng) for rule in rules if isinstance(rule, Latency))
        return own + sum(rule.seconds for rule in rules if isinstance(rule, Delay))

    def handshake(self, now: float, *, count: bool = True) -> float | None:
        """The seconds that one attempt to connect takes; None if it gets no answer."""
        there = self.send(FORTH, "tcp.syn", 60, now, count=count)
        back = there and self.send(BACK, "tcp.syn", 60, now, count=count)
        return there[0] + back[0] if back else None

    def is_cut(self, direction: int, *, count: bool = True) -> bool:
        for rule, _ in self.effects[direction]:
            total = isinstance(rule, Partition) or (isinstance(rule, Loss) and rule.probability == 1)
            if total and rule.matches_kind(f"{self._protocol}.data"):
                if count:
                    self._count(rule, True)
                return True
        return False

    def broken_by(self) -> tuple[ConnectionFault, int] | None:
        """The rule that ends this connection now, and the direction that it names. Each rule draws once."""
        for direction in (FORTH, BACK):
            for rule, _ in self.effects[direction]:
                if isinstance(rule, ConnectionFault) and rule.id not in self._counted:
                    spared = rule.SPARES_NEW and rule.id in self._at_start
                    hit = not spared and self._faults.rng.random() < rule.probability
                    self._count(rule, hit)
                    if hit:
                        return rule, direction
        return None

    def _count(self, rule: Rule, hit: bool) -> None:
        before = self._counted.get(rule.id)
        if before is None or (hit and not before):
            self._counted[rule.id] = hit
            ends = self._hops[0].name, f"{self._protocol}:{self._hops[-1].name}"
            self._faults.rules.count(rule.id, *ends, hit, passed_before=before is not None)
            if hit and self._route is not None and not isinstance(rule, Latency):
                self._faults.on_hit(rule, self._route)


class Stream:
    """One direction of a TCP connection: segments come out whole and in order, but late. An empty one is the end."""

    def __init__(self, flow: Flow, direction: int, start: float = 0.0) -> None:
        """`start`: when the handshake is over."""
        self.size = 0
        self.wake_at = math.inf
        """When `take` has to be called again, apart from new data and changed rules."""
        self._flow = flow
        self._direction = direction
        self._unsent: deque[bytes] = deque()
        self._under_way: deque[tuple[float, bytes]] = deque()
        self._in_flight = 0
        self._unacknowledged = 0
        self._send_at = start
        self._losses = 0
        self._cut_at: float | None = None
        """When a cut first held something back."""

    @property
    def is_empty(self) -> bool:
        return not self._unsent and not self._under_way

    def put(self, data: bytes) -> None:
        self.size += len(data)
        self._unsent.extend(data[at : at + SEGMENT] for at in range(0, len(data) or 1, SEGMENT))

    def rules_changed(self, now: float) -> None:
        """What a cut or a loss has held back waits for its next retransmission, also after a heal."""
        if self._cut_at is not None and not self._flow.is_cut(self._direction, count=False):
            self._lose_until(now, self._cut_at)
        if not self._losses and not any(self._flow.effects):
            self._send_at = now
        if not self._flow.effects[self._direction]:
            self._under_way = deque((now, segment) for _, segment in self._under_way)
        if not self._flow.is_cut(1 - self._direction, count=False):
            self._unacknowledged = 0

    def _lose_until(self, now: float, since: float) -> None:
        self._unsent.extendleft(segment for _, segment in reversed(self._under_way))
        self._under_way.clear()
        self._in_flight, self._cut_at, self._send_at = 0, None, max(self._send_at, since)
        while self._send_at < now:
            self._losses += 1
            self._send_at += RETRANSMISSION.delay(self._losses)

    def take(self, now: float) -> list[bytes]:
        """The segments that have arrived."""
        self.wake_at = math.inf
        if self.is_empty:
            return []
        if self._flow.is_cut(self._direction):
            self._cut_at = now if self._cut_at is None else self._cut_at
            return []
        arrived = self._arrived(now)
        self._transmit(now)
        arrived += self._arrived(now)
        if self._under_way:
            self.wake_at = self._under_way[0][0]
        if self._unsent and self._send_at > now:
            self.wake_at = min(self.wake_at, self._send_at)
        return arrived

    def _arrived(self, now: float) -> list[bytes]:
        arrived = []
        while self._under_way and self._under_way[0][0] <= now:
            arrived.append(self._under_way.popleft()[1])
        size = sum(map(len, arrived))
        self.size -= size
        self._in_flight -= size
        return arrived

    def _transmit(self, now: float) -> None:
        flow, reverse = self._flow, 1 - self._direction
        round_trip = flow.round_trip()
        rules = [rule for rule, _ in flow.effects[self._direction] if rule.matches_kind("tcp.data")]
        rate = min((rule.bytes_per_second for rule in rules if isinstance(rule, Bandwidth)), default=math.inf)
        unanswered = flow.is_cut(reverse, count=False)
        late = 0.0
        while self._unsent and self._send_at <= now and self._in_flight < rate * (BURST_SECONDS + round_trip):
            if self._unacknowledged >= INITIAL_WINDOW and flow.is_cut(reverse):
                return
            size = len(self._unsent[0])
            if deliveries := flow.send(self._direction, "tcp.data", size, now):
                self._under_way.append((now + late + deliveries[0], self._unsent.popleft()))
                self._in_flight += size
                self._unacknowledged += size if unanswered else 0
                self._losses, late = 0, 0.0
            elif not late and not self._losses and len(self._unsent) > 3:
                late = max(round_trip, 0.001)
            else:
                self._losses += 1
                self._send_at = now + round_trip + RETRANSMISSION.delay(self._losses)
