"""The bus on ZeroMQ: a ROUTER for incoming messages and a DEALER for each peer, driven through ZMQ_FD.

Faults act on the sending side; partitions also on the receiving side, where delayed messages wait too.

The traps of ZMQ_FD: it signals edges (commands, not messages). So a socket must be read until EAGAIN, or read again
later without a signal. `getsockopt(EVENTS)` and a failed `recv` process commands; a failed `send` may not.
"""

import os
import signal
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from heapq import heappop, heappush
from random import Random
from typing import Any

import zmq

from cluster.base.errors import UsageError
from cluster.bus.refusals import Refusals
from cluster.bus.wire import MAX_FRAME, WireError, decode, encode
from cluster.bus.zeromq.curve_auth import OVERHEAD, CurveAuth, SocketAuth
from cluster.bus.zeromq.curve_keys import KeyPair
from cluster.bus.zeromq.delayed_frames import HEAD_BYTES, MARK, DelayedFrames, delayed
from cluster.bus.zeromq.local_end import LocalEnd
from cluster.bus.zeromq.network_state import NetworkState, PeerAddress
from cluster.bus.zeromq.peer_socket import NOBLOCK, QUEUE, SHARED_QUEUE, Outlet, PeerSocket, SharedWay
from cluster.faults.rules import Corrupt, Link
from cluster.journal.raft_summary import SUMMARY_FIELDS, raft_summary
from cluster.journal.records import DELIVER, RAFT, SEND
from cluster.proc.journal import Journal
from cluster.proc.platform import IS_LINUX
from cluster.world.host import Address, Envelope, Receiver, Refusal

BATCH = 1000
"""Most deliveries in one turn of the loop."""
SEND_EVERY = 64
"""After so many deliveries, what their receiver has sent goes out."""
BACKLOG, GATHER = 2, 0.01
"""With `batch`: after so many messages at once, the next gather for so many seconds. Together they cost less."""
RESET_AFTER = 2 * GATHER
"""Seconds in which the last messages of a process are read, since the news of its end comes over another socket."""
MAX_LAMPORT = 1 << 62
EVENTS, POLLIN = int(zmq.EVENTS), int(zmq.POLLIN)
KILL_LINGER = 300
"""Milliseconds for the messages of a host that kills itself to leave. A peer that is up takes far less."""


@dataclass(frozen=True, slots=True)
class BusOptions:
    """`seed`: of the rules' random numbers. With `keys` all sockets are encrypted, and accept only keys of the
    cluster."""

    name: Address
    boot: int
    seed: str
    keys: KeyPair | None = None
    batch: bool = False


