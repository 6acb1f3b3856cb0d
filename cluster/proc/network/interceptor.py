"""Answers the calls with which programs bind, connect and send, as if each pod had a network of its own.

    bind to every address        binds the pod's address
    a port that only root binds  the port that stands for it (ports.py)
    localhost                    the pod's own (localhost.py); outside of containers, failing that, the machine's
    127.255.0.1                  the machine's localhost
    port 53 outside the cluster  the pod's name server, if it has one
    any other address            where the data path says (nodes/network/datapath/component.py has the protocol)

Other accounts reach none of a pod's sockets (guards.py, unix_sockets.py).

It runs in the fork server, and in `run-on`. Neither may stand still while the data path does, so a call is carried out
by a generator, which yields its questions to the data path and is resumed with the answers.

It runs in these processes because it must be an ancestor of the program whose calls it answers.
"""

import errno
import os
import selectors
import socket
import struct
from collections.abc import Callable, Generator, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from functools import partial
from ipaddress import ip_address
from pathlib import Path
from typing import NamedTuple

from cluster.config.address_plan import is_private
from cluster.config.addresses import DNS_PORT
from cluster.proc.network import cookies, seccomp, sockets
from cluster.proc.network.guards import Guards
from cluster.proc.network.link import UNREACHABLE, Link
from cluster.proc.network.localhost import PRIVATE, Localhost, is_localhost
from cluster.proc.network.ports import bind_source, ephemeral_ports, is_taken, local_port
from cluster.proc.network.seccomp import SystemCall
from cluster.proc.network.sockets import ANY, SocketAddress, in_family, own_address
from cluster.proc.network.unix_sockets import UnixSockets
from cluster.supervisor.control_protocol import Message

type _Asking[T] = Generator[Message, Message, T]
_PROTOCOLS = {socket.IPPROTO_TCP: "TCP", socket.IPPROTO_UDP: "UDP", 262: "TCP"}
"""262 is multipath TCP, with which Go listens."""
_MSG_FASTOPEN = 0x20000000
_OF_THE_MACHINE = (f"{PRIVATE}0.", f"{PRIVATE}1.")
_KERNELS_ERRORS = (errno.EFAULT, errno.EBADF, errno.ENOTSOCK)
"""What a bad pointer or descriptor causes here. The kernel reports these better."""


@dataclass(frozen=True, slots=True)
class Origin:
    """Where a program is. `pod`: "namespace/name", or "" for a program of the machine itself. `unreached`: why its
    calls are not intercepted. `contained`: it runs in the namespaces of a container, without any privilege here.
    `workload`: that of a run, if the program is one of its clients. `host_ports`: those of its node that lead to
    the pod, each as the fields of a `HostPort`. `client`: its name, if it is such a client on no machine."""

    ip: str
    machine: str
    pod: str = ""
    nameserver: str = ""
    unreached: str = ""
    contained: bool = False
    workload: str = ""
    host_ports: Sequence[Sequence[str | int]] = ()
    client: str = ""


@dataclass(slots=True)
class _Caller:
    """The processes behind one filter. `localhost` is None outside of pods."""

    origin: Origin
    localhost: Localhost | None
    other: Callable[[SystemCall], None] | None
    unix: UnixSockets | None = None
    waiting: set[_Asking[int | None]] = field(default_factory=set)
    next_id: int | None = None
    interrupted: bool = False
    """Whether a signal has ever ended one of their calls before it arrived here."""


class _Target(NamedTuple):
    """Where a call really goes. `source`: the address that its datagram must seem to come from, if any. `cookie`:
    what it needs to be let in there. `leaves`: that is outside of the cluster, so answers have no cookie."""

    address: SocketAddress
    source: str = ""
    cookie: bytes = b""
    leaves: bool = False

    def is_just(self, to: SocketAddress) -> bool:
        """Returns whether the kernel can carry out a call to `to` as it is."""
        return self.address == to and not self.source and not self.cookie


