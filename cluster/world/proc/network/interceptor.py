"""Answers bind, connect and sendto of programs as if each had a network of its own.

    bind to every address        binds the pod's address
    a port that only root binds  the port that stands for it (ports.py)
    localhost                    the own pod, if it listens there; else this machine
    an address of the cluster    where the data path says (nodes/datapath/component.py has the protocol)
    port 53 anywhere else        the pod's name server, if it has one

Everything else is left to the kernel. It runs in the fork server, and in `run-on`.
"""

from __future__ import annotations

import errno
import os
import selectors
import socket
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path

from cluster.world.proc.network import seccomp
from cluster.world.proc.network.ports import bind_source, local_port
from cluster.world.proc.supervisor.control_protocol import FrameReader, Message, encode_frame

SocketAddress = tuple[str, int]
ANY = ("0.0.0.0", "::")
MAPPED = "::ffff:"
TIMEOUT = 5.0
"""Seconds for an answer of the data path."""
MAX_DATAGRAM = 65_535
_TCP_CLOSE = 7
_PROTOCOLS = {socket.IPPROTO_TCP: "TCP", socket.IPPROTO_UDP: "UDP", 262: "TCP"}
"""262 is multipath TCP, with which Go listens."""


@dataclass(frozen=True, slots=True)
class Origin:
    """Where a program is. `pod`: "namespace/name", or "" for a program of the machine itself. `unreached`: why its
    calls are not intercepted. `contained`: it runs in the namespaces of a container, without any privilege here."""

    ip: str
    machine: str
    pod: str = ""
    nameserver: str = ""
    unreached: str = ""
    contained: bool = False


def join_network(env: Mapping[str, str]) -> None:
    """In a new process of the container with this environment, before its program starts."""
    if not env.get("CAPSTAN_NETWORK") or not env.get("CAPSTAN_POD_IP"):
        return
    with socket.socket(socket.AF_UNIX) as sock:
        if sock.connect_ex(env["CAPSTAN_NETWORK"]):
            return  # the cluster is going down
        listeners, unreached = [], seccomp.unavailable()
        if not unreached:
            try:
                listeners.append(seccomp.install())
            except OSError as error:
                unreached = f"a seccomp filter is refused: {error.strerror}"
        place = (env.get(f"CAPSTAN_{name}", "") for name in ("POD_IP", "MACHINE", "POD", "NAMESERVER"))
        socket.send_fds(sock, [encode_frame({"op": "intercept", "origin": [*place, unreached]})], listeners)
        for listener in listeners:
            os.close(listener)


