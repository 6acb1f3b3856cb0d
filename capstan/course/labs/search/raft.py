"""Raft's members as a world of the search, and the rules that hold between them.

One message at a time would not reach a third election within any bound. So a step is a whole exchange between a few
members, and every message that it does not deliver stays in the network: any later step may deliver it, also again.
Each member has a clock of its own that jumps to its deadline, so no rule about time is judged here.
"""

from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import chain, combinations
from math import inf
from typing import Self

from capstan.course.labs.search.raft_host import Effect, Host, Log, Members, Packet
from capstan.course.labs.search.world import BrokenRule, Hosts, Scope, Step, World
from capstan.course.labs.trials.raft.member import ELECTION, HEARTBEAT
from cluster.labs.raft import Append, Entry, HardState

MAX_DELIVERIES, MAX_TICKS = 24, 500
"""These end a step in which members answer each other without end, or a timer ends again and again to no effect."""


@dataclass(frozen=True, slots=True)
class Limits:
    """These bound each kind of step in an order. `last` names the faults that are tried at its end only, each by the
    kind of a step, or of a delayed message.

    In a `plain` order, a candidate asks the first quorum that can elect it, only the latest leader acts, it takes a
    write only before its first exchange, and it exchanges Appends only with members that lack something.
    """

    elections: float = inf
    writes: float = inf
    faults: float = inf
    last: tuple[str, ...] = ()
    plain: bool = False


ANY = Scope("any steps", 0.06, Limits())
ELECTION_SCOPES = (replace(ANY, share=0.5), Scope("three elections and two faults", 1, Limits(3, 0, 2, plain=True)))
LOG_SCOPES = (
    ANY,
    Scope("two elections, a write and a fault", 0.12, Limits(2, 1, 1, plain=True)),
    Scope("three elections, then a delayed or short Append", 0.25, Limits(3, 0, 0, ("Append", "part"), True)),
    Scope(
        "three elections and a write, then a delayed answer or a read",
        1,
        Limits(3, 1, 0, ("AppendReply", "read"), True),
    ),
)


