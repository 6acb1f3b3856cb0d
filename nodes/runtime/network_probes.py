"""Connections to the ports of containers: HTTP, TCP and gRPC probes, and `SocketPipe` for port-forward.

Kubernetes: a status from 200 to 399 is success; redirects to the same host are followed, and others are a success; the
certificates of https are not verified.
"""

import asyncio
import socket
import ssl
from collections.abc import Awaitable, Callable, Mapping
from contextlib import ExitStack, closing, nullcontext, suppress
from pathlib import Path
from typing import Any
from urllib.parse import urljoin, urlsplit

from cluster.base import http1
from cluster.proc.netns.client import socket_at
from cluster.proc.network.client import connect
from nodes.network.ports import local_port
from nodes.runtime.interface import ProbeResult, RuntimeFailure

Dial = Callable[[int], Awaitable[socket.socket]]
_Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]
REDIRECTS = (301, 302, 303, 307, 308)
MAX_REDIRECTS = 10


async def probe(
    action: Mapping[str, Any], timeout: float, node_ip: str = "", data_path: Path | None = None
) -> ProbeResult:
    """`action` is {"httpGet" | "tcpSocket" | "grpc": ...} with host and port filled in."""
    ((kind, detail),) = action.items()
    host, port = str(detail["host"]), int(detail["port"])

    async def dial(port: int) -> socket.socket:
        return await connect(host, port, node_ip, data_path)

    try:
        async with asyncio.timeout(timeout):
            if kind == "httpGet":
                return await _http(dial, host, port, detail)
            reader, writer = await asyncio.open_connection(sock=await dial(port))
            with closing(writer):
                if kind == "tcpSocket":
                    return ProbeResult(True)
                from nodes.runtime.grpc_probe import check_health  # a slow import that few pods need

                return await check_health(reader, writer, f"{host}:{port}", str(detail.get("service") or ""))
    except TimeoutError:
        return ProbeResult(False, f"{host}:{port}: context deadline exceeded (no answer within {timeout:g} s)")
    except (OSError, ValueError, EOFError, RuntimeError) as error:  # uvloop: a write after a reset is a RuntimeError
        return ProbeResult(False, f"{host}:{port}: {error}")


async def _http(dial: Dial, host: str, port: int, detail: Mapping[str, Any]) -> ProbeResult:
    scheme = str(detail.get("scheme") or "HTTP").lower()
    path = "/" + str(detail.get("path") or "").removeprefix("/")
    for _ in range(MAX_REDIRECTS):
        headers = {"Host": f"{host}:{port}", "User-Agent": "kube-probe/capstan", "Accept": "*/*", "Connection": "close"}
        headers.update({h["name"]: h.get("value", "") for h in detail.get("httpHeaders") or ()})
        if any("\r" in text or "\n" in text for text in (path, *headers, *map(str, headers.values()))):
            return ProbeResult(False, "a header or the path contains a line break")
        request = http1.encode_request("GET", path, headers.items())
        code, location = await _exchange(await dial(port), host if scheme == "https" else None, request)
        if not code:
            return ProbeResult(False, "malformed HTTP response")
        if not 200 <= code < 400:
            return ProbeResult(False, f"HTTP probe failed with statuscode: {code}")
        if not location or (url := urlsplit(urljoin(f"{scheme}://{host}:{port}{path}", location))).hostname != host:
            return ProbeResult(True)
        scheme, port = url.scheme, url.port or (443 if url.scheme == "https" else 80)
        path = (url.path or "/") + (f"?{url.query}" if url.query else "")
    return ProbeResult(False, f"stopped after {MAX_REDIRECTS} redirects")


async def _exchange(sock: socket.socket, tls_name: str | None, request: bytes) -> tuple[int, str]:
    """The status (0 if the answer is not HTTP), and where a redirect leads."""
    context = None
    if tls_name:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    reader, writer = await asyncio.open_connection(sock=sock, ssl=context, server_hostname=tls_name, limit=CHUNK)
    with closing(writer):
        writer.write(request)
        code = http1.status_of(await http1.read_status_line(reader))
        headers = await http1.read_headers(reader) if code in REDIRECTS else {}
        return code, headers.get("location", "")


CHUNK = 64 * 1024
DIAL_SECONDS = 10.0


async def _open_inside(netns: Path, ip: str, port: int) -> _Streams:
    """Tries the pod's own address too, as on the pod network `loopback`."""
    for host in ("127.0.0.1", "::1", ip):
        with suppress(OSError) if host != ip else nullcontext(), ExitStack() as unless_connected:
            family = socket.AF_INET6 if ":" in host else socket.AF_INET
            sock = unless_connected.enter_context(await socket_at(netns, ip, family=family))
            await asyncio.get_running_loop().sock_connect(sock, (host, port))
            unless_connected.pop_all()
            break
    return await asyncio.open_connection(sock=sock, limit=4 * CHUNK)


class SocketPipe:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self._writer = writer

    @classmethod
    async def dial(cls, ip: str, port: int, *, at: tuple[str, int] | None = None) -> SocketPipe:
        """Connects to a pod's port, which is really `at` that address if given. Raises RuntimeFailure Refused."""
        return await cls._over(asyncio.open_connection(*at or (ip, local_port(port)), limit=4 * CHUNK), ip, port)

    @classmethod
    async def dial_inside(cls, netns: Path, ip: str, port: int) -> SocketPipe:
        """Connects to a port of the localhost of a pod that has a network namespace. Raises RuntimeFailure Refused."""
        return await cls._over(_open_inside(netns, ip, port), ip, port)

    @classmethod
    async def _over(cls, opening: Awaitable[_Streams], ip: str, port: int) -> SocketPipe:
        try:
            async with asyncio.timeout(DIAL_SECONDS):
                return cls(*await opening)
        except ConnectionRefusedError:
            why = "connect: connection refused"
        except TimeoutError:
            why = "i/o timeout"
        except OSError as error:
            why = f"connect: {error.strerror or error}"
        raise RuntimeFailure("Refused", f"failed to connect to {ip}:{port}: dial tcp4 {ip}:{port}: {why}")

    async def read(self) -> bytes:
        return await self._reader.read(CHUNK)

    async def write(self, data: bytes) -> None:
        if self._writer.is_closing():  # uvloop would raise RuntimeError
            raise ConnectionResetError("connection reset by peer")
        self._writer.write(data)
        await self._writer.drain()

    async def end(self) -> None:
        if self._writer.can_write_eof() and not self._writer.is_closing():
            self._writer.write_eof()

    def close(self) -> None:
        self._writer.close()
