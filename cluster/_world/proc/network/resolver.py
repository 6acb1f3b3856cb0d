"""Asks kube-dns over the data path, for the cluster's own processes."""

from __future__ import annotations

import asyncio
import socket

from cluster._base.addresses import DNS_PORT
from cluster._base.errors import StatusError
from cluster._world.proc.network.ports import local_port

LARGEST = 4096


async def resolve(name: str, server: str, source: str = "") -> list[str]:
    """The addresses of a full name, or NotFound. One datagram: the caller limits the time."""
    from dns import message, rdatatype  # a long import, which few runs need

    with socket.socket(type=socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as sock:
        sock.bind((source or "127.0.0.1", 0))
        sock.connect((server, local_port(DNS_PORT)))
        sock.send(message.make_query(name, "A", payload=LARGEST).to_wire())
        response = message.from_wire(await asyncio.get_running_loop().sock_recv(sock, LARGEST))
    found = sorted(str(each) for records in response.answer if records.rdtype == rdatatype.A for each in records)
    if not found:
        raise StatusError("NotFound", f"{name} has no address: {response.rcode().name}")
    return found
