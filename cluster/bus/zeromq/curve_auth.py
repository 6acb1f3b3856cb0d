"""Authentication on the sockets of one process: CURVE, ZeroMQ's requests about keys (ZAP), and reports of refused
peers.

`zap.py` decides on a key, `handshakes.py` finds out why a connection failed. All of it runs on the event loop, without
a thread. Without keys a `CurveAuth` is no more than ZeroMQ's context.
"""

import asyncio
import socket
import struct
from collections.abc import Callable
from contextlib import suppress
from itertools import count
from typing import Any

import zmq
from zmq.utils import z85

from cluster.bus.zeromq import handshakes
from cluster.bus.zeromq.curve_keys import KeyPair
from cluster.bus.zeromq.handshakes import HandshakeMonitor, RejectedPeers
from cluster.bus.zeromq.network_state import NetworkState
from cluster.bus.zeromq.zap import ZapRequest, ZapVerdict, authorize, parse_request

AGAIN = 0.01
"""Seconds until deferred requests are tried again with a newer list of keys."""
DEFER_TIMEOUT = 30.0
"""Seconds that a request is deferred at most: ZeroMQ ends the handshake by then."""
BATCH = 100
"""Most requests or events in one turn of the loop."""
OVERHEAD = 64
"""Bytes that encryption may add to a frame."""
MONITORED_EVENTS = int(
    zmq.EVENT_ACCEPTED
    | zmq.EVENT_DISCONNECTED
    | zmq.EVENT_HANDSHAKE_SUCCEEDED
    | zmq.EVENT_HANDSHAKE_FAILED_AUTH
    | zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL
    | zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL
)
EARLY = (handshakes.CLOSED_EARLY, handshakes.NO_GREETING)
EVENT = struct.Struct("=HI")

Note = Callable[[str, dict[str, Any]], None]
_MAX_SOCKETS = 16_384
"""A process may have this many sockets. The largest cluster has about 4,000 hosts, and each unused slot takes 12
bytes."""


class CurveAuth:
    """One for all hosts of a process. Use it on one event loop."""

    def __init__(self) -> None:
        self.context: zmq.Context[Any] = zmq.Context()
        # The default of 1023 is too few for an apiserver, which has a socket for each host that it answers.
        self.context.set(zmq.MAX_SOCKETS, min(_MAX_SOCKETS, int(self.context.get(zmq.SOCKET_LIMIT))))
        self.numbers = count(1)
        self._zap: zmq.Socket[bytes] | None = None
        self._fd = -1
        self._socket_auths: dict[str, SocketAuth] = {}
        self.deferred: list[tuple[float, ZapRequest]] = []
        """Deferred requests, each with its deadline (the loop's time)."""
        self._timer: asyncio.TimerHandle | None = None

    def protect(self, router: zmq.Socket[bytes], keys: KeyPair, network: NetworkState, note: Note) -> SocketAuth:
        """Let `router`, which is not yet bound, accept only keys in the network's list."""
        if self._zap is None:
            self._open()
        socket_auth = self._socket_auths[network.name] = SocketAuth(self, router, network, note)
        router.setsockopt(zmq.CURVE_SERVER, 1)
        router.setsockopt(zmq.CURVE_SECRETKEY, keys.secret)
        router.setsockopt(zmq.ZAP_DOMAIN, network.name.encode())
        router.setsockopt(zmq.ZAP_ENFORCE_DOMAIN, 1)
        return socket_auth

    def remove(self, socket_auth: SocketAuth) -> None:
        if self._socket_auths.get(socket_auth.name) is socket_auth:
            del self._socket_auths[socket_auth.name]

    def _open(self) -> None:
        zap = self._zap = self.context.socket(zmq.ROUTER)
        zap.setsockopt(zmq.LINGER, 0)
        zap.bind("inproc://zeromq.zap.01")
        self._fd = int(zap.getsockopt(zmq.FD))
        loop = asyncio.get_running_loop()
        loop.add_reader(self._fd, self._on_requests)
        loop.call_soon(self._on_requests)

    def _on_requests(self) -> None:
        if self._zap is None:
            return
        with suppress(zmq.Again):
            for _ in range(BATCH):
                request = parse_request(self._zap.recv_multipart(zmq.NOBLOCK))
                if request is not None:
                    self._answer(asyncio.get_running_loop().time() + DEFER_TIMEOUT, request)
            asyncio.get_running_loop().call_soon(self._on_requests)

    def _answer(self, end: float, request: ZapRequest) -> None:
        socket_auth = self._socket_auths.get(request.domain)
        verdict = ZapVerdict.DENY if socket_auth is None else socket_auth.authorize(request)
        if verdict is not ZapVerdict.DEFER:
            assert self._zap is not None
            with suppress(zmq.Again):
                self._zap.send_multipart(request.reply(verdict), zmq.NOBLOCK)
            return
        self.deferred.append((end, request))
        if self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(AGAIN, self._retry_deferred)

    def _retry_deferred(self) -> None:
        self._timer = None
        deferred, self.deferred = self.deferred, []
        now = asyncio.get_running_loop().time()
        for end, request in deferred:
            if now < end:
                self._answer(end, request)
        self._on_requests()  # sending may have consumed the signal of new requests

    def close(self) -> None:
        """Call it after all its buses are closed. Waits for messages that linger."""
        if self._timer is not None:
            self._timer.cancel()
        if self._zap is not None:
            asyncio.get_running_loop().remove_reader(self._fd)
            self._zap.close(0)
            self._zap = None
        self.context.destroy()  # `term` would wait for ever for a socket of a bus that was only half built


