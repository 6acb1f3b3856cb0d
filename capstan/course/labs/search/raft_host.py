"""In the search, a Raft member is a state that never changes, with the remembered effect of each input on it."""

import copy
from collections import deque
from collections.abc import Hashable
from dataclasses import dataclass, field
from functools import partial
from math import inf
from typing import Any

from capstan.course.labs.process.client import SolutionError
from capstan.course.labs.process.values import encode
from capstan.course.labs.search.world import Hosts
from capstan.course.labs.shells.raft import Node
from capstan.course.labs.shells.searched_raft import SearchedRaftShell
from capstan.course.labs.trials.raft.duties import CoreDuties
from capstan.course.labs.trials.raft.member import CLOCK_ERROR, ELECTION, HEARTBEAT, outweighs
from cluster.labs.raft import Append, Config, Entry, HardState, Ready, Stored, VoteReply
from store.duties import Duties
from store.raft.messages import Message, SnapshotMeta

MAX_SYNCS = 20
"""A chain of this many writes, each caused by the end of the one before, is taken to be endless."""

Log = tuple[Entry, ...]


@dataclass(frozen=True, slots=True, eq=False)
class Packet:
    """There is one packet for each value of a message. `src` and `dst` are the members' numbers."""

    message: Message
    src: int
    dst: int
    is_append: bool


@dataclass(slots=True, eq=False)
class Host:
    """A host is a member with its clock and its disk. There is one object for each state.

    `hard` and `disk` are durable, and `log` includes the `writes` under way. These end at once unless the disk is
    `slow`. `duties` is that of the first order that has led to this state.
    """

    number: int
    duties: Duties
    hard: HardState
    disk: Log
    log: Log
    state: int = 0
    clock: float = 0.0
    deadline: float = inf
    role: str = ""
    term: int = 0
    leader: str = ""
    applied: int = 0
    voters: frozenset[int] = frozenset()
    slow: bool = False
    readies: int = 0
    writes: tuple[tuple[int, HardState | None, Log, tuple[Packet, ...]], ...] = ()
    effects: dict[Hashable, Effect] = field(default_factory=dict)

    def successor(self) -> Host:
        duties = copy.copy(self.duties)
        vars(duties).update({k: v.copy() for k, v in vars(duties).items() if isinstance(v, list | dict | deque)})
        fields = (self.hard, self.disk, self.log, self.state, self.clock, self.deadline, self.role, self.term)
        rest = (self.leader, self.applied, self.voters, self.slow, self.readies, self.writes)
        return Host(self.number, duties, *fields, *rest)

    def key(self) -> Hashable:
        writes = tuple(write[1:] for write in self.writes)
        voters = self.voters if self.role == "candidate" else None
        return self.number, self.state, self.clock, self.hard, self.disk, self.applied, voters, self.slow, writes


@dataclass(slots=True)
class Effect:
    """This is the result of one input to a member. `broken` has the duty that it broke, and the sentence."""

    host: Host
    sent: tuple[Packet, ...] = ()
    committed: Log = ()
    reads: tuple[int, ...] = ()
    elected_by: frozenset[int] | None = None
    wrote: bool = False
    broken: tuple[str, str] | None = None
    matters: bool = False
    """The rules between members apply if this is true: the input did more than change the state and send."""


