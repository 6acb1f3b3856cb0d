"""The simulated network, and what a host has of it in one boot: its bus, clock and links.

Bodies are packed when they are sent and unpacked when they arrive, so hosts share no objects.
"""

from collections.abc import Callable, Iterable, Mapping
from contextvars import Context
from dataclasses import dataclass, field
from functools import lru_cache, partial
from heapq import heappush
from random import Random
from typing import Any, Final, Protocol

from cluster.base.files.spool import Spool
from cluster.bus.refusals import Refusals
from cluster.bus.wire import MAX_FRAME, pack_directly, unpack, unpack_directly
from cluster.faults.api_faults import ApiFaultInjector
from cluster.faults.disk_faults import DiskFaultInjector
from cluster.faults.hindrances import Hindrances
from cluster.faults.rules import Link
from cluster.faults.ruleset import RuleSet
from cluster.journal.raft_summary import SUMMARY_FIELDS, raft_summary
from cluster.journal.records import DELIVER, DROP, JOURNAL_SPOOLING, RAFT, SEND, Digest, Record
from cluster.sim.disk import DiskState, SimDisk
from cluster.sim.in_flight import bytes_by_sender
from cluster.sim.loop import SimLoop
from cluster.sim.owner import Owner
from cluster.sim.schedule import Schedule
from cluster.world.host import Address, Envelope, Host, Receiver, Refusal, ignore_mark, power_of

EPOCH = 1767225600.0
"""Wall time at the start of every run: 2026-01-01T00:00:00Z."""
KEPT_EARLY = 1000
"""Most messages kept for a host that does not listen yet or is paused, as in a socket's buffer."""
OUTLIVE = 0.1
"""Probability that a message to a host that is down waits for its next boot, as in a real queue."""
BATCH = 512
"""Records that go into the digest at once."""
EVERY: Final = 0xFF
"""A mask: how often deliveries check whether a batch is complete."""
_SHARED_VALUES = 64
"""So many decoded values are kept for other hosts, which get the same bytes within milliseconds."""

# Compiled code reads a constant directly, but looks up every other global name when it needs it.
_new: Final = tuple.__new__
_Envelope: Final = Envelope
_SEND: Final = SEND
_DELIVER: Final = DELIVER
_RAFT: Final = RAFT
_MAX_FRAME: Final = MAX_FRAME
_pack: Final = pack_directly
_unpack: Final = unpack_directly
_push: Final[Any] = heappush


@dataclass(slots=True)
class Machine:
    name: str
    offset: float = 0.0
    rate: float = 1.0
    since: float = 0.0
    """World time since when `rate` applies."""
    drift: float = 1.0
    """Rate of the monotonic clock and of all timers."""
    is_off: bool = False

    def wall(self, now: float) -> float:
        return EPOCH + now + self.offset + (now - self.since) * (self.rate - 1.0)


InFlightMessage = tuple[Any, ...]
"""Wire, receiving host, kind, sender's boot, id, correlation id, timeout, Lamport time, packed body."""


class Choosing(Protocol):
    """What the network needs of `chooser.Chooser`."""

    def intercept(self, message: InFlightMessage) -> bool: ...

    def before_sync(self, host: str) -> None: ...

    def noted(self, record: Record) -> None: ...

    def held(self) -> Iterable[InFlightMessage]: ...


class Boot(Owner):
    """One incarnation, the owner of its callbacks. `run_as` runs a function as this owner; None for a scenario's own
    host."""

    __slots__ = ("disk", "early", "hindrances", "ids", "lamport", "number", "receiver", "refusals", "run_as")

    def __init__(self, name: str, number: int, rate: float = 1.0) -> None:
        super().__init__(name, rate)
        self.number = number
        self.receiver: Receiver | None = None
        self.refusals: Refusals | None = None
        self.run_as: Callable[..., Any] | None = None
        self.early: list[Envelope] = []
        self.disk: SimDisk | None = None
        self.hindrances: Hindrances | None = None
        self.lamport = 0
        self.ids = number << 32


@dataclass(slots=True)
class SimHost:
    """What a host keeps between boots."""

    name: Address
    machine: Machine
    disk_state: DiskState
    is_client: bool = False
    """A scenario's own: no latency, no crashes."""
    boots: int = 0
    boot: Boot | None = None
    waiting: list[InFlightMessage] = field(default_factory=list)
    links: dict[Address, Wire] = field(default_factory=dict)
    watching: list[Callable[[], None]] = field(default_factory=list)


