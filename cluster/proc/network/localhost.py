"""The localhost of one pod, without a network namespace: where its sockets really are, and which one an address means.

    the program binds              its socket gets
    0.0.0.0:P, or [::]:P for both  the pod's address, port P
    127.0.0.1:P                    a private address of the pod in 127.255/16, port P
    127.0.x.y:P                    the same address, and any port if P is taken there for another 127.0.x.y
    [::1]:P, or [::]:P V6ONLY      ::1, any port: IPv6 has no second loopback address
    any address, port 0            as above, but 0.0.0.0 and :: stay, so that a client can leave the machine

A client keeps the source address that the kernel gives it, so servers see 127.0.0.1 or ::1.
"""

import errno
import os
import re
import select
import socket
import zlib
from contextlib import suppress
from dataclasses import dataclass

from cluster.proc.network.sockets import ANY, SocketAddress, allow_ipv4, in_family, only_ipv6, own_address

PRIVATE = "127.255."
_FIRST, _COUNT = 2 * 256, 254 * 256 - 1
"""The last two octets of private addresses, as a number: above those of the machine, below the broadcast address."""
_V6_ANY = "::/v6"
"""Stands for `::` on a socket with V6ONLY."""
_INODES = re.compile(rb"^tfd:.* ino:([0-9a-f]+)", re.MULTILINE)


def is_localhost(ip: str) -> bool:
    return ip.startswith("127.0.") or ip == "::1"


@dataclass(slots=True)
class Binding:
    """One socket: the address that its program has asked for, and the one that it has."""

    kind: int
    asked: SocketAddress
    real: SocketAddress
    connected: bool = False
    expects: int = 0
    """The port of localhost that it has connected to before a server was there."""

    def serves(self, ip: str) -> bool:
        """Returns whether the socket would get what is sent to `ip`, if the pod had a network of its own."""
        return self.asked[0] in (ip, "::", _V6_ANY if ":" in ip else "0.0.0.0")

    def reached_at(self, ip: str) -> SocketAddress:
        """Returns the address of the machine that leads to it, for a client that has asked for `ip`."""
        return ip if self.real[0] in ANY else self.real[0], self.real[1]


