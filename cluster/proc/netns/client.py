"""Asks the process that holds a private network's namespaces. Each request and each answer is one packet.

    pod {PodNetwork}                         -> the cluster's user namespace, the pod's network and that one's owner
    node {ip}                                -> the first two of these, for a node
    sockets {ip, family, kind, protocol, count} -> sockets in the namespace with that address, or with "" in the fabric
    release {uid}   poweroff {machine}   subnet {} -> {subnet}

A request that fails is answered by {errno, text, what}.
"""

import asyncio
import errno
import os
import socket
from collections.abc import Mapping
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cluster.bus.wire import pack, unpack
from cluster.config.address_plan import is_private, to_loopback

MOST_SOCKETS = 64
LOCALHOST_PREFIX = "127.0."
"""Addresses that begin so are a node's localhost. The rest of 127/8 is the machine's."""
PATIENCE = 30.0
"""Seconds to wait for an answer. Requests queue while hundreds of pods start."""


@dataclass(frozen=True, slots=True)
class HostPort:
    """A port of a node that leads to the port `target` of one of its pods. It is on the node's own address, unless
    `localhost` has an address of the node's localhost."""

    protocol: str
    port: int
    target: int
    localhost: str = ""


@dataclass(frozen=True, slots=True)
class PodNetwork:
    """A pod's place in a private network, whose server listens at `server`. With hostNetwork, `ip` is `node_ip`."""

    server: str
    uid: str
    machine: str
    ip: str
    node_ip: str
    sysctls: tuple[tuple[str, str], ...] = ()
    host_ports: tuple[HostPort, ...] = ()

    @classmethod
    def from_data(cls, data: Mapping[str, Any]) -> PodNetwork:
        """Reads what `dataclasses.asdict` has made."""
        sysctls, ports = tuple(map(tuple, data["sysctls"])), tuple(HostPort(**each) for each in data["host_ports"])
        return cls(**{**data, "sysctls": sysctls, "host_ports": ports})


def open_connection(path: Path | str) -> socket.socket:
    """Raises OSError ENETUNREACH if the cluster is down."""
    sock = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    if sock.connect_ex(str(path)):
        sock.close()
        raise _down()
    sock.settimeout(PATIENCE)
    return sock


def read_answer(sock: socket.socket) -> tuple[dict[str, Any], list[int]]:
    """Returns the next answer and its descriptors. Raises OSError if the request has failed."""
    try:
        data, fds, _, _ = socket.recv_fds(sock, 4096, MOST_SOCKETS)
    except ConnectionResetError:
        raise _down() from None
    for fd in fds:
        os.set_inheritable(fd, False)
    if not data:
        raise _down()
    answer = unpack(data)
    if "errno" in answer:
        raise OSError(answer["errno"], answer["text"], answer["what"])
    return answer, fds


def ask(path: Path | str, op: str, **fields: Any) -> tuple[dict[str, Any], list[int]]:
    with open_connection(path) as sock:
        sock.send(pack({"op": op, **fields}))
        return read_answer(sock)


def tell(path: Path | str, op: str, **fields: Any) -> None:
    """Sends a request without waiting for its answer. It is lost if the cluster is down."""
    with suppress(OSError), open_connection(path) as sock:
        sock.send(pack({"op": op, **fields}))


async def ask_later(path: Path | str, op: str, **fields: Any) -> tuple[dict[str, Any], list[int]]:
    """Does what `ask` does, without holding up the event loop."""
    loop, answered = asyncio.get_running_loop(), asyncio.Event()
    with open_connection(path) as sock:
        sock.send(pack({"op": op, **fields}))
        loop.add_reader(sock.fileno(), answered.set)
        try:
            await answered.wait()
        finally:
            loop.remove_reader(sock.fileno())
        return read_answer(sock)


def socket_request(ip: str, kind: int, family: int = socket.AF_INET, protocol: int = 0) -> dict[str, Any]:
    return {"op": "sockets", "ip": ip, "family": family, "kind": kind, "protocol": protocol, "count": 1}


async def socket_at(path: Path, ip: str, kind: int = socket.SOCK_STREAM, family: int = socket.AF_INET) -> socket.socket:
    """Returns a socket that does not block, in the namespace of the pod or node that has this address."""
    return as_socket((await ask_later(path, **socket_request(ip, kind, family)))[1])


async def bind_on_node(path: Path, ip: str, port: int, stack: ExitStack) -> list[socket.socket]:
    """Returns TCP sockets for a server on a node, which `stack` closes. One is on the machine's loopback, and for a
    private address another is in the node's namespace."""
    sockets = {}
    if is_private(ip):
        answer, fds = await ask_later(path, **socket_request(ip, socket.SOCK_STREAM))
        sockets[ip] = stack.enter_context(as_socket(fds))
        ip = to_loopback(ip, answer["subnet"])
    sockets[ip] = stack.enter_context(socket.socket())
    for address, sock in sockets.items():
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.bind((address, port))
    return list(sockets.values())


def as_socket(fds: list[int]) -> socket.socket:
    """Returns the socket of an answer. The kernel leaves it out if this process has too many files open."""
    if not fds:
        raise OSError(errno.EMFILE, os.strerror(errno.EMFILE))
    sock = socket.socket(fileno=fds.pop())
    sock.setblocking(False)
    return sock


def _down() -> OSError:
    return OSError(errno.ENETUNREACH, os.strerror(errno.ENETUNREACH), "the cluster's network is down")
