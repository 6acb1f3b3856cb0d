"""The guards of pods' ports on `loopback` let every program of the owner in."""

import selectors
import socket
import struct
import sys
from contextlib import ExitStack, closing

import pytest

from cluster.proc.network.cookies import new_cookie
from cluster.proc.network.guards import Guards

pytestmark = [pytest.mark.proc, pytest.mark.skipif(sys.platform != "linux", reason="only Linux has guards")]
IP_LOCAL_PORT_RANGE = 51


def readable(selector, sock):
    """Lets the guards work until `sock` has something."""
    selector.register(sock, selectors.EVENT_READ)
    while ready := selector.select(10):
        for key, events in ready:
            if key.fileobj is sock:
                return selector.unregister(sock).fileobj
            key.data(events)
    raise TimeoutError


@pytest.mark.parametrize("kind", [socket.SOCK_STREAM, socket.SOCK_DGRAM])
def test_a_client_that_shares_its_port_with_a_relay_gets_in(kind):
    with ExitStack() as stack:
        selector = stack.enter_context(selectors.DefaultSelector())
        guards = stack.enter_context(closing(Guards(selector, new_cookie())))
        first, second, client = (stack.enter_context(socket.socket(type=each)) for each in (1, kind, kind))
        first.bind(("127.0.0.1", 0))
        guards.listen(first, 1)
        stack.enter_context(socket.create_connection(first.getsockname()))
        relayed, (_, port) = readable(selector, first).accept()
        stack.enter_context(relayed)

        if kind == socket.SOCK_STREAM:
            second.bind(("127.0.0.1", 0))
            guards.listen(second, 1)
        else:
            guards.filter(second)
            second.bind(("127.0.0.1", 0))
            guards.receive(second)
        client.setsockopt(socket.IPPROTO_IP, IP_LOCAL_PORT_RANGE, struct.pack("I", port << 16 | port))
        client.connect(second.getsockname())
        assert client.getsockname()[1] == port
        client.send(b"own")
        if kind == socket.SOCK_STREAM:
            second = stack.enter_context(readable(selector, second).accept()[0])
        assert readable(selector, second).recv(9) == b"own"