class Interceptor:
    """Answers the calls of all filters that were added. `path` is the socket of the data path; while that does not
    answer, calls that leave a pod wait, and then fail."""

    def __init__(self, selector: selectors.BaseSelector, path: Path) -> None:
        self._selector = selector
        self._callers: dict[int, _Caller] = {}
        self._pods: dict[str, Origin] = {}
        self._localhosts: dict[str, Localhost] = {}
        """By the pod's address, so the pods of a node that have `hostNetwork` share one."""
        self._announces = False
        self._unreached: set[str] = set()
        self._off: set[str] = set()
        self._link = Link(selector, path, self._greeting)
        self._cookie = cookies.new_cookie()
        self._guards = Guards(selector, self._cookie)

    def add(
        self,
        origin: Origin,
        listener: int | None,
        other: Callable[[seccomp.SystemCall], None] | None = None,
        unix: UnixSockets | None = None,
    ) -> None:
        """Begins to answer a listener's calls. `other` answers those that are not about sockets, if the filter has
        any."""
        if origin.pod:
            self._announce(origin)
        if listener is not None:
            localhost = self._localhosts.setdefault(origin.ip, Localhost(origin.ip)) if origin.pod else None
            caller = self._callers[listener] = _Caller(origin, localhost, other, unix)
            self._selector.register(listener, selectors.EVENT_READ, partial(self._serve, listener, caller))

    def announce_pods(self) -> None:
        """To a data path that has just started."""
        self._announces = True
        self._link.reconnect()

    def poweroff(self, machine: str) -> None:
        self._link.tell_and_wait({"op": "poweroff", "machine": machine})

    def set_power(self, machine: str, *, is_on: bool) -> None:
        self._off = self._off - {machine} if is_on else self._off | {machine}
        self._link.tell(self._machines_off())

    def _machines_off(self) -> Message:
        return {"op": "off", "machines": sorted(self._off)}

    def close(self) -> None:
        """Closes only descriptors, so a forked child may call it."""
        self._link.close()
        self._guards.close()
        while self._callers:
            self._forget(next(iter(self._callers)))
        while self._localhosts:
            self._localhosts.popitem()[1].close()

    def localhost_of(self, ip: str, port: int) -> SocketAddress:
        """Returns the address of the machine at which the pod at `ip` serves this TCP port of its localhost."""
        port, localhost = local_port(port), self._localhosts.get(ip)
        for name in ("127.0.0.1", "::1"):
            if localhost is not None and (binding := localhost.find(socket.SOCK_STREAM, name, port)):
                return binding.reached_at(name)
        return ip, port

    def _announce(self, origin: Origin) -> None:
        if self._pods.get(origin.ip) != origin:
            self._pods[origin.ip], self._announces = origin, True
            self._link.tell({"op": "pods", "pods": [asdict(origin)], "cookie": self._cookie})

    def _greeting(self) -> list[Message]:
        pods = {"op": "pods", "pods": [asdict(origin) for origin in self._pods.values()], "cookie": self._cookie}
        unreached = ({"op": "unreached", "why": why} for why in self._unreached)
        return [self._machines_off(), *([pods] if self._announces else []), *unreached]

    def _forget(self, listener: int) -> None:
        caller = self._callers.pop(listener)
        while caller.waiting:
            caller.waiting.pop().close()
        os.close(listener)

    def _serve(self, listener: int, caller: _Caller, events: int) -> None:
        try:
            call = seccomp.receive(listener)
        except EOFError:
            self._selector.unregister(listener)
            self._forget(listener)
            if caller.localhost and all(each.localhost is not caller.localhost for each in self._callers.values()):
                self._localhosts.pop(caller.origin.ip).close()
                if (pod := self._pods[caller.origin.ip]).host_ports:  # its node has those ports again
                    self._announce(replace(pod, host_ports=()))
            return
        if call is None:
            return
        # The kernel numbers the calls of a filter. Whether one was lost before the first is unknown.
        if call.id != caller.next_id and (caller.next_id is not None or call.name == "getsockopt"):
            caller.interrupted = True
        caller.next_id = call.id + 1
        if not call.name and caller.other is not None:
            caller.other(call)
        elif not call.name or (call.name == "getsockopt" and not caller.interrupted):
            call.answer(None)
        else:
            work = self._carry_out(call, caller)
            caller.waiting.add(work)
            self._resume(call, caller, work, None)

    def _resume(self, call: SystemCall, caller: _Caller, work: _Asking[int | None], answer: Message | None) -> None:
        if work not in caller.waiting:  # its process has ended
            return
        try:
            question = next(work) if answer is None else work.send(answer)
        except StopIteration as done:
            caller.waiting.remove(work)
            call.answer(done.value)
        else:
            self._link.ask(question, partial(self._resume, call, caller, work))

    def _carry_out(self, call: SystemCall, caller: _Caller) -> _Asking[int | None]:
        """Returns the call's value or a negative errno, or None to leave the call to the kernel."""
        try:
            if call.name == "getsockopt":
                return _report_lost_connect(call)
            if call.name == "listen":
                return self._listen(call, caller)
            headers = sockets.read_headers(call) if call.name in ("sendmsg", "sendmmsg") else []
            if call.name in ("bind", "connect", "sendto"):
                names = [call.arguments[4:6] if call.name == "sendto" else call.arguments[1:3]]
            else:
                names = [header[:2] for header in headers]
            addresses = [sockets.read_address(call, *name) for name in names]
            if not any(address and (address[1] or call.name == "bind") for address in addresses):
                return caller.unix.lead(call, *names[0]) if caller.unix and names else None
            sock = call.socket()
        except PermissionError:
            self._note_unreached(f"a program of {caller.origin.pod or caller.origin.machine} forbids ptrace")
            is_unguarded = caller.localhost is not None and call.name in ("bind", "listen")
            return -errno.EACCES if is_unguarded else None  # every account would reach that socket
        except OSError as error:
            return None if error.errno in _KERNELS_ERRORS else _failure(error)
        with sock:
            if not self._has_to_lead(call, sock, addresses[0], caller.origin):
                if call.name == "connect" and addresses[0] and _is_of_client(sock, caller.origin):
                    request = _open_request(caller.origin, "TCP", *addresses[0])
                    with suppress(OSError):  # the kernel will refuse the call itself
                        yield {**request, **_introduction(sock, caller.origin), "op": "expect"}
                return None
            try:
                if call.name in ("sendmsg", "sendmmsg") and sock.type == socket.SOCK_DGRAM:
                    return (yield from self._send_messages(call, sock, headers, addresses, caller))
                if (to := addresses[0]) is None:
                    return None
                if call.name == "bind":
                    return self._bind(sock, to, caller)
                if call.name == "sendto" and sock.type == socket.SOCK_DGRAM:
                    return (yield from self._send_to(call, sock, to, caller))
                return (yield from self._connect(call, sock, to, caller))
            except OSError as error:
                return _failure(error)

    def _has_to_lead(self, call: SystemCall, sock: socket.socket, to: SocketAddress | None, origin: Origin) -> bool:
        """Returns whether a call needs our help. On a private network none does, and the calls of a workload's client
        come here only because its packets do not say whose they are."""
        if sock.family not in (socket.AF_INET, socket.AF_INET6) or sock.proto not in _PROTOCOLS:
            return False
        if not is_private(origin.ip):
            return True
        if origin.workload and to is not None and call.name != "bind":
            self._link.tell({**_open_request(origin, _PROTOCOLS[sock.proto], *to), "op": "dials"})
        return False

    def _bind(self, sock: socket.socket, address: SocketAddress, caller: _Caller) -> int | None:
        self._guards.follow_closings()
        receives = caller.localhost is not None and sock.type == socket.SOCK_DGRAM
        if receives:
            self._guards.filter(sock)
        result = _bind(sock, address, caller)
        if receives and result == 0 and address[1] and _is_unicast(address[0]):
            self._guards.receive(sock)
        return result

    def _listen(self, call: SystemCall, caller: _Caller) -> int | None:
        if caller.localhost is None:
            return None
        with call.socket() as sock:
            if not self._has_to_lead(call, sock, None, caller.origin) or sock.type != socket.SOCK_STREAM:
                return None
            try:
                if not own_address(sock)[1]:
                    caller.localhost.bind(sock, own_address(sock)[0], 0)
                self._guards.listen(sock, min(call.arguments[1] & 0xFFFFFFFF, 0x7FFFFFFF))
            except OSError as error:
                return _failure(error)
        return 0

    def _note_unreached(self, why: str) -> None:
        if why not in self._unreached:
            self._link.tell({"op": "unreached", "why": why})
            self._unreached.add(why)

    def _connect(
        self, call: SystemCall, sock: socket.socket, to: SocketAddress, caller: _Caller
    ) -> _Asking[int | None]:
        """Carries out a `connect`, or a send that connects (TCP Fast Open)."""
        if call.name != "connect" and not _flags(call) & _MSG_FASTOPEN:
            return None
        if sock.type == socket.SOCK_STREAM and not sockets.is_closed(sock):
            return None  # it asks how its earlier connect has ended
        target = yield from self._destination(sock, to, caller, connects=True)
        if sock.type == socket.SOCK_DGRAM and caller.localhost is not None and own_address(sock)[1]:
            self._guards.filter(sock, target.address if target.leaves else None)  # or the kernel keeps out others
        if target.is_just(to) and (sock.type == socket.SOCK_STREAM or not sockets.has_peer(sock)):
            return None
        with sockets.without_blocking(sock) as blocking:
            error = cookies.connect(sock, target.address, target.cookie)
        # On a socket that is connecting the kernel ignores the caller's address, waits for the result, and sends.
        if blocking and error == errno.EINPROGRESS:
            return None
        return -error if error or call.name == "connect" else -errno.EINPROGRESS

    def _send_to(
        self, call: SystemCall, sock: socket.socket, to: SocketAddress, caller: _Caller
    ) -> _Asking[int | None]:
        target = yield from self._datagram_target(sock, to, caller)
        if target is not None and target.is_just(to):
            return None
        sent = _send(sock, sockets.read_buffers(call, [(call.arguments[1], call.arguments[2])]), [], call, target)
        if target is not None and to[1] == DNS_PORT and _flags(call) == socket.MSG_NOSIGNAL:
            # This is how musl asks a name server. It drops an answer unless that comes from the address which it has
            # passed here, and no ordinary user can send from port 53. So it gets the real address of the server.
            with suppress(OSError):
                sockets.write_address(call, sock, call.arguments[4], target.address)
        return sent

    def _send_messages(
        self,
        call: SystemCall,
        sock: socket.socket,
        headers: list[sockets.Header],
        addresses: list[SocketAddress | None],
        caller: _Caller,
    ) -> _Asking[int | None]:
        targets: dict[SocketAddress, _Target | None] = {}
        for count, (header, to) in enumerate(zip(headers, addresses, strict=True)):
            try:
                if to is not None and to not in targets:
                    targets[to] = yield from self._datagram_target(sock, to, caller)
                if to is not None and len(headers) == 1 and (target := targets[to]) and target.is_just(to):
                    return None
                data, controls = sockets.read_message(call, header)
                if to is None:
                    sent = sock.sendmsg([data], controls, _flags(call) | socket.MSG_DONTWAIT)
                else:
                    sent = _send(sock, data, controls, call, targets[to])
                if call.name == "sendmsg":
                    return sent
                call.write(call.arguments[1] + count * sockets.BATCHED + sockets.HEADER.size, struct.pack("I", sent))
            except OSError:
                if count:
                    return count
                raise
        return len(headers)

    def _datagram_target(self, sock: socket.socket, to: SocketAddress, caller: _Caller) -> _Asking[_Target | None]:
        """Returns where a datagram goes, or None if it is lost: a network gives its sender no error for that."""
        if caller.localhost is not None:
            self._guards.filter(sock)
        try:
            target = yield from self._destination(sock, to, caller, connects=False)
        except OSError as error:
            if error.errno in (errno.ECONNREFUSED, UNREACHABLE["errno"]):
                return None
            raise
        if caller.localhost is not None and target.leaves:
            self._guards.filter(sock, target.address)
        return target

    def _destination(self, sock: socket.socket, to: SocketAddress, caller: _Caller, connects: bool) -> _Asking[_Target]:
        origin, localhost = caller.origin, caller.localhost
        ip, port = {"0.0.0.0": "127.0.0.1", "::": "::1"}.get(to[0], to[0]), to[1]
        local = is_localhost(ip) or (ip.startswith(PRIVATE) and not ip.startswith(_OF_THE_MACHINE))
        if local and localhost is not None and (target := _in_pod(sock, ip, local_port(port), localhost, connects)):
            return target._replace(cookie=self._cookie)
        if port == DNS_PORT and origin.nameserver and (local or not ip.startswith("127.")):
            ip = origin.nameserver
        elif local:
            return self._beyond_pod(sock, ip, port, caller, connects)
        return (yield from self._routed(sock, (ip, port), origin, connects))

    def _routed(self, sock: socket.socket, to: SocketAddress, origin: Origin, connects: bool) -> _Asking[_Target]:
        """Returns where the data path sends a call."""
        ip, port = to
        leaves = not ip.startswith("127.") or ip.startswith(_OF_THE_MACHINE)
        request = _open_request(origin, _PROTOCOLS[sock.proto], ip, port)
        if not leaves:
            if _is_of_client(sock, origin):
                request |= _introduction(sock, origin)
            _bind_client(sock, origin, connects)
            if (own := own_address(sock))[0] != origin.ip:
                request["port"] = own[1]
        answer = (yield request) if origin.pod or not leaves else {}
        if "errno" in answer:
            raise OSError(answer["errno"], "")
        if "ip" in answer:  # a policy denies it
            sockets.allow_ipv4(sock)
            return _Target((answer["ip"], answer["port"]))
        if ip.startswith(_OF_THE_MACHINE):
            return _Target((f"127.0.{ip.removeprefix(PRIVATE)}", port), leaves=True)
        if leaves or answer.get("leaves"):
            return _Target((ip, port if leaves else answer["port"]), leaves=True)
        is_own = ip == origin.ip and bool(origin.pod)
        return _Target((ip, answer["port"]), cookie=self._cookie if is_own else answer.get("cookie", b""))

    def _beyond_pod(self, sock: socket.socket, ip: str, port: int, caller: _Caller, connects: bool) -> _Target:
        """Returns where an address of localhost leads at which the caller's pod has no socket."""
        origin, localhost, real = caller.origin, caller.localhost, local_port(port)
        datagrams = sock.type == socket.SOCK_DGRAM
        private = not is_localhost(ip) or any(each.exposes(sock.type, ip, port) for each in self._localhosts.values())
        if datagrams and not private and own_address(sock)[0] == origin.ip and port in ephemeral_ports():
            return _Target((ip, port))  # a server of the pod answers a client that it has seen as 127.0.0.1
        early = datagrams and connects and localhost is not None
        if not origin.contained and not private and not (localhost and localhost.uses(sock.type, real)):
            if is_taken(sock.type, (origin.ip, real)) and not sockets.only_ipv6(sock):
                return _Target((origin.ip, real))
            if real != port and is_taken(sock.type, ("127.0.0.1", real)):
                return _Target((ip, real), leaves=True)
            if not early or is_taken(sock.type, (ip, port)):
                return _Target((ip, port), leaves=True)
        if localhost and early and not is_taken(sock.type, (origin.ip, real)) and sockets.allow_ipv4(sock):
            return _Target(localhost.expect(sock, real), cookie=self._cookie)
        raise OSError(errno.ECONNREFUSED, "")


