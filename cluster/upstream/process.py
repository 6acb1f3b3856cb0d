"""Runs a program as a child of its host's process, with that host's name and address.

The child stays in the host's process group, to which the supervisor sends its signals. Its connections are intercepted
like those of `run-on`, so network faults reach them.
"""

import asyncio
import os
import selectors
import subprocess
from collections.abc import Callable
from functools import partial

from cluster.base.files.state_folder import make_subfolder
from cluster.bus.rpc import Request, Rpc
from cluster.proc.layout import Layout
from cluster.proc.network.intercepted import answer_uname, start_intercepted, uname_number
from cluster.proc.network.interceptor import Interceptor, Origin
from cluster.proc.programs import find_program
from cluster.upstream.programs import Command, Config
from cluster.world.host import Host
from cluster.world.program_exit import TERMINATE

LONGEST_LINE = 1 << 20
PASSED_ON = ("PATH", "GOMAXPROCS", "ETCD_UNSUPPORTED_ARCH")
"""The variables that a program inherits. Others could send it through a proxy, or contradict etcd's options."""


class Sigterm:
    """Passes a kubelet's request to terminate on to the program, and answers when that has ended."""

    def __init__(self, rpc: Rpc) -> None:
        self.child: subprocess.Popen[bytes] | None = None
        self._is_sent = False
        self._has_ended = asyncio.Event()
        rpc.serve(TERMINATE, self._send)

    async def _send(self, request: Request) -> None:
        if self.child is not None:
            self._is_sent = True
            self.child.terminate()
            await self._has_ended.wait()

    async def after_end(self) -> None:
        """Never returns if the signal has ended the program, because the kubelet then ends its host."""
        self.child = None
        if self._is_sent:
            self._has_ended.set()
            await asyncio.Event().wait()


async def run_program(
    host: Host, config: Config, command: Command, on_line: Callable[[str], None], sigterm: Sigterm | None = None
) -> int:
    """Runs the program to its end, calls `on_line` with each line that it prints, and returns its exit status.

    The status is negative after a signal. Raises UsageError if the program cannot be started."""
    layout, loop = Layout.of(config.folder), asyncio.get_running_loop()
    folder = layout.data(host.name)
    make_subfolder(folder)
    for name, text in command.files.items():
        (folder / name).write_text(text)
    child, listener = start_intercepted(
        [find_program(config.program), *command.arguments],
        {name: os.environ[name] for name in PASSED_ON if name in os.environ},
        [uname_number()],
        cwd=folder,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    )
    if sigterm is not None:
        sigterm.child = child
    selector = selectors.EpollSelector()
    interceptor = Interceptor(selector, layout.network)
    # The holder of a Lease is HOSTNAME_UUID, so with a name of its own the Lease shows which host leads.
    interceptor.add(Origin(config.address, host.machine), listener, partial(answer_uname, host.name))
    loop.add_reader(selector.fileno(), _answer_calls, selector)
    try:
        output = asyncio.StreamReader(LONGEST_LINE)
        await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(output), child.stdout)
        while line := await _next_line(output):
            on_line(line.decode(errors="replace").rstrip())
        status = await asyncio.to_thread(child.wait)
        if sigterm is not None:
            await sigterm.after_end()
        return status
    finally:
        child.kill()
        loop.remove_reader(selector.fileno())
        interceptor.close()
        selector.close()


def machine_load() -> float:
    """Returns how many processes have lately been runnable for each core."""
    return os.getloadavg()[0] / (os.cpu_count() or 1)


def _answer_calls(selector: selectors.BaseSelector) -> None:
    for key, events in selector.select(0):
        key.data(events)


async def _next_line(output: asyncio.StreamReader) -> bytes:
    try:
        return await output.readline()
    except ValueError:
        return b"(a line that is too long was left out)"
