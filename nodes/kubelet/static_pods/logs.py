"""Serves the log of a master's program as that of its static pod."""

import asyncio
from collections.abc import AsyncIterator

from cluster.base.errors import StatusError
from cluster.journal.text import timestamp
from cluster.world.host import Address, Host
from nodes.runtime.interface import LogQuery

_POLL = 0.2
"""Seconds between two looks for new lines."""
_STAMP = len(timestamp(0))


async def log_of(host: Host, program: Address, pod: str, query: LogQuery, *, previous: bool) -> AsyncIterator[bytes]:
    """While a program does not run, its last boot is both the current one and the previous one, as on a kubelet."""
    process = (await host.processes.of_machine())[program]
    boot = process.boot - 1 if previous and process.runs else process.boot
    if boot < 1:
        container = pod.removesuffix(f"-{host.machine}")
        raise StatusError("BadRequest", f'previous terminated container "{container}" in pod "{pod}" not found')
    part = await host.processes.log(program, boot, 0)
    lines = part.lines
    if query.since is not None:
        lines = [line for line in lines if line[:_STAMP] >= timestamp(query.since)]
    if query.tail is not None:
        lines = lines[max(0, len(lines) - query.tail) :]
    yield _text(lines, query)
    while query.follow and process.runs and process.boot == boot:
        await asyncio.sleep(_POLL)
        process = (await host.processes.of_machine()).get(program, process._replace(state="down"))
        part = await host.processes.log(program, boot, part.position)
        yield _text(part.lines, query)


def _text(lines: list[str], query: LogQuery) -> bytes:
    if query.timestamps:
        lines = [f"{line[:_STAMP]} {line}" for line in lines]
    return "".join(f"{line}\n" for line in lines).encode()
