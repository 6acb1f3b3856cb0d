"""Asks kube-dns over the data path, for the cluster's own processes."""

import asyncio
import socket
from pathlib import Path

from cluster.base.errors import StatusError
from cluster.config.address_plan import is_private
from cluster.config.addresses import DNS_PORT
from cluster.proc.network.client import socket_from
from cluster.proc.network.ports import local_port

LARGEST = 4096


async def resolve(name: str, server: str, source: str = "", path: Path | None = None) -> list[str]:
    """The addresses of a full name, or NotFound. One datagram: the caller limits the time. A private `source`
    needs the `path` of the data path's socket."""
    from dns import message, rdatatype  # a long import, which few runs need

    private, kind = is_private(source), socket.SOCK_DGRAM
    with await socket_from(source, path, kind) if private else socket.socket(type=kind | socket.SOCK_NONBLOCK) as sock:
        sock.bind((source or "127.0.0.1", 0))
        sock.connect((server, DNS_PORT if private else local_port(DNS_PORT)))
        sock.send(message.make_query(name, "A", payload=LARGEST).to_wire())
        response = message.from_wire(await asyncio.get_running_loop().sock_recv(sock, LARGEST))
    found = sorted(str(each) for records in response.answer if records.rdtype == rdatatype.A for each in records)
    if not found:
        raise StatusError("NotFound", f"{name} has no address: {response.rcode().name}")
    return found
