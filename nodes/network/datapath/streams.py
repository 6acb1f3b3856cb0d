"""Opens TCP connections: at once, never, or when a fault or a policy lets them.

An intercepted client asks before it connects, so its connect is refused or hangs as on a network. Any other client is
accepted by the kernel first: a refusal reaches it as a reset, and a hang as silence. On a private network,
`private/handshakes.py` takes the same steps for each SYN that it sees.
"""

import asyncio
import errno
import socket
from collections import OrderedDict, deque
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from cluster.config.address_plan import is_private
from cluster.config.cluster_names import split
from cluster.proc.network.ports import is_taken, local_port
from cluster.proc.network.sockets import reset
from nodes.network.datapath.http_faults import filters, rules_on
from nodes.network.datapath.listeners import Listener, Listeners, listen, open_socket
from nodes.network.datapath.relay import Readers, Relay
from nodes.network.datapath.routing import End, NoRoute, Route, Router
from nodes.network.datapath.shaping import BACK, FORTH, SYN_RETRIES, Flow, TrafficFaults
from nodes.network.datapath.silence import Silence
from nodes.network.datapath.wire import Wire
from nodes.proxy.table import ServiceAddress

GATE_AHEAD = 0.95
"""A gate has to open before the client's kernel tries again."""
CONNECT_SECONDS = 130.0
"""Until a kernel gives up."""
ARRIVAL_SECONDS = 10.0
"""For a client to connect after it has asked."""
MAX_WAITING = 4096
"""Connections that hang. Beyond it the oldest is refused."""
_TCP_ESTABLISHED = 1
_UNUSED_IP = "127.255.1.254"
_MEMBERS_KEPT = 16_384
"""Connections to members of a federation that are remembered, so that a workload can ask which one answered."""


@dataclass(eq=False, slots=True)
class Attempt:
    """`gate`: a listener for this client alone, with a full queue: the kernel drops its SYNs until there is room."""

    source: End
    to: ServiceAddress
    began: float
    route: Route | NoRoute | None = None
    flow: Flow | None = None
    handshake: float | None = None
    failures: int = 0
    client: socket.socket | None = None
    server: socket.socket | None = None
    gate: socket.socket | None = None
    timer: asyncio.TimerHandle | None = None