class Wire:
    """One direction between two hosts. Messages arrive in the order in which they enter it, as on a TCP connection.

    A message that a fault delays enters it later."""

    __slots__ = ("host", "last", "length", "link", "src")

    def __init__(self, src: SimHost, dst: SimHost) -> None:
        self.link = Link(src.name, src.machine.name, dst.name, dst.machine.name)
        self.src = src.name
        self.host = dst
        self.length = 0.0 if src.is_client or dst.is_client else 0.2 if src.machine is dst.machine else 1.0
        """The factor for the network's latency."""
        self.last = 0.0
        """Arrival of the latest message so far."""


class SimNetwork:
    """Carries messages between hosts under the faults in force, and keeps the journal."""

    def __init__(self, loop: SimLoop, seed: int, *, keep: bool) -> None:
        self.loop = loop
        self.seed = seed
        self.rng = Random(f"{seed}/network")
        self.random = self.rng.random
        self.rules = RuleSet()
        self.disabled: set[str] = set()
        """The mechanisms that a control run has switched off."""
        self.hosts: dict[Address, SimHost] = {}
        self.latency = (0.0002, 0.001)
        """Seconds between two machines, uniform; on one machine a fifth of it."""
        self.delivered = 0
        self.kill: Callable[[SimHost, str], None] = lambda host, rule: None
        """Called when a fault kills the sender of a message."""
        self.receiving: Boot | None = None
        """The host that is receiving a message now."""
        self.deferred: Callable[[], None] | None = None
        """What it has deferred."""
        self.schedule: Schedule | None = None
        """Decides how long messages take, instead of `latency`."""
        self.records: Spool[Record] = Spool(JOURNAL_SPOOLING)
        """All so far, if they are kept; else those that are not in the digest yet."""
        self._recent: list[Record] = self.records.recent
        self.record = self._recent.append
        """Add one record. Not a method, because it is called twice for each message."""
        self._keep = keep
        self._digest = Digest()
        self._digested = 0
        """The number of records in `_recent` that are in the digest."""
        self.housekeeping: Callable[[], None] = lambda: None
        """It is called now and then, while no host has its turn."""
        self.is_forkable = False
        """The journal then stays in memory, since forks would share its file, and is digested only on demand."""
        self.tap: Callable[[Record, bytes], None] | None = None
        """It gets the record and the packed body of each message that is sent."""
        self.on_note: Callable[[Record], None] | None = None
        """It gets each note of a host, in the turn of that host."""
        self.note_watchers: list[Callable[[Record], None]] = []
        """These callbacks get each note after `on_note`, and may end the run or the host."""
        self.chooser: Choosing | None = None
        self.unpack_shared: Callable[[bytes], Any] = lru_cache(_SHARED_VALUES)(unpack)
        loop.carry = self._arrive

    def true_time(self) -> float:
        return self.loop.now

    # ── journal ──────────────────────────────────────────────────────────────────────────────────────────────

    def _flush(self, least: int = BATCH) -> None:
        """Add records to the digest, in batches of the same size. `least`: the size of the last batch at least."""
        records = self._recent
        while len(records) - self._digested >= least:
            part = records[self._digested : self._digested + BATCH]
            # Like the rest of a message's body, Raft's numbers would cost the digest much and tell it little.
            self._digest.add(tuple([record for record in part if record[4] is not _RAFT]))
            if self._keep:
                self._digested += len(part)
            else:
                del records[: len(part)]

    def _make_room(self) -> None:
        """Records are digested only before they leave the memory, since most programs never ask for a digest."""
        if not self._keep or len(self.records) > self.records.in_memory:
            self._flush()
            self._digested -= self.records.spill(self._digested)

    def hexdigest(self) -> str:
        self._flush()
        self._flush(1)
        return self._digest.hexdigest()

    def note(self, host: SimHost, boot: Boot, event: str, data: Mapping[str, Any]) -> None:
        if not boot.dead:
            boot.lamport += 1
            noted: Record = (self.loop.now, boot.lamport, host.name, boot.number, event, dict(data))
            self.record(noted)
            if self.on_note is not None:
                self.on_note(noted)
            for watcher in self.note_watchers:
                watcher(noted)
            if self.chooser is not None and not boot.dead:
                self.chooser.noted(noted)

    def before_sync(self, host: Address, boot: Boot) -> None:
        if self.chooser is not None and not boot.dead:
            self.chooser.before_sync(host)

    # ── messages ─────────────────────────────────────────────────────────────────────────────────────────────

    def wire(self, src: SimHost, dst: Address) -> Wire | None:
        """The wire from `src` to `dst`; None if there is no such host."""
        host = self.hosts.get(dst)
        if host is None:
            return None
        src.links[dst] = found = Wire(src, host)
        return found

    def send_with_faults(
        self, wire: Wire, message: InFlightMessage, size: int, sender: tuple[Address, int, int]
    ) -> str:
        """Send a message under the faults in force. Returns the fault that kills its sender, or "". `sender`: name,
        boot, Lamport time."""
        now = self.loop.now
        name, boot, lamport = sender
        sending = self.hosts[name].boot
        hindrances = None if sending is None else sending.hindrances  # a choice may have held it beyond a crash
        verdict = self.rules.verdict(wire.link, message[2], size, now, self.rng, hindrances)
        if not verdict.deliveries:
            self.record((now, lamport, name, boot, DROP, message[2], wire.link.dst, message[4], verdict.rule))
        for delay in verdict.deliveries:
            travel = 0.0 if verdict.has_latency and self.schedule is None else self.travel(wire)
            if delay:  # the empty context has no owner, so the message outlasts its sender
                self.loop.call_at(now + delay, self._enter_wire, wire, message, travel, context=Context())
            else:
                self._enter_wire(wire, message, travel)
        return verdict.kill

    def transmit(self, message: InFlightMessage) -> None:
        """Sends a message on its way, under the faults in force."""
        wire: Wire = message[0]
        if not self.rules.rules or wire.src not in self.hosts or not self.rules.on(wire.link):
            self._enter_wire(wire, message, self.travel(wire))
        elif killer := self.send_with_faults(wire, message, len(message[8]), (wire.src, message[3], message[7])):
            self.kill(self.hosts[wire.src], killer)

    def _enter_wire(self, wire: Wire, message: InFlightMessage, travel: float) -> None:
        """Lets a message travel behind those that are on the wire already, so that only a fault changes their order."""
        wire.last = max(self.loop.now + travel, wire.last)
        self.loop.post(wire.last, message)

    def in_flight(self) -> Mapping[Address, int]:
        waiting = [message for host in self.hosts.values() for message in host.waiting]
        if self.chooser is not None:
            waiting.extend(self.chooser.held())
        return bytes_by_sender(self.loop.heap, waiting, self._enter_wire)

    def travel(self, wire: Wire) -> float:
        if not wire.length:
            return 0.0
        if self.schedule is not None:
            return self.schedule.latency(wire.link)
        low, high = self.latency
        return (low + (high - low) * self.random()) * wire.length

    def _arrive(self, message: InFlightMessage) -> None:
        wire: Wire = message[0]
        host: SimHost = message[1]
        kind, src_boot, id, link = message[2], message[3], message[4], wire.link
        boot = host.boot
        if boot is None:
            if self.rng.random() < OUTLIVE and len(host.waiting) < KEPT_EARLY:
                host.waiting.append(message)
            else:
                self._lost(host, link, kind, id, "host is down")
            return
        if boot.parked is not None:
            # The kernel keeps it until the process goes on. Then faults are checked again.
            if len(host.waiting) < KEPT_EARLY:
                host.waiting.append(message)
            else:
                self._lost(host, link, kind, id, "queue is full")
            return
        if self.rules.rules:
            rule = self.rules.blocking_partition(link, kind, self.loop.now, count=True)
            if rule:
                self._lost(host, link, kind, id, rule)
                if boot.hindrances is not None:
                    boot.hindrances.add(rule, "dropped", link.src, link.dst, kind)
                return
        sent: int = message[7]
        boot.lamport = (sent if sent > boot.lamport else boot.lamport) + 1
        lamport = boot.lamport
        self.delivered = delivered = self.delivered + 1
        src = wire.src
        self.record((self.loop.now, lamport, host.name, boot.number, _DELIVER, kind, src, src_boot, id))
        if not delivered & EVERY and not self.is_forkable:
            self._make_room()
            self.housekeeping()
        fields = (kind, src, host.name, src_boot, id, message[5], message[6], lamport, _unpack(message[8]))
        envelope = _new(_Envelope, fields)  # Envelope(...) at half the cost
        receiver, run_as = boot.receiver, boot.run_as
        if receiver is None:
            if len(boot.early) < KEPT_EARLY:
                boot.early.append(envelope)
        elif run_as is None:
            receiver(envelope)
        else:
            self.receiving = boot
            run_as(receiver, envelope)
            self.receiving = None
            callback = self.deferred
            if callback is not None:
                self.deferred = None
                if not boot.dead:
                    run_as(callback)

    def _lost(self, host: SimHost, link: Link, kind: str, id: int, why: str) -> None:
        self.record((self.loop.now, 0, host.name, host.boots, DROP, kind, link.src, id, why))

    def redeliver(self, host: SimHost) -> None:
        """Deliver the messages that waited for a boot, or for a paused host. They keep their order, as in a socket."""
        messages, host.waiting = host.waiting, []
        for message in messages:
            self.loop.post(self.loop.now, message)

    def reset_callers(self, ended: SimHost) -> None:
        """Tells the hosts that have sent to `ended` that its process is gone."""
        if ended.machine.is_off:
            return
        for host in self.hosts.values():
            boot, wire = host.boot, host.links.get(ended.name)
            if boot is None or boot.refusals is None or wire is None:
                continue
            back = ended.links.get(host.name)
            under_way = 0.0 if back is None else max(0.0, back.last - self.loop.now)
            # This may be the turn of the host that has ended, whose timers never fire.
            run_as: Callable[..., Any] = boot.run_as or Context().run
            run_as(boot.refusals.reset, wire.link, boot.ids, under_way)

    def rules_changed(self) -> None:
        for host in self.hosts.values():
            boot = host.boot
            if boot is not None and not boot.dead:
                for callback in host.watching:
                    callback()