def _open_request(origin: Origin, protocol: str, ip: str, port: int) -> Message:
    request: Message = {"op": "open", "protocol": protocol, "from": origin.ip, "to": [ip, port]}
    return {**request, "workload": origin.workload} if origin.workload else request


def _in_pod(sock: socket.socket, ip: str, port: int, localhost: Localhost, connects: bool) -> _Target | None:
    """Returns the socket of the own pod that an address of localhost leads to, if there is one."""
    binding = localhost.find(sock.type, ip, port)
    if binding is None:
        return None
    address = binding.reached_at(ip)
    if ":" not in address[0] and not sockets.allow_ipv4(sock):
        return None
    if sock.type == socket.SOCK_STREAM:
        return _Target(address)
    sender = localhost.note_sender(sock, connected=connects)
    if connects or binding.connected or ":" in address[0] or ip == localhost.private:
        return _Target(address)  # a connected socket takes only what comes from its peer's real address
    return _Target(address, sender.asked[0] if sender.asked[0].startswith("127.0.") else "127.0.0.1")


def _bind(sock: socket.socket, address: SocketAddress, caller: _Caller) -> int | None:
    origin, localhost = caller.origin, caller.localhost
    ip, port = address[0], local_port(address[1])
    if localhost is not None and (ip in (*ANY, origin.ip, localhost.private) or is_localhost(ip)):
        localhost.bind(sock, ip, port)
    elif not port:
        return None
    elif origin.contained and _is_unicast(ip):
        raise OSError(errno.EADDRNOTAVAIL, "")
    elif ip in ANY and sockets.only_ipv6(sock):
        sock.bind(("::1", 0))  # machines have no IPv6 address, and must not take the port from each other
    elif ip in ANY or port != address[1] or origin.contained:
        sock.bind(in_family(sock, (origin.ip if ip in ANY else ip, port)))
    else:
        return None
    return 0