class SocketAuth:
    """The authentication of one socket, and its refused peers."""

    def __init__(self, auth: CurveAuth, router: zmq.Socket[bytes], network: NetworkState, note: Note) -> None:
        self.name = network.name
        self._auth = auth
        self._router = router
        self._network = network
        self._note = note
        self._rejected = RejectedPeers()
        network.rejected_peers = self._rejected.counts
        self._handshakes = HandshakeMonitor()
        self._closed = False
        where = f"inproc://greetings.{next(auth.numbers)}"
        router.monitor(where, MONITORED_EVENTS)
        mon: zmq.Socket[bytes] = auth.context.socket(zmq.PAIR)
        self._monitor = mon
        mon.setsockopt(zmq.LINGER, 0)
        mon.setsockopt(zmq.RCVHWM, 0)  # a full queue would block ZeroMQ's thread
        mon.connect(where)
        self._fd = int(mon.getsockopt(zmq.FD))
        loop = asyncio.get_running_loop()
        loop.add_reader(self._fd, self._on_monitor_events)
        loop.call_soon(self._on_monitor_events)

    def authorize(self, request: ZapRequest) -> ZapVerdict:
        network = self._network
        if network.cell[0] != network.version:
            network.refresh()
        verdict = authorize(request.key, network.keys, behind=network.cell[0] != network.version)
        if verdict is ZapVerdict.DENY:
            key = z85.encode(request.key).decode()
            self._reject(f"{request.address} with key {key}", "it is not a key of this cluster")
        return verdict

    def _on_monitor_events(self) -> None:
        if self._closed:
            return
        with suppress(zmq.Again):
            for _ in range(BATCH):
                event, value = EVENT.unpack(self._monitor.recv_multipart(zmq.NOBLOCK)[0])
                self._on_event(event, value)
            asyncio.get_running_loop().call_soon(self._on_monitor_events)

    def _on_event(self, event: int, value: int) -> None:
        monitor = self._handshakes
        if event == zmq.EVENT_ACCEPTED:
            monitor.on_accepted(value, _peer(value))
        elif event == zmq.EVENT_HANDSHAKE_SUCCEEDED:
            monitor.on_succeeded()
        elif event == zmq.EVENT_HANDSHAKE_FAILED_AUTH:
            monitor.on_failed("")  # `authorize` has reported it
        elif event == zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL:
            monitor.on_failed(handshakes.why_protocol(value))
        elif event == zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL:
            monitor.on_failed(handshakes.why_undetailed(value))
        elif event == zmq.EVENT_DISCONNECTED:
            found = monitor.on_disconnected(value)
            if found is not None and not (found[1] in EARLY and self._is_from_cluster(found[0])):
                self._reject(*found)

    def _is_from_cluster(self, ip: str) -> bool:
        """Hosts of the cluster connect from their machines' addresses (peer_socket.py). They also break off handshakes:
        when they are killed or paused, or when the other side is."""
        return ip == handshakes.UNKNOWN_ADDRESS or self._network.knows(ip)

    def _reject(self, peer: str, why: str) -> None:
        if self._rejected.add(peer, why):
            self._note("unheard", {"from": peer, "why": why})

    def close(self) -> None:
        """Call it before its socket is closed."""
        if self._closed:
            return
        self._closed = True
        self._auth.remove(self)
        asyncio.get_running_loop().remove_reader(self._fd)
        self._router.disable_monitor()
        self._monitor.close(0)


def _peer(fd: int) -> str:
    """The IP address of the other end; UNKNOWN_ADDRESS if it has closed already."""
    with suppress(OSError), socket.fromfd(fd, socket.AF_INET, socket.SOCK_STREAM) as sock:
        match sock.getpeername():  # by now the descriptor may be another kind of socket
            case (str(ip), int()):
                return ip
    return handshakes.UNKNOWN_ADDRESS