class SimBus:
    def __init__(self, network: SimNetwork, host: SimHost, boot: Boot) -> None:
        self._network = network
        self._loop = network.loop
        self._host = host
        self._boot = boot

    def send(self, dst: Address, kind: str, body: Any, *, corr: int = 0, timeout: float = 0.0) -> int:
        boot, network, host = self._boot, self._network, self._host
        data = _pack(body)
        if boot.dead:
            return 0
        boot.ids = id = boot.ids + 1
        boot.lamport = lamport = boot.lamport + 1
        now, name, number = self._loop.now, host.name, boot.number
        sent: Record = (now, lamport, name, number, _SEND, kind, dst, id, corr, len(data))
        if kind in SUMMARY_FIELDS:
            network.record((now, lamport, name, number, _RAFT, {"sent": raft_summary(kind, body)}))
        network.record(sent)
        if network.tap is not None:
            network.tap(sent, data)
        wire = host.links.get(dst) or network.wire(host, dst)
        if wire is None or len(data) > _MAX_FRAME:
            why = "no such host" if wire is None else "too large"
            network.record((now, lamport, name, number, DROP, kind, dst, id, why))
            return id
        message = (wire, wire.host, kind, number, id, corr, timeout, lamport, data)
        if network.chooser is not None and network.chooser.intercept(message):
            return id
        if network.rules.rules and network.rules.on(wire.link):
            network.transmit(message)
            return id
        if wire.length:
            if network.schedule is None:  # the code of `travel`, because nearly every message takes this path
                low, high = network.latency
                now += (low + (high - low) * network.random()) * wire.length
            else:
                now += network.schedule.latency(wire.link)
        if now < wire.last:
            now = wire.last
        else:
            wire.last = now
        loop = self._loop  # the code of `post`, for the same reason
        loop.tie += 1
        _push(loop.heap, (now, loop.tie, message))
        return id

    def defer(self, callback: Callable[[], None]) -> None:
        """Right after the message that is being delivered, if no callback is ready: then it would be next anyway."""
        network = self._network
        if network.receiving is self._boot and network.deferred is None and not self._loop.ready:
            network.deferred = callback
        else:
            self._loop.call_soon(callback)

    def listen(self, receiver: Receiver) -> None:
        boot = self._boot
        boot.receiver = receiver
        early, boot.early = boot.early, []
        for envelope in early:
            receiver(envelope)

    def flush(self) -> None:
        """Nothing to do: every message leaves when it is sent."""