class Interceptor:
    """`path`: the socket of the data path. While none listens there, programs connect to each other directly."""

    def __init__(self, selector: selectors.BaseSelector, path: Path) -> None:
        self._selector = selector
        self._path = path
        self._listeners: set[int] = set()
        self._pods: dict[str, Origin] = {}
        self._connection: socket.socket | None = None

    def add(
        self, origin: Origin, listener: int | None, other: Callable[[seccomp.SystemCall], None] | None = None
    ) -> None:
        """`other` gets, and answers, the further calls for which the listener's filter was installed."""
        if origin.pod and self._pods.get(origin.ip) != origin:
            self._pods[origin.ip] = origin
            self._ask({"op": "pods", "pods": [asdict(origin)]})
        if listener is not None:
            self._listeners.add(listener)
            self._selector.register(listener, selectors.EVENT_READ, partial(self._serve, listener, origin, other))

    def announce_pods(self) -> None:
        """To a data path that has just started."""
        self._disconnect()
        self._ask({"op": "pods", "pods": [asdict(origin) for origin in self._pods.values()]})

    def poweroff(self, machine: str) -> None:
        self._ask({"op": "poweroff", "machine": machine})

    def close(self) -> None:
        """Closes only descriptors, so a forked child may call it."""
        self._disconnect()
        while self._listeners:
            os.close(self._listeners.pop())

    def _disconnect(self) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    def _ask(self, request: Message) -> Message:
        try:
            if self._connection is None:
                self._connection = socket.socket(socket.AF_UNIX)
                self._connection.settimeout(TIMEOUT)
                self._connection.connect(str(self._path))
            self._connection.sendall(encode_frame({**request, "req": 1}))
            reader = FrameReader()
            while data := self._connection.recv(4096):
                for answer in reader.feed(data):
                    return answer.get("ok") or {}
        except OSError as error:
            self._disconnect()
            return {"errno": errno.ETIMEDOUT} if isinstance(error, TimeoutError) else {}
        self._disconnect()
        return {}

    def _serve(
        self, listener: int, origin: Origin, other: Callable[[seccomp.SystemCall], None] | None, events: int
    ) -> None:
        try:
            call = seccomp.receive(listener)
        except EOFError:
            self._selector.unregister(listener)
            self._listeners.remove(listener)
            os.close(listener)
            return
        if call is not None and other is not None and not call.name:
            other(call)
        elif call is not None:
            call.answer(self._carry_out(call, origin))

    def _carry_out(self, call: seccomp.SystemCall, origin: Origin) -> int | None:
        pointer, size = call.arguments[4:6] if call.name == "sendto" else call.arguments[1:3]
        try:
            address = _parse_address(call.read(pointer, min(size, 28)))
            if address is None or not address[1]:
                return None
            sock = call.socket()
        except PermissionError:
            self._ask({"op": "unreached", "why": f"a program of {origin.pod or origin.machine} forbids ptrace"})
            return None
        except OSError:  # a bad pointer or descriptor, which the kernel will report
            return None
        with sock:
            if sock.family not in (socket.AF_INET, socket.AF_INET6) or sock.proto not in _PROTOCOLS:
                return None
            try:
                return _bind(sock, address, origin) if call.name == "bind" else self._reach(call, sock, address, origin)
            except OSError as error:
                return -(error.errno if error.errno and error.errno > 0 else errno.EINVAL)

    def _reach(self, call: seccomp.SystemCall, sock: socket.socket, to: SocketAddress, origin: Origin) -> int | None:
        stream = sock.type == socket.SOCK_STREAM
        if stream and sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] != _TCP_CLOSE:
            return None  # it asks how its earlier connect has ended
        real = self._destination(sock, to, origin, connects=stream or call.name == "connect")
        if real == to:
            return None
        if call.name == "sendto":
            data = call.read(call.arguments[1], min(call.arguments[2], MAX_DATAGRAM))
            return sock.sendto(data, call.arguments[3] & 0x7FFFFFFF | socket.MSG_DONTWAIT, _in_family(sock, real))
        blocking = os.get_blocking(sock.fileno())
        os.set_blocking(sock.fileno(), False)
        try:
            error = sock.connect_ex(_in_family(sock, real))
        finally:
            os.set_blocking(sock.fileno(), blocking)
        # On a socket that is connecting the kernel ignores the caller's address, and waits for the result.
        return None if blocking and error == errno.EINPROGRESS else -error

    def _destination(self, sock: socket.socket, to: SocketAddress, origin: Origin, connects: bool) -> SocketAddress:
        ip, port = to
        if port == 53 and origin.nameserver and not _may_be_in_cluster(ip):
            ip = origin.nameserver
        if ip in ("127.0.0.1", "::1", *ANY):
            if _is_taken(sock.type, (origin.ip, local_port(port))) and not _only_ipv6(sock):
                return origin.ip, local_port(port)
            shifted = local_port(port) != port and _is_taken(sock.type, ("127.0.0.1", local_port(port)))
            return (ip, local_port(port)) if shifted else to
        if not _may_be_in_cluster(ip):
            return to
        own_ip, own_port = sock.getsockname()[:2]
        if not own_port and connects and own_ip in ANY:
            bind_source(sock, _in_family(sock, (origin.ip, 0))[0])
        elif not own_port and not connects:
            sock.bind((own_ip, 0))  # not the pod's address, from which no later datagram could leave the machine
        own_ip, own_port = sock.getsockname()[:2]
        request: Message = {"op": "open", "protocol": _PROTOCOLS[sock.proto], "from": origin.ip, "to": [ip, port]}
        if own_ip.removeprefix(MAPPED) != origin.ip:
            request["port"] = own_port
        answer = self._ask(request)
        if "errno" in answer:
            raise OSError(answer["errno"], "")
        return ip, answer.get("port") or local_port(port)


def _may_be_in_cluster(ip: str) -> bool:
    return ip.startswith("127.") and not ip.startswith("127.0.")


def _bind(sock: socket.socket, address: SocketAddress, origin: Origin) -> int | None:
    ip, port = address
    if ip in ANY and _only_ipv6(sock):
        sock.bind(("::1", 0))  # pods have no IPv6 address, and must not take the port from each other
        return 0
    real = (origin.ip if ip in ANY else ip, local_port(port))
    if real == address and not origin.contained:
        return None
    sock.bind(_in_family(sock, real))
    return 0


def _only_ipv6(sock: socket.socket) -> bool:
    return sock.family == socket.AF_INET6 and bool(sock.getsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY))


def _is_taken(kind: int, address: SocketAddress) -> bool:
    with socket.socket(socket.AF_INET, kind) as probe, suppress(OSError):
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, kind == socket.SOCK_STREAM)
        probe.bind(address)
        return False
    return True


def _in_family(sock: socket.socket, address: SocketAddress) -> SocketAddress:
    ip, port = address
    return (MAPPED + ip if sock.family == socket.AF_INET6 and ":" not in ip else ip), port


def _parse_address(raw: bytes) -> SocketAddress | None:
    family, port = int.from_bytes(raw[:2], "little"), int.from_bytes(raw[2:4], "big")
    if family == socket.AF_INET and len(raw) >= 16:
        return socket.inet_ntoa(raw[4:8]), port
    if family == socket.AF_INET6 and len(raw) >= 24:
        return socket.inet_ntop(socket.AF_INET6, raw[8:24]).removeprefix(MAPPED), port
    return None