class Localhost:
    """The sockets that the containers of the pod at `ip` have bound."""

    def __init__(self, ip: str) -> None:
        self.ip = ip
        self.private = ""
        """The address that stands for 127.0.0.1, once a socket has needed one."""
        self._claim: socket.socket | None = None
        self._bindings: dict[int, Binding] = {}
        self._prune_at = 64
        # A copy of a socket would keep it open. An epoll does not, and forgets a socket that its program has closed.
        self._open: select.epoll | None = None

    def close(self) -> None:
        for each in (self._claim, self._open):
            if each is not None:
                each.close()

    def bind(self, sock: socket.socket, ip: str, port: int) -> None:
        """Binds a socket for which the program has named localhost, every address, or the pod's. Raises OSError."""
        if ip == self.private:
            ip = "127.0.0.1"
        elif ip == "::" and only_ipv6(sock):
            ip = _V6_ANY
        new = Binding(sock.type, (ip, port), (ip, port))
        known = [other for other in self._at(sock.type, port) if other.asked[1] == port] if port else []
        same = next((other for other in known if other.asked[0] == ip), None)
        for other in known:
            if same is None and (other.serves(ip) or new.serves(other.asked[0])):
                _raise_if_in_use(sock, other.real)
        if same is not None:
            sock.bind(in_family(sock, same.real))  # the kernel decides whether they may share it
        elif ip in (*ANY, _V6_ANY) and not port:
            sock.bind(in_family(sock, ("::" if ip == _V6_ANY else ip, 0)))
        elif ip in ("::1", _V6_ANY):
            self._bind_ipv6(sock, ip)
        elif is_localhost(ip):
            taken = any(other.real == (self.private, port) for other in known)
            own = self.ip if sock.type == socket.SOCK_DGRAM and self._is_expected(port) else self._private_address()
            sock.bind(in_family(sock, (own, 0 if taken else port)))
        else:
            sock.bind(in_family(sock, (self.ip, port)))
        new.real = own_address(sock)
        new.asked = ip, port or new.real[1]
        self._add(sock, new)

    def note_sender(self, sock: socket.socket, *, connected: bool) -> Binding:
        """Remembers a UDP socket that sends to localhost, so that answers find it."""
        if not own_address(sock)[1]:
            self.bind(sock, "::" if sock.family == socket.AF_INET6 else "0.0.0.0", 0)
        binding = self._bindings.get(os.fstat(sock.fileno()).st_ino)
        if binding is None:
            binding = Binding(sock.type, own_address(sock), own_address(sock))
            self._add(sock, binding)
        binding.connected = binding.connected or connected
        return binding

    def expect(self, sock: socket.socket, port: int) -> SocketAddress:
        """Returns where a UDP socket has to connect for a port of localhost that has no server yet.

        That server may bind 0.0.0.0 or 127.0.0.1, and both have to be the same address then: the pod's."""
        self.note_sender(sock, connected=True).expects = port
        return self.ip, port

    def find(self, kind: int, ip: str, port: int) -> Binding | None:
        """Returns the socket that `ip`, an address of localhost, leads to. `port` may be the asked or the real one."""
        found = self._at(kind, port)
        if ip == self.private:
            return next((each for each in found if each.real == (ip, port)), None)
        # The last choice is a socket that was bound to the pod's address, as those of the built-in images are.
        found = [each for each in found if each.serves(ip) or each.real[0] == self.ip]
        return min(found, key=lambda each: (each.asked != (ip, port), not each.serves(ip)), default=None)

    def uses(self, kind: int, port: int) -> bool:
        return bool(self._at(kind, port))

    def exposes(self, kind: int, ip: str, port: int) -> bool:
        """Returns whether one of its sockets is at this address of the machine's own localhost."""
        return any(each.real[0] in (ip, *ANY) and each.real[1] == port for each in self._at(kind, port))

    def _is_expected(self, port: int) -> bool:
        if not port or all(binding.expects != port for binding in self._bindings.values()):
            return False
        self._prune()
        return any(binding.expects == port for binding in self._bindings.values())

    def _at(self, kind: int, port: int) -> list[Binding]:
        """Returns the open sockets that have this port, or have asked for it."""
        found = {i: b for i, b in self._bindings.items() if port in (b.asked[1], b.real[1]) and b.kind == kind}
        if found:
            self._prune()
        return [binding for inode, binding in found.items() if inode in self._bindings]

    def _add(self, sock: socket.socket, binding: Binding) -> None:
        if not binding.real[1]:  # IP_BIND_ADDRESS_NO_PORT: a client
            return
        if self._open is None:
            self._open = select.epoll()
        with suppress(FileExistsError):
            self._open.register(sock, 0)
        self._bindings[os.fstat(sock.fileno()).st_ino] = binding
        if len(self._bindings) > self._prune_at:
            self._prune()

    def _prune(self) -> None:
        assert self._open is not None
        with open(f"/proc/self/fdinfo/{self._open.fileno()}", "rb", 0) as file:
            alive = {int(inode, 16) for inode in _INODES.findall(file.readall())}
        self._bindings = {inode: binding for inode, binding in self._bindings.items() if inode in alive}
        self._prune_at = 64 + 2 * len(self._bindings)

    def _bind_ipv6(self, sock: socket.socket, ip: str) -> None:
        try:
            sock.bind(("::1", 0))
        except OSError as error:  # on a machine without ::1 a bind to :: still succeeds
            if error.errno != errno.EADDRNOTAVAIL or ip != _V6_ANY or not allow_ipv4(sock):
                raise
            sock.bind(in_family(sock, (self._private_address(), 0)))

    def _private_address(self) -> str:
        """Claims one by the name of an abstract socket, which all clusters of the machine see."""
        start = zlib.crc32(self.ip.encode())
        for step in range(0 if self.private else _COUNT):
            ip = PRIVATE + "{}.{}".format(*divmod(_FIRST + (start + step) % _COUNT, 256))
            with suppress(OSError), socket.socket(socket.AF_UNIX) as claim:
                claim.bind(f"\0capstan-localhost-{ip}")
                self._claim, self.private = claim.dup(), ip
                break
        if not self.private:
            raise OSError(errno.EADDRNOTAVAIL, "")
        return self.private


def _raise_if_in_use(sock: socket.socket, address: SocketAddress) -> None:
    """Raises EADDRINUSE unless a socket with the options of `sock` could share `address` with those that have it."""
    with socket.socket(socket.AF_INET6 if ":" in address[0] else socket.AF_INET, sock.type) as probe:
        for option in (socket.SO_REUSEADDR, socket.SO_REUSEPORT):
            probe.setsockopt(socket.SOL_SOCKET, option, sock.getsockopt(socket.SOL_SOCKET, option))
        probe.bind(address)