class ZmqBus(LocalEnd):
    """`cluster.world.host.Bus` and `Ports`. UsageError if the address cannot be bound."""

    def __init__(
        self,
        auth: CurveAuth,
        options: BusOptions,
        network: NetworkState,
        journal: Journal,
        carrier: ZmqBus | None = None,
    ) -> None:
        """`carrier`: the bus whose sockets this one uses, in a pack."""
        super().__init__(auth, options.name, options.boot, options.keys, network, journal)
        self.forward: Receiver | None = None
        """Gets the messages for other hosts, in a pack."""
        self._carrier = carrier
        self._machine = network.peers[options.name].machine
        self.counts: dict[str, int] = {}
        """Frames that were dropped, by reason."""
        self._socket_auth: SocketAuth | None = None
        self._batch = options.batch
        self._ids = options.boot << 32
        self._rng = Random(f"{options.seed}/network/{options.name}/{options.boot}")
        self.peer_sockets: dict[Address, Outlet] = {}
        self._links_in: dict[Address, Link] = {}
        self._receiver: Receiver | None = None
        self._refusals: Refusals | None = None
        self._early: deque[Envelope] = deque(maxlen=QUEUE)
        self._closed = False
        self._ending = False
        """`_end_turn` is scheduled: it sends what is posted and calls what is deferred."""
        self._deferred: deque[Callable[[], None]] = deque()
        self._posted: list[tuple[Outlet, bytes, str, int]] = []
        self._to_itself: deque[bytes] = deque()
        self._sent_delayed: list[tuple[float, int]] = []
        """A heap of the time and the size of each frame of this host that its receiver keeps until then."""
        self._delayed = DelayedFrames(self.loop, network.time, self._decode)
        if carrier is not None:
            return
        self._router = self._bind(network.peers[options.name])
        self._recv: Callable[[int], bytes] = zmq.backend.Socket.recv.__get__(self._router)
        self._getsockopt: Callable[[int], int] = zmq.backend.Socket.get.__get__(self._router)
        self._fd = int(self._router.getsockopt(zmq.FD))
        self.loop.add_reader(self._fd, self._drain)
        self.loop.call_soon(self._drain)
        network.on_peers(self.peer_changed)
        network.on_peer_ended(self.peer_ended)
        network.on_peer_booting(self._reconnect)

    def _bind(self, me: PeerAddress) -> zmq.Socket[bytes]:
        sock: zmq.Socket[bytes] = self.context.socket(zmq.ROUTER)
        sock.setsockopt(zmq.LINGER, 0)
        sock.setsockopt(zmq.RCVHWM, QUEUE)
        sock.setsockopt(zmq.MAXMSGSIZE, MAX_FRAME + HEAD_BYTES + (OVERHEAD if self.keys else 0))
        if self.keys is not None:
            self._socket_auth = self.auth.protect(sock, self.keys, self.network, self.note)
        try:
            _bind_patiently(sock, me.endpoint)
        except zmq.ZMQError as error:
            self._unbind(sock)
            remedy = f"end the process that has it, or choose another port for {self._name}"
            raise UsageError(str(error), place=f"{me.ip}:{me.port}", remedy=remedy, status=1) from None
        return sock

    def _unbind(self, sock: zmq.Socket[bytes]) -> None:
        if self._socket_auth is not None:
            self._socket_auth.close()
        sock.close(0)

    # ── sending ──────────────────────────────────────────────────────────────────────────────────────────────

    def send(self, dst: Address, kind: str, body: Any, *, corr: int = 0, timeout: float = 0.0) -> int:
        network, journal = self.network, self._journal
        lamport = network.lamport + 1
        id = self._ids + 1
        frame = encode(kind, self._name, dst, self._boot, id, corr, timeout, lamport, body)
        self._ids, network.lamport = id, lamport
        if self._closed:
            return id
        if journal.messages:
            now = network.time()
            if kind in SUMMARY_FIELDS:
                journal.add((now, lamport, self._name, self._boot, RAFT, {"sent": raft_summary(kind, body)}))
            journal.add((now, lamport, self._name, self._boot, SEND, kind, dst, id, corr, len(frame)))
        if network.cell[0] != network.version:
            network.catch_up()
        if network.taps:
            network.copy_to_taps(self._name, dst, kind, frame)
        peer_socket = self.peer_sockets.get(dst)
        if peer_socket is None:
            peer_socket = self.open(dst)
        if peer_socket is None or len(frame) > MAX_FRAME:
            self.lost(kind, dst, id, "too large" if peer_socket else "no such host")
        elif network.rules.rules:
            self._apply_rules(peer_socket, frame, kind, id)
        elif dst == self._name:
            self._send_to_itself(frame)
        else:
            self._post(peer_socket, frame, kind, id)
        return id

    def _send_to_itself(self, frame: bytes) -> None:
        self._to_itself.append(frame)
        self.loop.call_soon(lambda: self._receive(self._to_itself.popleft()))

    def in_flight(self) -> dict[Address, int]:
        self._forget_delayed(self.network.time())
        total = sum(size for _, size in self._sent_delayed) + sum(map(len, self._to_itself))
        total += sum(len(frame) for _, frame, _, _ in self._posted)
        total += sum(way.unsent_bytes() for way in self.peer_sockets.values() if isinstance(way, PeerSocket))
        return {self._name: total}

    def _forget_delayed(self, now: float) -> None:
        while self._sent_delayed and self._sent_delayed[0][0] <= now:
            heappop(self._sent_delayed)

    def _post(self, peer_socket: Outlet, frame: bytes, kind: str, id: int) -> None:
        """Send at the end of this turn, or of this batch of deliveries. One by one, each message would wake the
        socket's thread and be a packet of its own."""
        if not self._ending:
            self._ending = True
            self.loop.call_soon(self._end_turn)
        self._posted.append((peer_socket, frame, kind, id))

    def defer(self, callback: Callable[[], None]) -> None:
        if not self._ending:
            self._ending = True
            self.loop.call_soon(self._end_turn)
        self._deferred.append(callback)

    def flush(self) -> None:
        posted, self._posted = self._posted, []
        for peer_socket, frame, kind, id in posted:
            peer_socket.send(frame, kind, id)

    def _end_turn(self) -> None:
        """Callbacks that are deferred by deferred ones still belong to this turn."""
        self._ending = True
        try:
            while self._deferred:
                self._deferred.popleft()()
        finally:
            self._ending = False
            self.flush()

    def _apply_rules(self, peer_socket: Outlet, frame: bytes, kind: str, id: int) -> None:
        rules, now = self.network.rules, self.network.time()
        verdict = rules.verdict(peer_socket.link, kind, len(frame), now, self._rng, self.hindrances)
        if not verdict.deliveries:
            self.lost(kind, peer_socket.link.dst, id, verdict.rule)
            if any(isinstance(rule, Corrupt) and rule.id == verdict.rule for rule in rules.rules):
                # The first byte is damaged, so that no receiver can take the frame for a good one.
                self._dispatch(peer_socket, bytes((frame[0] ^ 0xFF,)) + frame[1:], kind, id)
        self._forget_delayed(now)
        for delay in verdict.deliveries:
            if delay > 0:
                heappush(self._sent_delayed, (now + delay, len(frame)))
            self._dispatch(peer_socket, delayed(frame, now + delay) if delay > 0 else frame, kind, id)
        if verdict.kill:
            self._kill_self(verdict.kill)

    def _kill_self(self, rule: str) -> None:
        """SIGKILL to itself, after the end of the ZeroMQ context: that waits until all that was sent is with the
        kernel."""
        self.note("crash", {"rule": rule})
        self._journal.flush()
        self.network.report_counts()
        self.flush()
        for peer_socket in self.peer_sockets.values():
            peer_socket.close(linger=KILL_LINGER)
        self._unbind(self._router)
        with suppress(zmq.ZMQError):
            self.auth.close()
        os.kill(os.getpid(), signal.SIGKILL)

    def _dispatch(self, peer_socket: Outlet, frame: bytes, kind: str, id: int) -> None:
        if peer_socket.link.dst == self._name:
            self._send_to_itself(frame)
        else:
            self._post(peer_socket, frame, kind, id)

    def open(self, dst: Address) -> Outlet | None:
        peer = self.network.peers.get(dst)
        if peer is None:
            return None
        link = Link(self._name, self._machine, dst, peer.machine)
        peer_socket: Outlet
        if peer.pack or self._carrier:
            carrier, process = self._carrier or self, peer.pack or dst
            socket = carrier.peer_sockets.get(process) or carrier.open(process)
            assert isinstance(socket, PeerSocket)
            peer_socket = SharedWay(self, peer, link, socket)
        else:
            shared = self.forward or any(other.pack == dst for other in self.network.peers.values())
            peer_socket = PeerSocket(self, peer, link, SHARED_QUEUE if shared else QUEUE)
        self.peer_sockets[dst] = peer_socket
        return peer_socket

    def peer_changed(self, name: Address) -> None:
        self._links_in.pop(name, None)
        peer_socket = self.peer_sockets.get(name)
        if peer_socket is not None and peer_socket.peer != self.network.peers.get(name):
            del self.peer_sockets[name]
            peer_socket.close()

    def _reconnect(self, name: Address) -> None:
        peer_socket = self.peer_sockets.get(name)
        if isinstance(peer_socket, PeerSocket):
            peer_socket.reconnect()

    # ── closed ports ─────────────────────────────────────────────────────────────────────────────────────────

    def on_refusal(self, receiver: Callable[[Refusal], None]) -> None:
        self._refusals = Refusals(receiver, self.network.rules, self.network.time, self._rng)

    def refuse(self, dst: Address, kind: str) -> int:
        network = self.network
        if network.cell[0] != network.version:
            network.catch_up()
        if dst not in network.closed_ports or self._refusals is None or self._closed:
            return 0
        link, id = Link(self._name, self._machine, dst, network.peers[dst].machine), self._ids + 1
        if not self._refusals.refuse(link, kind, id):
            return 0
        self._ids = id
        network.lamport += 1
        if self._journal.messages:
            self._journal.add((network.time(), network.lamport, self._name, self._boot, SEND, kind, dst, id, 0, 0))
        self.lost(kind, dst, id, "host is down")
        return id

    def peer_ended(self, name: Address) -> None:
        peer_socket = self.peer_sockets.get(name)
        if peer_socket is not None and self._refusals is not None:
            self._refusals.reset(peer_socket.link, self._ids, RESET_AFTER)

    # ── receiving ────────────────────────────────────────────────────────────────────────────────────────────

    def listen(self, receiver: Receiver) -> None:
        self._receiver = receiver
        while self._early:
            receiver(self._early.popleft())

    def _drain(self) -> None:
        """Receive what has arrived, and schedule another turn if there may be more, also after an exception."""
        if self._closed:
            return
        recv, receive, flags = self._recv, self._receive, NOBLOCK
        more = True
        self._ending = True
        try:
            for n in range(1, BATCH + 1):
                recv(flags)  # the sender's identity
                receive(recv(flags))
                if n == 1 and not self._closed and not self._getsockopt(EVENTS) & POLLIN:
                    more = False  # there is often just one, and this costs a third of the exception below
                    break
                if n % SEND_EVERY == 0:
                    self.flush()
        except zmq.Again:
            more = False
        finally:
            self._end_turn()
            if more:
                self.loop.call_soon(self._drain)
            elif self._batch and n > BACKLOG and not self._closed:
                self.loop.remove_reader(self._fd)
                self.loop.call_later(GATHER, self._read_again)

    def _read_again(self) -> None:
        if not self._closed:
            self.loop.add_reader(self._fd, self._drain)
            self._drain()

    def _receive(self, frame: bytes) -> None:
        if not frame.startswith(MARK):
            if self._delayed.waiting:  # those that are due come first, even if their timer is late
                self._delayed.release_due()
            self._decode(frame)
            return
        try:
            self._delayed.add(frame)
        except WireError as error:
            self._drop("malformed", str(error))
            self._resynchronise()

    def _decode(self, frame: bytes) -> None:
        network = self.network
        if network.cell[0] != network.version:
            network.refresh()
        if self._closed:
            return
        try:
            envelope = decode(frame)
            if envelope.lamport > MAX_LAMPORT:
                raise WireError("its Lamport time is too large")
        except WireError as error:
            self._drop("malformed", str(error))
            self._resynchronise()
            return
        if envelope.dst == self._name:
            self._deliver(envelope)
        elif self.forward is not None:
            self.forward(envelope)
        else:
            self._drop("misdirected", f"{envelope.kind} from {envelope.src} to {envelope.dst}")

    def _deliver(self, envelope: Envelope) -> None:
        network, src = self.network, envelope.src
        # The time is read first. Read after the comparison, it could lie within a cut that began in between.
        now = network.time()
        if network.cell[0] != network.version:
            now = network.catch_up()
            if self._closed:
                return
        link = self._links_in.get(src)
        if link is None:
            peer = network.peers.get(src)
            if peer is None:
                self._drop("unknown sender", f"{envelope.kind} from {src}")
                return
            link = self._links_in[src] = Link(src, peer.machine, self._name, self._machine)
        if network.rules.rules:
            rule = network.rules.blocking_partition(link, envelope.kind, now, count=True)
            if rule:
                self.lost(envelope.kind, src, envelope.id, rule)
                self.hindrances.add(rule, "dropped", src, self._name, envelope.kind)
                return
        lamport = network.lamport = max(network.lamport, envelope.lamport) + 1
        journal = self._journal
        if journal.messages:
            head = (now, lamport, self._name, self._boot)
            journal.add((*head, DELIVER, envelope.kind, src, envelope.boot, envelope.id))
        if self._receiver is not None:
            self._receiver(envelope)
        else:
            self._early.append(envelope)

    def _resynchronise(self) -> None:
        """Drop the rest of a message with more than two parts, which would be taken for the next message."""
        while self._router.getsockopt(zmq.RCVMORE):
            self._router.recv(NOBLOCK)

    def _drop(self, reason: str, detail: str) -> None:
        """Count a dropped frame. The first with this reason is recorded."""
        count = self.counts[reason] = self.counts.get(reason, 0) + 1
        if count == 1:
            self.note("bad-frame", {"reason": reason, "detail": detail[:200]})

    def close(self) -> None:
        """Close all sockets. Nothing is sent or delivered any more."""
        if self._closed:
            return
        self._closed = True
        self._delayed.close()
        self.loop.remove_reader(self._fd)
        for peer_socket in self.peer_sockets.values():
            peer_socket.close()
        self.peer_sockets.clear()
        self._unbind(self._router)


def _bind_patiently(sock: zmq.Socket[bytes], endpoint: str) -> None:
    """Peers bind a port for a moment to see whether its host is up. Only Linux lets the host bind it meanwhile."""
    for _ in range(0 if IS_LINUX else 20):
        with suppress(zmq.ZMQError):
            sock.bind(endpoint)
            return
        time.sleep(0.005)
    sock.bind(endpoint)
