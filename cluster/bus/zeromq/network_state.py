"""What one process knows of the network: addresses, closed ports, faults in force, and the skew of its clock.

The supervisor keeps it up to date by directives on the control socket, which no fault affects:

    {op: rules, version, lamport, rules: [rule, ...]}      all that are in force (faults.to_data)
    {op: peers, version, lamport, set: {name: [machine, ip, port, key]}, gone: [name, ...],
      booting: name}                                       `booting` only before a host's new process starts
    {op: ports, version, lamport, closed: [name, ...], cleared: [name, ...], ended: name or ""}
    {op: skew,  version, lamport, machine, skew: [offset, rate, since]}
    {op: drift, version, lamport, machine, rate}
    {op: disable, version, lamport, mechanisms: [name, ...]}
    {op: taps,  version, lamport, taps: {path of a socket: [hosts, peers, kinds]}}      all readers (tap.py)
    {op: poll,  version, lamport}                          only to be answered
    and each is answered by {op: ack, version, lamport, evidence: {rule: [[src, dst, hit, passed], ...]},
      unheard: {"peer: why": how often}}                   `unheard` only if there are refused peers

`version` is also in a page of shared memory, where it is raised before a directive is sent. The bus compares it before
each send and each delivery, and reads the control socket if it has changed. So a process that was paused (SIGSTOP),
even in the middle of a batch, obeys new rules from its next message on. A delivery takes place at the moment of that
comparison, since the process can be paused again at any instruction after it.
"""

import asyncio
import mmap
import os
import select
import socket
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cluster.bus.message_filter import MessageFilter
from cluster.bus.zeromq.tap import Tap
from cluster.bus.zeromq.zap import AuthorizedKeys
from cluster.faults.container_rules import any_rule_from_data
from cluster.faults.rules import Link
from cluster.faults.ruleset import Count, RuleSet
from cluster.proc.drifting_loop import DriftingLoop
from cluster.supervisor.control_protocol import FrameReader, Message, encode_frame

EVIDENCE_EVERY = 0.5
"""Seconds between reports of what rules hit, while there are any: what a SIGKILL may lose."""
BACKLOG_WAIT = 2.0
"""Seconds that a process waits for directives that did not fit into its socket, in case the supervisor stands still."""


@dataclass(frozen=True, slots=True)
class PeerAddress:
    machine: str
    ip: str
    port: int
    key: bytes = b""
    """32 bytes; none if the bus is not encrypted."""
    pack: str = ""
    """The host whose socket this is, if not its own."""

    @property
    def endpoint(self) -> str:
        return f"tcp://{self.ip}:{self.port}"


class WorldTime:
    """The world's time: wall time at the cluster's start, plus seconds that never jump. The same in every process."""

    def __init__(self, epoch: float) -> None:
        self.epoch = epoch

    @staticmethod
    def new_epoch() -> float:
        return time.time() - time.monotonic()

    def __call__(self) -> float:
        return time.monotonic() + self.epoch


class VersionPage:
    """Three numbers in memory that all processes of the cluster share (a mapped file): the newest version that has been
    announced, the newest that has been sent, and whether the processes are starved."""

    def __init__(self, path: Path) -> None:
        fd = os.open(path, os.O_RDWR | os.O_CLOEXEC)
        try:
            self._map = mmap.mmap(fd, 0)  # the whole file, since a page has 16 or 64 KB on some machines
        finally:
            os.close(fd)
        self.cell = memoryview(self._map).cast("Q")

    def raise_to(self, version: int) -> None:
        self.cell[0] = version

    def mark_sent(self, version: int) -> None:
        """Says that this version is in each process's socket, or follows as soon as there is room."""
        self.cell[1] = version

    def mark_starved(self, is_starved: bool) -> None:
        self.cell[2] = is_starved


def becomes_readable(sock: socket.socket) -> bool:
    """Blocks until the socket can be read, or returns False after BACKLOG_WAIT seconds."""
    poll = select.poll()
    poll.register(sock, select.POLLIN)
    return bool(poll.poll(BACKLOG_WAIT * 1000))


