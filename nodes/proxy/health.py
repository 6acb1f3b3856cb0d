"""Serves the healthCheckNodePort of Services: 200 if this node has a ready pod of theirs, else 503."""

import asyncio
import json
from contextlib import ExitStack, closing, suppress
from pathlib import Path

from cluster.api import meta
from cluster.proc.layout import NETNS_SOCKET
from cluster.proc.netns.client import bind_on_node
from cluster.world.host import Host
from nodes.proxy.table import Object, ServiceTable

REQUEST_SECONDS = 10.0
RETRY_SECONDS = 2.0


class HealthServers:
    """`container_socket` is the fork server's, beside which a private pod network has its own."""

    def __init__(self, host: Host, node_ip: str, table: ServiceTable, container_socket: str = "") -> None:
        self._netns = Path(container_socket).parent / NETNS_SOCKET
        self._host = host
        self._node_ip = node_ip
        self._table = table
        self._tasks: dict[str, asyncio.Task[None]] = {}

    def service_changed(self, old: Object | None, new: Object | None) -> None:
        before, port = (((each or {}).get("spec") or {}).get("healthCheckNodePort") for each in (old, new))
        key = meta.key_of(new or old or {})
        if before != port and key in self._tasks:
            self._tasks.pop(key).cancel()
        if port and key not in self._tasks:
            self._tasks[key] = asyncio.create_task(self._serve(key, port))

    async def _serve(self, key: str, port: int) -> None:
        async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            with closing(writer), suppress(OSError, EOFError, asyncio.LimitOverrunError):
                async with asyncio.timeout(REQUEST_SECONDS):
                    await reader.readuntil(b"\r\n\r\n")
                writer.write(_response(key, self._table.local_endpoints(key)))

        while True:
            try:
                with ExitStack() as stack:
                    for sock in await bind_on_node(self._netns, self._node_ip, port, stack):
                        stack.enter_context(closing(await asyncio.start_server(answer, sock=sock)))
                    await asyncio.Future()
            except OSError as error:
                self._host.note("listen-failed", {"ip": self._node_ip, "port": port, "error": str(error)})
                await asyncio.sleep(RETRY_SECONDS)


def _response(key: str, count: int) -> bytes:
    namespace, name = meta.split_key(key)
    body = json.dumps({"service": {"namespace": namespace, "name": name}, "localEndpoints": count}) + "\n"
    status = "200 OK" if count else "503 Service Unavailable"
    return f"HTTP/1.0 {status}\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