class SimPorts:
    def __init__(self, network: SimNetwork, host: SimHost, boot: Boot) -> None:
        self._network = network
        self._host = host
        self._boot = boot

    def refuse(self, dst: Address, kind: str) -> int:
        peer = self._network.hosts.get(dst)
        if peer is None or peer.boot is not None or peer.machine.is_off:
            return 0
        boot, network, host = self._boot, self._network, self._host
        link, id = Link(host.name, host.machine.name, dst, peer.machine.name), boot.ids + 1
        if boot.dead or boot.refusals is None or not boot.refusals.refuse(link, kind, id):
            return 0
        boot.ids = id
        boot.lamport += 1
        now = network.loop.now
        network.record((now, boot.lamport, host.name, boot.number, SEND, kind, dst, id, 0, 0))
        network.record((now, boot.lamport, host.name, boot.number, DROP, kind, dst, id, "host is down"))
        return id

    def on_refusal(self, receiver: Callable[[Refusal], None]) -> None:
        network = self._network
        self._boot.refusals = Refusals(receiver, network.rules, network.true_time, network.rng)


class SimClock:
    def __init__(self, loop: SimLoop, machine: Machine) -> None:
        self._loop = loop
        self._machine = machine
        self.monotonic: Callable[[], float] = loop.time

    def now(self) -> float:
        return self._machine.wall(self._loop.now)


