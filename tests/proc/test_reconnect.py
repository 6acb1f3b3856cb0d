"""What is sent to a host after its restart reaches the new process, even if the old connection still looks open."""

import asyncio
import os
import socket
from contextlib import suppress

import pytest

from cluster.bus.rpc import Rpc
from cluster.world.interface import Spec
from tests.conformance.probe import Config
from tests.proc.harness import PATIENCE
from tests.proc.trees import play, tree

pytestmark = [pytest.mark.proc, pytest.mark.fast]


def tcp_connections():
    for fd in map(int, os.listdir("/proc/self/fd")):
        with suppress(OSError), socket.fromfd(fd, socket.AF_INET, socket.SOCK_STREAM) as copy:
            if isinstance(copy.getpeername(), tuple):
                yield fd


async def run(host, config: Config):
    """Sends its connections to a socket of the test, so that they stay open after its end."""

    async def hand_over(request):
        connections = list(tcp_connections())
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sock:
            sock.connect(request.body)
            socket.send_fds(sock, [b"."], connections)
        return len(connections)

    rpc = Rpc(host)
    rpc.serve("hand-over", hand_over)
    await asyncio.Event().wait()


def test_the_first_message_after_a_restart_does_not_take_the_old_connection():
    async def scenario(world):
        await world.start("p", "m", Spec(f"{__name__}:run"))
        rpc = Rpc(await world.join("client", "other"))
        assert await rpc.call("p", "hand-over", holder.getsockname(), timeout=PATIENCE) > 0
        await world.restart("p")
        assert await rpc.call("p", "hand-over", holder.getsockname(), timeout=PATIENCE) > 0

    with tree() as directory, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as holder:
        holder.bind("")
        play(directory, scenario)