class Streams:
    def __init__(self, readers: Readers, router: Router, faults: TrafficFaults, wire: Wire | None = None) -> None:
        self.listeners = Listeners(readers, self._accept)
        self.relays: dict[Relay, Route] = {}
        self._readers = readers
        self._loop = readers.loop
        self._router = router
        self._faults = faults
        self._wire = wire or Wire(readers)
        self.silence = Silence(self._wire.mute)
        self._waiting: dict[Attempt, None] = {}
        self._expected: dict[tuple[ServiceAddress, str, int], deque[Attempt]] = {}
        self.members: OrderedDict[tuple[str, int, str], str] = OrderedDict()
        """The member that served a connection, by the client's address and port and the address that it asked for."""

    def open(self, source: End, to: ServiceAddress, port: int = 0) -> tuple[Listener, float]:
        """Where the client has to connect, and the seconds of its handshake. OSError if it is refused.

        With the client's `port`, its connection is not mistaken for another from the same address."""
        attempt = Attempt(source, to, self._loop.time())
        try:
            if self.send_syn(attempt):
                self.dial(attempt)
                listener = self.listeners.to(to)
                self._expected.setdefault((to, source.ip, port), deque()).append(attempt)
            else:
                ip = source.ip if self._router.leaves(to) else to.ip
                listener = listen(ServiceAddress(ip, to.port, to.protocol), 0, backlog=0)
                attempt.gate = listener.sock
                with open_socket("TCP") as filler:
                    filler.connect_ex((ip, listener.port))
                self._wait(attempt)
        except OSError:
            self.give_up(attempt)
            raise
        return listener, attempt.handshake or 0.0

    def rules_changed(self) -> None:
        for relay in list(self.relays):
            self._follow_rules(relay)
        for attempt in [a for a in self._waiting if a.gate is not None and a.handshake is None]:
            self._retry(attempt)

    def routes_changed(self) -> None:
        for attempt in [a for a in self._waiting if a.gate is not None and a.flow is None]:
            self._retry(attempt)

    def poweroff(self, machine: str) -> None:
        for relay, route in list(self.relays.items()):
            if any(hop.machine == machine for hop in route.hops):
                senders = {FORTH: route.hops[0], BACK: route.hops[-1]}
                lost = [direction for direction, sender in senders.items() if sender.machine == machine]
                relay.lose_power(lost, partial(self._router.has_power, route))

    def expire(self) -> None:
        now = self._loop.time()
        for attempt in [a for a in self._waiting if now - a.began > CONNECT_SECONDS]:
            self.give_up(attempt)
        for key, attempts in list(self._expected.items()):
            while attempts and now - attempts[0].began > ARRIVAL_SECONDS:
                self.give_up(attempts.popleft())
            if not attempts:
                del self._expected[key]

    def send_syn(self, attempt: Attempt) -> bool:
        """Send one SYN: whether it is answered. An endpoint that was chosen stays, as with connection tracking."""
        now = self._loop.time()
        route = attempt.route
        if not isinstance(route, Route):
            if attempt.client is None and not is_private(attempt.source.ip) and self._router.leaves(attempt.to):
                # Only what a policy denies comes here. Once it is allowed it is refused, and the next goes straight.
                route = NoRoute("it leaves the cluster", self._router.may_leave(attempt.source, attempt.to))
            else:
                route = self._router.route(attempt.source, attempt.to, now)
            attempt.route = route
            attempt.flow = None if isinstance(route, Route) else attempt.flow
        if not (self._router.passes(route) if isinstance(route, Route) else route.refused):
            return False
        if attempt.flow is None:
            attempt.flow = Flow(self._faults, route.links, "TCP", route if isinstance(route, Route) else None)
        else:
            attempt.flow.rules_changed()
        # Behind a gate it is unknown whether the client still waits, so later faults must not count it as hit.
        attempt.handshake = attempt.flow.handshake(now, count=attempt.gate is None)
        return attempt.handshake is not None

    def dial(self, attempt: Attempt, client_port: int = 0) -> socket.socket:
        """Begins the connection to the server, for an attempt whose SYN was answered. Raises OSError."""
        if not isinstance(attempt.route, Route) or (attempt.source.confined and self._leads_astray(attempt.route)):
            raise OSError(errno.ECONNREFUSED, "")
        attempt.server = self._wire.dial(attempt.route, client_port)
        return attempt.server

    def _leads_astray(self, route: Route) -> bool:
        """Returns whether another than the pod or the worker would answer at its address on loopback. That is a program
        of the machine that listens on all addresses, or the data path, which would route the connection anew."""
        ip, port = route.hops[-1].ip, local_port(route.port)
        return not is_private(ip) and (is_taken(socket.SOCK_STREAM, (_UNUSED_IP, port)) or self.listeners.has(ip, port))

    def _accept(self, listener: Listener) -> None:
        try:
            client, (ip, port) = listener.sock.accept()
        except BlockingIOError:
            return
        except OSError:  # too many open files: wait until some connections have ended
            self._readers.remove(listener.sock)
            self._loop.call_later(0.1, self._accept_again, listener)
            return
        source = listener.origins.pop(port, ip)
        known_port = port if self._expected.get((listener.address, source, port)) else 0
        # One that has asked may have sent all and closed by now.
        has_asked = bool(self._expected.get((listener.address, source, known_port)))
        if not self._wire.accounts.is_ours(listener.sock, (ip, port), if_gone=has_asked):
            reset(client)
        elif expected := self._expected.get((listener.address, ip := self._wire.visitor(listener, source), known_port)):
            attempt = expected.popleft()
            attempt.client = client
            self.establish(attempt)
        else:
            self._retry(Attempt(self._router.end(ip), listener.address, self._loop.time(), client=client))

    def _accept_again(self, listener: Listener) -> None:
        if listener.sock.fileno() >= 0:
            self._readers.add(listener.sock, partial(self._accept, listener))

    def _wait(self, attempt: Attempt) -> None:
        self._waiting[attempt] = None
        if attempt.timer is None:
            attempt.failures += 1
            delay = SYN_RETRIES.delay(attempt.failures) * (1.0 if attempt.gate is None else GATE_AHEAD)
            attempt.timer = self._loop.call_later(delay, self._on_timer, attempt)
        if len(self._waiting) > MAX_WAITING:
            self.give_up(next(iter(self._waiting)))

    def _on_timer(self, attempt: Attempt) -> None:
        attempt.timer = None
        if attempt.handshake is None:
            self._retry(attempt)

    def _retry(self, attempt: Attempt) -> None:
        if attempt.failures and attempt.client is not None and _has_left(attempt.client):
            self.give_up(attempt)
        elif not self.send_syn(attempt):
            self._wait(attempt)
        elif attempt.gate is None:
            self.establish(attempt)
        elif not isinstance(attempt.route, Route) or _is_vacant(attempt.route):
            self.give_up(attempt)  # an open gate would let its connect succeed
        else:
            with suppress(OSError):
                attempt.gate.accept()[0].close()
            self._readers.add(attempt.gate, partial(self._pass_gate, attempt, attempt.gate))

    def _pass_gate(self, attempt: Attempt, gate: socket.socket) -> None:
        try:
            client, address = gate.accept()
        except BlockingIOError:
            return
        except OSError:
            self.give_up(attempt)
        else:
            if self._wire.accounts.is_ours(gate, address, if_gone=True):
                attempt.client = client
                self.establish(attempt)
            else:
                reset(client)

    def establish(self, attempt: Attempt) -> None:
        """Begins to relay for an attempt whose client has been accepted."""
        self._stop_waiting(attempt)
        try:
            if attempt.server is None:
                self.dial(attempt)
        except OSError:
            self.give_up(attempt)
            return
        client, server, flow, route = attempt.client, attempt.server, attempt.flow, attempt.route
        assert client is not None
        assert server is not None
        assert flow is not None
        assert isinstance(route, Route)
        client.setblocking(False)
        if member := split(route.hops[-1].machine)[0]:
            self._remember(client, attempt.to, member)
        relay = Relay(self._readers, client, server, flow, attempt.handshake or 0.0, self._on_close, self.silence)
        self.relays[relay] = route
        route.count_open(1)
        self._follow_rules(relay)
        for machine in {hop.machine for hop in route.hops} & self._router.off:  # since the SYN has passed
            self.poweroff(machine)

    def _remember(self, client: socket.socket, to: ServiceAddress, member: str) -> None:
        with suppress(OSError):  # the client has gone
            ip, port = client.getpeername()
            self.members[ip, port, to.ip] = member
            self.members.move_to_end((ip, port, to.ip))
        if len(self.members) > _MEMBERS_KEPT:
            self.members.popitem(last=False)

    def _follow_rules(self, relay: Relay) -> None:
        route = self.relays[relay]
        if not relay.reads_http and not route.leaves and rules_on(route, self._faults):
            relay.read_http(filters(route, self._faults))
        relay.follow_rules()

    def _on_close(self, relay: Relay) -> None:
        self.relays.pop(relay).count_open(-1)

    def give_up(self, attempt: Attempt) -> None:
        self._stop_waiting(attempt)
        for sock in (attempt.client, attempt.server):
            if sock is not None:
                reset(sock)

    def _stop_waiting(self, attempt: Attempt) -> None:
        self._waiting.pop(attempt, None)
        if attempt.timer is not None:
            attempt.timer.cancel()
        if attempt.gate is not None:
            self._readers.remove(attempt.gate)
            attempt.gate.close()


def _is_vacant(route: Route) -> bool:
    """Returns True if no server listens at the route's end. It does not dial, since the client may have left."""
    with suppress(OSError), socket.socket() as sock:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.bind((route.hops[-1].ip, local_port(route.port)))
        return True
    return False


def _has_left(client: socket.socket) -> bool:
    """Its request must not arrive after it has given up: on a network it would never have been sent."""
    return client.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] != _TCP_ESTABLISHED