def _is_unicast(ip: str) -> bool:
    return not ip_address(ip).is_multicast and ip != "255.255.255.255"


def _is_of_client(sock: socket.socket, origin: Origin) -> bool:
    is_tcp = sock.family in (socket.AF_INET, socket.AF_INET6) and _PROTOCOLS.get(sock.proto) == "TCP"
    return bool(origin.client) and is_tcp and sockets.is_closed(sock)


def _introduction(sock: socket.socket, origin: Origin) -> Message:
    """Gives the socket a port, by which the data path tells this client from others that have the same address."""
    if not own_address(sock)[1]:
        sock.bind(in_family(sock, (origin.ip, 0)))
    return {"client": origin.client, "port": own_address(sock)[1]}


def _bind_client(sock: socket.socket, origin: Origin, connects: bool) -> None:
    ip, port = own_address(sock)
    if not port and connects and ip in ANY:
        bind_source(sock, in_family(sock, (origin.ip, 0))[0])
    elif not port and not connects:
        sock.bind(in_family(sock, (ip, 0)))  # not the pod's address, from which no datagram could leave the machine


def _flags(call: SystemCall) -> int:
    return call.arguments[2 if call.name == "sendmsg" else 3] & 0x7FFFFFFF


def _send(
    sock: socket.socket, data: bytes, controls: list[sockets.Control], call: SystemCall, target: _Target | None
) -> int:
    if target is None:
        return len(data)
    controls = [*controls, sockets.sent_from(target.source)] if target.source else controls
    controls = [*controls, *cookies.controls(target.cookie, target.address[0])]
    return sock.sendmsg([data], controls, _flags(call) | socket.MSG_DONTWAIT, in_family(sock, target.address))


def _report_lost_connect(call: SystemCall) -> int | None:
    """Answers getsockopt(SO_ERROR) for a socket whose `connect` a signal has ended before it arrived here.

    That call has returned EINTR, after which POSIX says that the connection is still being made. So the program waits
    until the socket is writable, as an unconnected one is, and asks for its error. The kernel would say "none"."""
    with suppress(OSError), call.socket() as sock:
        if sockets.never_connected(sock) and int.from_bytes(call.read(call.arguments[4], 4), "little") >= 4:
            call.write(call.arguments[3], struct.pack("i", errno.ECONNABORTED))
            call.write(call.arguments[4], struct.pack("i", 4))
            return 0
    return None


def _failure(error: OSError) -> int:
    return -(error.errno if error.errno and error.errno > 0 else errno.EINVAL)
