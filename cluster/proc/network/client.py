"""Connections over the data path for the cluster's own processes, which are not intercepted."""

import asyncio
import os
import socket
from contextlib import suppress
from pathlib import Path

from cluster.base.errors import UsageError
from cluster.config.address_plan import is_private
from cluster.proc.layout import CONTROL_SOCKET, NETNS_SOCKET
from cluster.proc.netns.client import socket_at
from cluster.proc.network.link import TICK, TIMEOUT, UNREACHABLE, start_request
from cluster.proc.network.ports import bind_source, local_port
from cluster.supervisor.control_protocol import ControlClient, Message


async def ask(path: Path, op: str, request: Message | None = None) -> Message:
    """Sends one request to the data path at `path`. Returns its answer, or {} if none runs or it is stopped."""
    try:
        client = await ControlClient.open(path)
        try:
            return dict(await client.call(op, **request or {}) or {})
        finally:
            client.close()
    except UsageError:
        return {}


def has_started(path: Path) -> bool:
    """Returns whether the cluster has a data path. One that has ended leaves its socket behind."""
    return path.exists()


async def ensure_data_path(path: Path) -> None:
    """Has the supervisor start the data path, unless it runs, and waits until it has made its socket."""
    await ask(path.with_name(CONTROL_SOCKET), "daemon", start_request(path))
    while not has_started(path):  # noqa: ASYNC110
        await asyncio.sleep(TICK / 10)


async def _insist(path: Path, op: str, request: Message) -> Message:
    """Waits for a data path that is away, as the interceptor does."""
    with suppress(TimeoutError):
        async with asyncio.timeout(TIMEOUT):
            while True:
                if answer := await ask(path, op, request):
                    return answer
                await asyncio.sleep(TICK)
    return UNREACHABLE


def _unreachable() -> OSError:
    return OSError(UNREACHABLE["errno"], os.strerror(UNREACHABLE["errno"]))


async def socket_from(source: str, path: Path | None, kind: int = socket.SOCK_STREAM) -> socket.socket:
    """Returns a socket of the machine with this private address. `path` is the socket of the data path."""
    if path is None:
        raise _unreachable()
    return await socket_at(path.with_name(NETNS_SOCKET), source, kind)


async def connect(ip: str, port: int, source: str = "", path: Path | None = None) -> socket.socket:
    """A TCP connection from the address `source`. Without `path` only a Service's address leads over the data path.

    From a private address it is made inside the cluster's namespaces, wherever it goes."""
    if is_private(source):
        sock = await socket_from(source, path)
        try:
            await asyncio.get_running_loop().sock_connect(sock, (ip, port))
        except BaseException:
            sock.close()
            raise
        return sock
    if is_private(ip) and not source.startswith("127."):  # only a cluster on loopback can mean a real host by it
        raise _unreachable()
    answer: Message = {}
    local = ip.startswith("127.")
    if path is not None and source and local and has_started(path):
        answer = await _insist(path, "open", {"protocol": "TCP", "from": source, "to": [ip, port]})
    return await _connect_on_machine(source if local else "", ip, port, answer)


async def connect_as_host(host: str, source: str, to: tuple[str, int], path: Path, *, confined: bool) -> socket.socket:
    """Returns a TCP connection from the machine at `source` that the data path counts as one of `host`. A `confined`
    one is refused unless it ends at a pod or a worker of the host's own cluster. Raises OSError."""
    await ensure_data_path(path)
    request = {"protocol": "TCP", "from": source, "to": list(to), "host": host, "confined": confined}
    if not is_private(source):
        return await _connect_on_machine(source, *to, await _insist(path, "open", request))
    return await _connect_announced(await socket_from(source, path), source, to, path, request)


async def connect_as_client(client: str, source: str, to: tuple[str, int], path: Path) -> socket.socket:
    """Returns a TCP connection from outside of the cluster that the data path counts as one of `client`. Raises
    OSError."""
    sock = await socket_from(source, path) if is_private(source) else socket.socket()
    request = {"protocol": "TCP", "from": source, "to": list(to), "client": client}
    return await _connect_announced(sock, source, to, path, request)


async def _connect_announced(
    sock: socket.socket, source: str, to: tuple[str, int], path: Path, request: Message
) -> socket.socket:
    """Tells the data path the socket's port, by which it will know the connection, and connects."""
    try:
        sock.setblocking(False)
        sock.bind((source, 0))
        op = "expect" if is_private(source) else "open"
        answer = await _insist(path, op, {**request, "port": sock.getsockname()[1]})
        if "errno" in answer:
            raise OSError(answer["errno"], os.strerror(answer["errno"]))
        await asyncio.get_running_loop().sock_connect(sock, (to[0], answer["port"]))
        await asyncio.sleep(answer.get("handshake", 0))
    except BaseException:
        sock.close()
        raise
    return sock


async def _connect_on_machine(source: str, ip: str, port: int, answer: Message) -> socket.socket:
    """Connects as the data path's answer says, or directly if that is empty."""
    if "errno" in answer:
        raise OSError(answer["errno"], os.strerror(answer["errno"]))
    sock = socket.socket(socket.AF_INET6 if ":" in ip else socket.AF_INET)
    try:
        sock.setblocking(False)
        if source:
            bind_source(sock, source)
        await asyncio.get_running_loop().sock_connect(sock, (ip, answer.get("port") or local_port(port)))
        await asyncio.sleep(answer.get("handshake", 0))
    except BaseException:
        sock.close()
        raise
    return sock