class ElectionWorld(World):
    """These members elect leaders and send heartbeats."""

    bound = 40_000
    _has_log = False

    def __init__(self, hosts: Hosts) -> None:
        super().__init__(hosts)
        self._members = Members(hosts)
        self._names = self._members.names
        self._weights = [1 + (name == hosts.parameters.get("tie_breaker")) for name in self._names]
        self._quorums = [self._least_quorums(number) for number in range(len(self._names))]
        self._now = [self._members.unstarted(number, HardState(), ()) for number in range(len(self._names))]
        self._waiting: list[tuple[Packet, ...]] = [()] * len(self._names)
        """This holds each leader's last Appends to its followers, until they arrive."""
        self._sent: tuple[Packet, ...] = ()
        self._leaders: tuple[tuple[int, int], ...] = ()
        self._committed: tuple[tuple[Entry, int, int], ...] = ()
        """These are the committed entries, each with the member that applied it first, and that member's term."""
        self._read_must_see = -1
        self._elections = self._writes = self._faults = 0
        for number in range(len(self._names)):
            self._give(number, "boot")
        self._started = tuple(self._now)

    def scopes(self) -> Sequence[Scope]:
        return LOG_SCOPES if self._has_log else ELECTION_SCOPES

    def copy(self) -> Self:
        other = object.__new__(type(self))
        other.__dict__ = self.__dict__.copy()
        other._now, other._waiting = self._now.copy(), self._waiting.copy()
        return other

    def key(self) -> Hashable:
        counts = (self._elections, self._writes, self._faults, len(self._committed), self._read_must_see)
        return (*self._now, *self._waiting, self._leaders, counts)

    # ── which steps can follow ───────────────────────────────────────────────────────────────────────────────

    def steps(self, scope: Scope | None) -> Iterator[Step]:
        limits = (scope or ANY).limits
        steps = self._ordinary_steps(limits)
        if self._faults < limits.faults:
            steps = chain(steps, self._fault_steps())
        return (step for step in steps if scope is None or self._is_first_of_its_kind(step))

    def last_steps(self, scope: Scope) -> Iterator[Step]:
        return filter(self._is_first_of_its_kind, self._fault_steps(scope.limits.last) if scope.limits.last else ())

    def _ordinary_steps(self, limits: Limits) -> Iterator[Step]:
        plain, latest = limits.plain, max(self._leaders, default=(0, 0))[0]
        for number, host in enumerate(self._now):
            others = [other for other in self._now if other is not host]
            if host.role == "leader":
                if plain and host.term < latest:
                    continue
                too_late = plain and any(other.log == host.log for other in others)
                if self._has_log and self._writes < limits.writes and not too_late:
                    yield "write", (number,)
                for other in others:
                    if not plain or other.log != host.log or other.leader != host.leader:
                        yield "exchange", (number, other.number)
            elif self._elections < limits.elections:
                quorums = self._quorums[number]
                if plain:
                    quorums = [q for q in quorums if all(_end(self._now[v].log) <= _end(host.log) for v in q)][:1]
                yield from (("elect", (number, *voters)) for voters in quorums)
                if not plain:
                    yield "campaign", (number,)
                    yield from (("campaign", (number, other.number)) for other in others)
        yield from (("sync", (host.number,)) for host in self._now if host.slow)

    def _fault_steps(self, last: Sequence[str] = ()) -> Iterator[Step]:
        """Yields all faults, or those that `last` names. It leaves out a message that is known to have no effect."""
        parameters = self.hosts.parameters
        for position, packet in enumerate(dict.fromkeys(self._sent)):
            if not last or type(packet.message).__name__ in last:
                host = self._now[packet.dst]
                known = host.effects.get(packet)
                if known is None or known.matters or not (last or (known.host is host and not known.sent)):
                    yield "late", (packet.dst, position)
        for number, host in enumerate(self._now):
            if host.role == "leader" and self._has_log and (not last or "part" in last):
                for other in self._now:
                    if other.log != host.log:
                        yield from (("part", (number, other.number, count)) for count in (0, 1))
            if host.role == "leader" and parameters.get("reads") and (not last or "read" in last):
                yield from [("read", (number,))] * (self._read_must_see < 0)
            if parameters.get("disks") and not last:
                yield "restart", (number,)
                yield from [("slow", (number,))] * (not host.slow)

    def _is_first_of_its_kind(self, step: Step) -> bool:
        """Members of one weight that have done nothing yet differ only by name, so they are used in their order."""
        used = list(step[1][: 1 if step[0] == "late" else 2 if step[0] == "part" else None])
        for at, number in enumerate(used):
            if self._now[number] is self._started[number]:
                for other in range(number):
                    alike = self._now[other] is self._started[other] and self._weights[other] == self._weights[number]
                    if alike and other not in used[:at]:
                        return False
        return True

    def _is_quorum(self, numbers: Iterable[int]) -> bool:
        return 2 * sum(self._weights[number] for number in numbers) > sum(self._weights)

    def _least_quorums(self, number: int) -> list[tuple[int, ...]]:
        """Returns the groups of other members that make a quorum with this one, and have no member to spare."""
        others = [other for other in range(len(self._names)) if other != number]
        found: list[tuple[int, ...]] = []
        for group in chain.from_iterable(combinations(others, size) for size in range(len(others) + 1)):
            if self._is_quorum((number, *group)) and not any(set(less) < set(group) for less in found):
                found.append(group)
        return found

    # ── what a step does ─────────────────────────────────────────────────────────────────────────────────────

    def take(self, step: Step) -> bool:
        kind, (number, *rest) = step
        if kind in ("elect", "campaign"):
            self._elections += 1
            latest = max((self._now[voter].term for voter in rest), default=0)
            behind = self._now[number].term < latest
            self._campaign(number, rest)
            if kind == "elect" and behind and self._now[number].role != "leader":
                self._campaign(number, rest)
            return kind == "campaign" or self._now[number].role == "leader"
        if kind == "exchange":
            self._exchange(number, rest[0])
        elif kind == "write":
            self._writes += 1
            if not self._give(number, b"%d" % self._writes).wrote:
                self._time_out(number)
        elif kind == "sync":
            self._give(number, "sync")
        else:
            self._faults += 1
            return self._fault(kind, number, rest)
        return True

    def _fault(self, kind: str, number: int, rest: Sequence[int]) -> bool:
        if kind == "late":
            self._deliver(self._packet_at(rest[0]))
        elif kind == "part":
            return self._send_part(number, *rest)
        elif kind == "read":
            self._read_must_see = max((entry.index for entry, _, _ in self._committed if entry.data), default=0)
            self._give(number, "read")
        elif kind == "restart":
            self.hosts.note(self._names[number], "crash")
            self._give(number, "boot")
        else:
            self._give(number, "slow")
        return True

    def _packet_at(self, position: int) -> Packet:
        return list(dict.fromkeys(self._sent))[position]

    def _campaign(self, number: int, voters: Sequence[int]) -> None:
        queue = list(self._time_out(number))
        for packet in queue:
            if not packet.is_append and len(queue) < MAX_DELIVERIES and (packet.dst == number or packet.dst in voters):
                answers = self._deliver(packet)
                if not answers and packet.src == number and not self._now[packet.dst].writes:
                    # It may have promised its leader to ignore candidates for an election timeout.
                    self._give(packet.dst, "wait")
                    answers = self._deliver(packet)
                queue += answers

    def _exchange(self, leader: int, follower: int) -> None:
        """Delivers what waits for the follower, or else a heartbeat, and all answers."""
        if not any(packet.dst == follower for packet in self._waiting[leader]):
            self._time_out(leader)
        queue = [packet for packet in self._waiting[leader] if packet.dst == follower]
        for packet in queue:
            if len(queue) < MAX_DELIVERIES:
                queue += [answer for answer in self._answers(packet) if answer.dst == packet.src]

    def _send_part(self, leader: int, follower: int, count: int) -> bool:
        """Delivers an Append with only its first entries, as a leader with a limit on their size would send it."""
        earlier = self._waiting[leader]
        for packet in (*self._time_out(leader), *earlier):
            append = packet.message
            if packet.dst == follower and type(append) is Append and len(append.entries) > count:
                part = self._members.packet(replace(append, entries=append.entries[:count]))
                self.hosts.sent(part, append.src, append.dst, "raft.Append")
                for answer in self._answers(part):
                    self._deliver(answer)
                return True
        return False

    def _answers(self, packet: Packet) -> tuple[Packet, ...]:
        """Delivers a message, and waits for a follower that holds its answer back for less than a heartbeat."""
        sent, host = self._deliver(packet), self._now[packet.dst]
        if not sent and packet.is_append and host.deadline < host.clock + HEARTBEAT:
            return self._give(packet.dst, "tick").sent
        return sent

    def _time_out(self, number: int) -> tuple[Packet, ...]:
        """Lets the member's timers end until it sends something. A candidate must begin a new term."""
        before = host = self._now[number]
        for _ in range(MAX_TICKS):
            if host.deadline == inf or host.clock > before.clock + 3 * ELECTION:
                break
            effect = self._give(number, "tick")
            host = effect.host
            if effect.sent and (before.role != "candidate" or (host.role, host.term) != (before.role, before.term)):
                return effect.sent
            if host.writes and host.term != before.term:
                break
        return ()

    def _deliver(self, packet: Packet) -> tuple[Packet, ...]:
        if packet.is_append and packet in (waiting := self._waiting[packet.src]):
            self._waiting[packet.src] = tuple([other for other in waiting if other is not packet])
        self.hosts.arrived(packet)
        return self._give(packet.dst, packet).sent

    def _give(self, number: int, event: Hashable) -> Effect:
        before = self._now[number]
        effect = before.effects.get(event) or self._members.effect(before, event)
        self._now[number] = host = effect.host
        self._sent += effect.sent
        if host.role != "leader":
            self._waiting[number] = ()
        elif appends := [packet for packet in effect.sent if packet.is_append]:
            renewed = {packet.dst for packet in appends}
            self._waiting[number] = (*[p for p in self._waiting[number] if p.dst not in renewed], *appends)
        if effect.matters:
            self._judge(effect)
        return effect

    # ── rules ────────────────────────────────────────────────────────────────────────────────────────────────

    def _judge(self, effect: Effect) -> None:
        host, name = effect.host, self._names[effect.host.number]
        if effect.broken:
            raise BrokenRule(effect.broken[0], f"{name} {effect.broken[1]}")
        if effect.elected_by:
            self._judge_leader(host, effect.elected_by)
        if effect.wrote:
            self._judge_log(host)
        for entry in effect.committed:
            self._judge_commit(host, entry)
        for index in effect.reads:
            if max(index, host.applied) < self._read_must_see:
                text = f"{name} served a read at index {index}, but entry {self._read_must_see} was committed before it"
                raise BrokenRule("linearizable", text, "a read misses an acknowledged write")

    def _judge_leader(self, host: Host, voters: frozenset[int]) -> None:
        leads = f"{self._names[host.number]} leads term {host.term}"
        if not self._is_quorum(voters):
            raise BrokenRule("elected-by-quorum", f"{leads} with the votes of {self._listed(sorted(voters))} alone")
        for term, other in self._leaders:
            if term == host.term and other != host.number:
                saw = f"{self._listed([other, host.number])} both take writes"
                raise BrokenRule("one-leader-per-term", f"{leads}, as {self._names[other]} does", saw)
        self._leaders += ((host.term, host.number),)
        for entry, other, term in self._committed:
            if term < host.term and not _holds(host.log, entry):
                text = f"{leads} without {_named(entry)}, which {self._names[other]} committed in term {term}"
                raise BrokenRule("leader-complete", text)

    def _judge_log(self, host: Host) -> None:
        for other in self._now:
            for index in range(min(len(host.log), len(other.log)), 0, -1):
                if host.log[index - 1].term == other.log[index - 1].term:
                    if other is not host and host.log[:index] != other.log[:index]:
                        both = self._listed([host.number, other.number])
                        text = f"{both} both have {_named(host.log[index - 1])}, but their logs differ up to it"
                        raise BrokenRule("log-matching", text)
                    break

    def _judge_commit(self, host: Host, entry: Entry) -> None:
        name = self._names[host.number]
        if entry.index <= len(self._committed):
            known, other, _ = self._committed[entry.index - 1]
            if known != entry:
                text = f"{name} applied {entry}, but {self._names[other]} applied {known}"
                raise BrokenRule("same-order", text, "the members answer with different data")
            return
        holders = [other.number for other in self._now if _holds(other.disk, entry)]
        if not self._is_quorum(holders):
            text = f"{name} committed {_named(entry)}, which is durable on {self._listed(holders) or 'no member'} only"
            raise BrokenRule("committed-by-quorum", text)
        self._committed += ((entry, host.number, host.term),)

    # ── words ────────────────────────────────────────────────────────────────────────────────────────────────

    def describe(self, step: Step) -> str:
        kind, (number, *rest) = step
        name = self._names[number]
        match kind:
            case "elect" | "campaign" if rest:
                twice = kind == "elect" and any(self._now[voter].term > self._now[number].term for voter in rest)
                again = " twice, since its term is behind" * twice
                return f"{name} times out and campaigns{again}. It reaches only {self._listed(rest)}."
            case "campaign" | "elect":
                return f"{name} times out and campaigns. It reaches no other member."
            case "exchange":
                return f"The Appends of {name} reach {self._listed(rest)}, and the answers come back."
            case "part":
                cut = "only the first of its entries" if rest[1] else "none of its entries"
                return f"An Append of {name} reaches {self._names[rest[0]]} with {cut}, and the answer comes back."
            case "late":
                message = self._packet_at(rest[0]).message
                what = f"{type(message).__name__} that {message.src} sent in term {message.term}"
                return f"A delayed copy of the {what} reaches {name}."
        return {
            "write": f"A client gives {name} a write.",
            "read": f"A client gives {name} a read.",
            "restart": f"{name} loses power, and restarts from its disk.",
            "slow": f"The disk of {name} stalls, so its next writes do not become durable.",
            "sync": f"The disk of {name} completes its writes.",
        }[kind]

    def views(self) -> list[str]:
        views = []
        for name, host in zip(self._names, self._now, strict=True):
            log = f", log of the terms {[entry.term for entry in host.log]}" * bool(host.log)
            applied = f", {host.applied} applied" * bool(host.applied)
            views.append(f"{name} is {host.role} in term {host.term}{log}{applied}")
        return views

    def _listed(self, numbers: Iterable[int]) -> str:
        return " and ".join(self._names[number] for number in numbers)


class LogWorld(ElectionWorld):
    """These members also take writes. With the settings `disks` and `reads` they crash, and serve reads."""

    bound = 105_000
    _has_log = True


def _end(log: Log) -> tuple[int, int]:
    return (log[-1].term, len(log)) if log else (0, 0)


def _holds(log: Log, entry: Entry) -> bool:
    return entry in log[entry.index - 1 : entry.index]


def _named(entry: Entry) -> str:
    return f"entry {entry.index} of term {entry.term}"
