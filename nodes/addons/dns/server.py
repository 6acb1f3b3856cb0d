"""Serves the responder's answers over UDP and TCP, and asks upstream servers for names outside of the cluster."""

import asyncio
import socket
from collections.abc import Sequence
from contextlib import closing, suppress
from typing import Any

from dns.exception import DNSException
from dns.message import Message, Truncated, from_wire, make_query

from cluster.proc.network.seccomp import UNINTERCEPTED
from nodes.addons.dns.api_watch import ApiWatch
from nodes.addons.dns.records import RecordTable
from nodes.addons.dns.responder import LARGEST_UDP, OutsideName, Responder

SYNC_WAIT = 5.0
"""Seconds for which the first queries wait for the first lists, as in CoreDNS."""
UPSTREAM_TIMEOUT, TCP_IDLE = 2.0, 10.0
MAX_FORWARDED = 200
"""At a time. It also ends a loop of servers."""
BATCH = 64


async def run(udp: socket.socket, tcp: socket.socket, upstreams: Sequence[tuple[str, int]], *, log: bool) -> None:
    """For ever."""
    table = RecordTable()
    responder = Responder(table)
    watches = (
        ApiWatch("/api/v1/services", table.service_changed),
        ApiWatch("/apis/discovery.k8s.io/v1/endpointslices", table.slice_changed),
    )

    async def sync() -> None:
        for watch in watches:
            await watch.synced.wait()
        responder.synced = True
        print("Services and EndpointSlices are synced")

    async with asyncio.TaskGroup() as group:
        for watch in watches:
            group.create_task(watch.run())
        await asyncio.wait([group.create_task(sync())], timeout=SYNC_WAIT)
        await NameServer(responder, upstreams, log=log).serve(udp, tcp)


class NameServer:
    def __init__(self, responder: Responder, upstreams: Sequence[tuple[str, int]], *, log: bool = False) -> None:
        self._responder = responder
        self._upstreams = upstreams
        self._log = log
        self._forwarded: set[asyncio.Task[None]] = set()

    async def serve(self, udp: socket.socket, tcp: socket.socket) -> None:
        udp.setblocking(False)
        asyncio.get_running_loop().add_reader(udp, self._receive, udp)
        await (await asyncio.start_server(self._converse, sock=tcp)).serve_forever()

    def _receive(self, udp: socket.socket) -> None:
        for _ in range(BATCH):
            try:
                query, client = udp.recvfrom(LARGEST_UDP)
            except OSError:
                return
            answer = self._responder.respond(query)
            if isinstance(answer, bytes):
                self._send(udp, answer, client)
            elif len(self._forwarded) >= MAX_FORWARDED:
                self._send(udp, answer.complete(None), client)
            else:
                task = asyncio.create_task(self._forward_and_send(udp, answer, client))
                self._forwarded.add(task)
                task.add_done_callback(self._forwarded.discard)

    async def _forward_and_send(self, udp: socket.socket, outside: OutsideName, client: Any) -> None:
        self._send(udp, await self._forward(outside), client)

    def _send(self, udp: socket.socket, answer: bytes, client: Any) -> None:
        if answer:
            self._note(answer, client)
            with suppress(OSError):
                udp.sendmsg([answer], [], UNINTERCEPTED, client)  # an answer needs no route, and interception is slow

    async def _converse(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(EOFError, OSError):
            while True:
                async with asyncio.timeout(TCP_IDLE):
                    query = await reader.readexactly(int.from_bytes(await reader.readexactly(2)))
                    found = self._responder.respond(query, tcp=True)
                    answer = found if isinstance(found, bytes) else await self._forward(found)
                    if not answer:
                        return
                    self._note(answer, writer.get_extra_info("peername"))
                    writer.write(len(answer).to_bytes(2) + answer)
                    await writer.drain()

    async def _forward(self, outside: OutsideName) -> bytes:
        if not self._upstreams:
            return outside.refuse()
        query = make_query(outside.name, outside.response.question[0].rdtype, use_edns=0)
        for ip, port in self._upstreams:
            with suppress(DNSException, OSError, EOFError):
                return outside.complete(await _ask(query, ip, port))
        return outside.complete(None)

    def _note(self, answer: bytes, client: Any) -> None:
        if self._log:
            message = from_wire(answer, question_only=True)
            print(client[0], *message.question, message.rcode().name)


async def _ask(query: Message, ip: str, port: int) -> Message:
    """Asks an upstream server and returns its answer. It asks again over TCP if the answer does not fit a datagram."""
    loop = asyncio.get_running_loop()
    with socket.socket(type=socket.SOCK_DGRAM) as sock, suppress(Truncated):
        sock.setblocking(False)
        # The kernel checks the sender. dnspython's own check would reject a server on the machine's localhost, which
        # answers from another address than the one at which a pod reaches it.
        sock.connect((ip, port))
        async with asyncio.timeout(UPSTREAM_TIMEOUT):
            await loop.sock_sendall(sock, query.to_wire())
            while True:
                if query.is_response(answer := from_wire(await loop.sock_recv(sock, 65535), raise_on_truncation=True)):
                    return answer
    from dns.asyncquery import tcp  # a long import, which few clusters need

    return await tcp(query, ip, UPSTREAM_TIMEOUT, port)