class NetworkState:
    """`refresh()` reads waiting directives at once; `attach(loop)` makes them be read as they come."""

    def __init__(self, sock: socket.socket, on_end: Callable[[], None]) -> None:
        """`on_end` is called when the supervisor has ended."""
        self.name = self.machine = ""
        self.peers: dict[str, PeerAddress] = {}
        self.closed_ports: set[str] = set()
        self.keys = AuthorizedKeys()
        self.rejected_peers: Mapping[str, int] = {}
        """Refused connections (curve_auth.py)."""
        self.rules = RuleSet()
        self.disabled: set[str] = set()
        """The mechanisms that a control run has switched off."""
        self.taps: dict[str, Tap] = {}
        self.skew = (0.0, 1.0, 0.0)
        self.drifting_loop: DriftingLoop | None = None
        """The event loop of this process, if its clock can drift."""
        self.version = 0
        self.lamport = 0
        """The latest Lamport time seen here; the bus raises it with each message."""
        self.time = WorldTime(0.0)
        self.cell = memoryview(bytearray(24)).cast("Q")
        self.on_directive: Callable[[Message], None] = lambda message: None
        self.lossless = False
        """`send` waits for the supervisor to read."""
        self._sock = sock
        self._on_end = on_end
        self._reader = FrameReader()
        self._waiting: list[Message] = []
        self._arrived = 0
        """The newest version that has been read from the socket, even if it is still being applied."""
        self._given_up_at = -1
        """The value of `_arrived` at which a wait for more was in vain."""
        self._known_ips: set[str] = set()
        self._on_rules: list[Callable[[], None]] = []
        self._on_peers: list[Callable[[str], None]] = []
        self._on_peer_ended: list[Callable[[str], None]] = []
        self._on_peer_booting: list[Callable[[str], None]] = []
        self._loop: asyncio.AbstractEventLoop | None = None
        self._expiry: asyncio.TimerHandle | None = None
        self._reporting: asyncio.TimerHandle | None = None
        self._reported: dict[str, list[Count]] = {}
        self._ended = False

    # ── settings ─────────────────────────────────────────────────────────────────────────────────────────────

    def receive_settings(self) -> Message:
        """Block until the first message: the settings of a host. SystemExit if the supervisor has ended."""
        self._sock.setblocking(True)
        while not self._waiting:
            data = self._sock.recv(1 << 16)
            if not data:
                raise SystemExit(1)
            self._waiting += self._reader.feed(data)
        return self._waiting.pop(0)

    async def receive_settings_async(self) -> Message:
        """The same without blocking the loop. ConnectionError if the supervisor has ended."""
        loop = asyncio.get_running_loop()
        self._sock.setblocking(False)
        while not self._waiting:
            data = await loop.sock_recv(self._sock, 1 << 16)
            if not data:
                raise ConnectionError("the supervisor ended")
            self._waiting += self._reader.feed(data)
        return self._waiting.pop(0)

    def configure(self, settings: Mapping[str, Any]) -> None:
        """`settings`: those of `Supervisor.host_settings`."""
        self.name, self.machine = settings["name"], settings["machine"]
        self.time = WorldTime(settings["epoch"])
        self.cell = VersionPage(Path(settings["page"])).cell
        self.lamport = settings["lamport"]
        self._apply({"op": "peers", "set": settings["peers"], "gone": []})
        self.closed_ports = set(settings["closed_ports"])
        self._set_taps(settings.get("taps", {}))
        self.disabled.update(settings.get("disabled", ()))
        self.skew = tuple(settings["skew"])
        self.version = self._arrived = settings["version"]
        self._rules(settings["rules"])

    def attach(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._sock.setblocking(False)
        loop.add_reader(self._sock.fileno(), self.refresh)
        self._rules_changed()
        self.refresh()

    def close(self) -> None:
        if self._loop is not None and not self._ended:
            self._loop.remove_reader(self._sock.fileno())
        self._ended = True
        for timer in (self._expiry, self._reporting):
            if timer is not None:
                timer.cancel()
        self._set_taps({})
        self._sock.close()

    # ── directives ───────────────────────────────────────────────────────────────────────────────────────────

    def catch_up(self) -> float:
        """Applies every directive that has been sent, and returns a time at which there was no further one.

        The socket of a process that was paused for long is full, and the newest directives are still with the
        supervisor. This blocks until they have come."""
        while True:
            now, arrived, sent = self.time(), self._arrived, self.cell[1]
            self.refresh()
            if self._arrived != arrived:
                continue
            if arrived >= sent or arrived == self._given_up_at or self._ended:
                return now
            if not becomes_readable(self._sock):
                self._given_up_at = arrived

    def refresh(self) -> None:
        """Apply every directive that has arrived."""
        while not self._ended:
            try:
                data = self._sock.recv(1 << 16, socket.MSG_DONTWAIT)
            except BlockingIOError:
                break
            except OSError:
                data = b""
            if not data:
                self._end()
                return
            self._waiting += self._reader.feed(data)
        if self._waiting:
            self._arrived = self._waiting[-1]["version"]
        while self._waiting:
            message = self._waiting.pop(0)
            self._apply(message)
            self.on_directive(message)
            self.version = message["version"]
            self.lamport = max(self.lamport, message["lamport"])
            if message["op"] == "poll" and self._loop is not None:
                # A host that sends in an endless loop gets here too, and must not pass for one that answers.
                self._loop.call_soon(self._send_ack)
            else:
                self._send_ack()

    def _end(self) -> None:
        self._ended = True
        if self._loop is not None:
            self._loop.remove_reader(self._sock.fileno())
        self._on_end()

    def send(self, message: Message) -> None:
        """Send a message to the supervisor. It is lost if the supervisor does not read."""
        try:
            if self.lossless:
                self._sock.setblocking(True)
            self._sock.sendall(encode_frame(message))
        except BlockingIOError, OSError:
            return

    def _send_ack(self) -> None:
        """With the counts that have changed since the last one."""
        counts = self.rules.counts()
        changed = {id: rows for id, rows in counts.items() if rows and self._reported.get(id) != rows}
        self._reported = counts
        message = {"op": "ack", "version": self.version, "lamport": self.lamport, "evidence": changed}
        if self.rejected_peers:
            message["unheard"] = self.rejected_peers
        self.send(message)

    def _apply(self, message: Message) -> None:
        op = message["op"]
        if op == "rules":
            self._rules(message["rules"])
        elif op == "peers":
            self._peers_changed(message)
        elif op == "ports":
            self._ports_changed(message)
        elif op == "disable":
            self.disabled.update(message["mechanisms"])
        elif op == "taps":
            self._set_taps(message["taps"])
        elif op == "skew" and message["machine"] == self.machine:
            self.skew = tuple(message["skew"])
        elif op == "drift" and message["machine"] == self.machine and self.drifting_loop is not None:
            self.drifting_loop.set_rate(message["rate"])

    def _set_taps(self, wanted: Mapping[str, Any]) -> None:
        for path in self.taps.keys() - wanted.keys():
            self.taps.pop(path).close()
        for path in wanted.keys() - self.taps.keys():
            self.taps[path] = Tap(path, MessageFilter(*wanted[path]))

    def copy_to_taps(self, src: str, dst: str, kind: str, frame: bytes) -> None:
        for tap in self.taps.values():
            if self._loop is not None and tap.wants(src, dst, kind):
                tap.copy(frame, self._loop)

    def _peers_changed(self, message: Message) -> None:
        for name, entry in message["set"].items():
            peer = self.peers[name] = PeerAddress(*entry)
            self._known_ips.add(peer.ip)
            self.keys.set(name, peer.key)
            self._peer_changed(name)
        for name in message["gone"]:
            self.peers.pop(name, None)
            self.keys.drop(name)
            self._peer_changed(name)
        if "booting" in message:
            for callback in self._on_peer_booting:
                callback(message["booting"])

    def on_peer_booting(self, callback: Callable[[str], None]) -> None:
        """Calls back with the name of each host for which a new process is about to start."""
        self._on_peer_booting.append(callback)

    def _peer_changed(self, name: str) -> None:
        for callback in self._on_peers:
            callback(name)

    def on_peers(self, callback: Callable[[str], None]) -> None:
        """Call back with the name of each host whose address is new, has changed, or was removed."""
        self._on_peers.append(callback)

    def _ports_changed(self, message: Message) -> None:
        self.closed_ports.update(message["closed"])
        self.closed_ports.difference_update(message["cleared"])
        if message["ended"]:
            for callback in self._on_peer_ended:
                callback(message["ended"])

    def on_peer_ended(self, callback: Callable[[str], None]) -> None:
        """Calls back with the name of each host whose process ends on a running machine."""
        self._on_peer_ended.append(callback)

    def knows(self, ip: str) -> bool:
        """Returns whether a host has this IP address, or has had it.

        A command that ends in the middle of a handshake may have left before the end of its connection is noticed."""
        return ip in self._known_ips

    # ── rules ────────────────────────────────────────────────────────────────────────────────────────────────

    def _rules(self, data: list[Message]) -> None:
        wanted = {item["id"]: any_rule_from_data(item) for item in data}
        have = {rule.id: rule for rule in self.rules.rules}
        for id in have:
            if id not in wanted:
                self.rules.heal(id)
        for id, rule in wanted.items():
            if have.get(id) != rule:
                self.rules.install(rule)
        self._rules_changed()

    def on_rules(self, callback: Callable[[], None]) -> None:
        self._on_rules.append(callback)

    def _rules_changed(self) -> None:
        if self._loop is None:
            return
        if self._expiry is not None:
            self._expiry.cancel()
            self._expiry = None
        ends = [rule.expires for rule in self.rules.rules if rule.expires]
        if ends:
            wait = max(0.0, min(ends) - self.time())
            self._expiry = self._loop.call_later(wait, self._expire)
        if self.rules.rules and self._reporting is None:
            self._reporting = self._loop.call_later(EVIDENCE_EVERY, self._report)
        for callback in self._on_rules:
            callback()

    def _expire(self) -> None:
        self._expiry = None
        self.rules.expire(self.time())
        self._rules_changed()

    def report_counts(self) -> None:
        """At once, because this process is about to end."""
        self._send_ack()

    def _report(self) -> None:
        self._reporting = None
        if self.rules.counts() != self._reported:
            self._send_ack()
        if self.rules.rules and self._loop is not None:
            self._reporting = self._loop.call_later(EVIDENCE_EVERY, self._report)

    def is_starved(self) -> bool:
        return bool(self.cell[2])

    def connected(self, machine: str) -> bool:
        """Whether no partition separates this machine from `machine`, in either direction."""
        mine = self.machine
        if machine == mine or not self.rules.rules:
            return True
        return not self.rules.stalls_connection(Link("", mine, "", machine), self.time())

    def cut_from(self, peer: str) -> str:
        other = self.peers.get(peer)
        link = Link(self.name, self.machine, peer, other.machine if other else "")
        return self.rules.stalling_partition(link, self.time())