class SimLinks:
    def __init__(self, network: SimNetwork, host: SimHost, boot: Boot) -> None:
        self._network = network
        self._host = host
        self._boot = boot

    def connected(self, machine: str) -> bool:
        mine, now = self._host.machine.name, self._network.loop.now
        if machine == mine:
            return True
        return not self._network.rules.stalls_connection(Link("", mine, "", machine), now)

    def on_change(self, callback: Callable[[], None]) -> None:
        run_as = self._boot.run_as
        self._host.watching.append(callback if run_as is None else lambda: run_as(callback))


def make_host(
    network: SimNetwork, host: SimHost, boot: Boot, rng: Random, *, _mark: Callable[[str], None] = ignore_mark
) -> Host:
    host.watching.clear()

    def note(event: str, data: Mapping[str, Any]) -> None:
        network.note(host, boot, event, data)

    def note_hindrance(event: str, data: Mapping[str, Any]) -> None:
        """Like a drop it is no step of the host, so the Lamport time stays."""
        if not boot.dead:
            network.record((network.loop.now, boot.lamport, host.name, boot.number, event, data))

    async def power(machine: str) -> str:
        return power_of([each.boot is not None for each in network.hosts.values() if each.machine.name == machine])

    def cut_from(peer: Address) -> str:
        other = network.hosts.get(peer)
        link = Link(host.name, host.machine.name, peer, other.machine.name if other else "")
        return network.rules.stalling_partition(link, network.loop.now)

    mine = (network.rules, host.name, host.machine.name, network.true_time)
    boot.hindrances = Hindrances(note_hindrance, network.true_time)
    boot.disk = SimDisk(
        host.disk_state, DiskFaultInjector(*mine, host.disk_state.rng, boot.hindrances, network.disabled)
    )
    boot.disk.before_sync = partial(network.before_sync, host.name, boot)
    return Host(
        name=host.name,
        machine=host.machine.name,
        boot=boot.number,
        clock=SimClock(network.loop, host.machine),
        rng=rng,
        bus=SimBus(network, host, boot),
        disk=boot.disk,
        links=SimLinks(network, host, boot),
        ports=SimPorts(network, host, boot),
        note=note,
        power=power,
        cut_from=cut_from,
        names=lambda: network.hosts,
        in_flight=network.in_flight,
        has_faults=lambda: bool(network.rules.rules),
        has_selective_faults=network.rules.has_selective,
        unpack_shared=network.unpack_shared,
        is_disabled=network.disabled.__contains__,
        mark=_mark,
        faults=ApiFaultInjector(*mine, Random(f"{network.seed}/faults/{host.name}/{boot.number}"), boot.hindrances),
    )