class Members:
    """Computes effects, each once. An input is a Packet or one of the words in `_apply`."""

    def __init__(self, hosts: Hosts) -> None:
        self._hosts = hosts
        self.names = tuple(f"store-{number}" for number in range(hosts.parameters.get("members", 4)))
        self._known: dict[Hashable, Host] = {}
        self._packets: dict[bytes, Packet] = {}
        self._broken: list[tuple[str, str]] = []

    def unstarted(self, number: int, hard: HardState, disk: Log) -> Host:
        is_quorum = partial(outweighs, self.names, self._hosts.parameters.get("tie_breaker"))
        duties = CoreDuties(hard, SnapshotMeta(), disk, lambda rule, text: self._broken.append((rule, text)), is_quorum)
        return Host(number, duties, hard, disk, disk, term=hard.term)

    def packet(self, message: Message) -> Packet:
        if (key := encode(message)) not in self._packets:
            src, dst = self.names.index(message.src), self.names.index(message.dst)
            self._packets[key] = Packet(message, src, dst, type(message) is Append)
        return self._packets[key]

    def effect(self, before: Host, event: Hashable) -> Effect:
        effect = Effect(
            self.unstarted(before.number, before.hard, before.disk) if event == "boot" else before.successor()
        )
        host = effect.host
        self._broken.clear()
        self._apply(effect, event)
        for _ in range(MAX_SYNCS):
            if host.slow or not host.writes or self._broken:
                break
            self._sync(effect)
        else:
            raise SolutionError(f"ready() returns something to store again and again ({self.names[host.number]})")
        if self._broken:
            effect.broken = self._broken[0]
        else:
            effect.host = self._known.setdefault(host.key(), host)
        effect.matters = any((effect.broken, effect.committed, effect.reads, effect.elected_by, effect.wrote))
        before.effects[event] = effect
        return effect

    def _apply(self, effect: Effect, event: Hashable) -> None:
        host = effect.host
        match event:
            case Packet(message=message):
                if type(message) is VoteReply and message.granted and message.term == host.term:
                    host.voters |= {event.src}
                host.duties.received(message)
                self._call(effect, "step", message, host.clock)
            case "boot":
                config = Config(self.names[host.number], self.names, HEARTBEAT, ELECTION, lease_clock_error=CLOCK_ERROR)
                module = self._hosts.parameters.get("module", "raft")
                self._call(effect, "boot", module, config, Stored(host.hard, host.disk), 0, host.clock)
            case "tick":
                # A little after the deadline, as a real timer: `>` is as right as `>=`.
                host.clock = round(max(host.clock, host.deadline + 1e-6), 7)
                self._call(effect, "tick", host.clock)
            case "wait":
                host.clock += 1.01 * ELECTION
            case bytes():
                self._call(effect, "propose", event, host.clock)
            case "read":
                # A core may tell by the time which rounds began after a read, so none has begun at that very time.
                host.clock += 0.002
                self._call(effect, "read_index", 1, host.clock)
            case "slow" | "sync":
                host.slow = event == "slow"

    def _call(self, effect: Effect, method: str, *args: Any) -> None:
        host, name = effect.host, self.names[effect.host.number]
        node: Node
        host.state, node = self._hosts.call(host.state, name, SearchedRaftShell, method, *args)
        ready, leads = node.ready or Ready(), node.role == "leader"
        for message in ready.immediate + ready.messages:
            if message.src != name or message.dst == name or message.dst not in self.names:
                raise SolutionError(f"answers nonsense: a message from {message.src!r} to {message.dst!r} ({name})")
        host.readies += 1
        host.duties.ready(host.readies, ready, node.term if leads else 0)
        if node.term < host.term:
            self._broken.append(("term-never-back", f"went back from term {host.term} to term {node.term}"))
        if node.term != host.term:
            host.voters = frozenset()
        if leads and (host.role, host.term) != (node.role, node.term):
            effect.elected_by = host.voters | {host.number}
        if (node.role, node.term, node.leader) != (host.role, host.term, host.leader):
            self._hosts.note(name, "role", term=node.term, role=node.role, leader=node.leader)
        host.role, host.term, host.leader, host.deadline = node.role, node.term, node.leader, node.deadline
        self._carry_out(effect, ready)

    def _carry_out(self, effect: Effect, ready: Ready) -> None:
        host = effect.host
        self._send(effect, tuple(map(self.packet, ready.immediate)))
        if ready.entries:
            host.log, effect.wrote = (*host.log[: ready.entries[0].index - 1], *ready.entries), True
        if ready.hard or ready.entries:
            host.writes += ((host.readies, ready.hard, host.log, ()),)
        packets = tuple(map(self.packet, ready.messages))
        if host.writes:
            number, hard, log, waiting = host.writes[-1]
            host.writes = (*host.writes[:-1], (number, hard, log, waiting + packets))
        else:
            self._send(effect, packets)
        effect.committed += tuple(ready.committed)
        effect.reads += tuple(state[-1] for state in ready.read_states if state and state[-1] is not None)
        host.applied += len(ready.committed)
        if ready.entries or ready.committed:
            progress = {"last": len(host.log), "commit": host.applied, "applied": host.applied}
            self._hosts.note(self.names[host.number], "log", term=host.term, **progress)

    def _send(self, effect: Effect, packets: tuple[Packet, ...]) -> None:
        effect.sent += packets
        for packet in packets:
            message = packet.message
            self._hosts.sent(packet, message.src, message.dst, f"raft.{type(message).__name__}")

    def _sync(self, effect: Effect) -> None:
        host = effect.host
        (number, hard, host.disk, packets), host.writes = host.writes[0], host.writes[1:]
        host.hard = hard or host.hard
        host.duties.durable(number)
        self._send(effect, packets)
        self._call(effect, "advance")
