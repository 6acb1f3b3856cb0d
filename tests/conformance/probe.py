"""A component that does on its host what a test requests over rpc."""

import asyncio
from dataclasses import dataclass
from typing import Any

from cluster.bus.rpc import Request, Rpc, Sender
from cluster.world.host import Envelope, Host


@dataclass(frozen=True, slots=True)
class Config:
    ends_after: float = 0.0
    """Seconds until it returns by itself; 0: never."""
    ends_once: bool = False
    """If set, it does not return again after a restart."""


async def run(host: Host, config: Config) -> None:
    rpc = Rpc(host)
    changes = [0]

    def changed() -> None:
        changes[0] += 1

    host.links.on_change(changed)

    async def do(request: Request) -> Any:
        disk = host.disk
        match request.body:
            case ["append", name, data]:
                disk.append(name, data)
            case ["sync", name]:
                try:
                    await disk.sync(name)
                except OSError as error:
                    return str(error)
            case ["try_sync", name]:
                return disk.try_sync(name)
            case ["reserve", name, size]:
                disk.reserve(name, size)
            case ["rename", old, new]:
                await disk.rename(old, new)
            case ["read_at", name, offset, size]:
                return disk.read_at(name, offset, size)
            case ["size", name]:
                return disk.size(name)
            case ["replace", name, data]:
                await disk.replace(name, data)
            case ["truncate", name, size]:
                await disk.truncate(name, size)
            case ["remove", name]:
                await disk.remove(name)
            case ["names", prefix]:
                return disk.names(prefix)
            case ["read", name]:
                try:
                    return disk.read(name)
                except FileNotFoundError:
                    return None
            case ["is_disabled", mechanism]:
                return host.is_disabled(mechanism)
            case ["hang"]:
                await asyncio.Event().wait()
            case ["clock"]:
                return [host.clock.now(), host.clock.monotonic()]
            case ["boot"]:
                return [host.name, host.machine, host.boot, host.rng.random()]
            case ["connected", machine]:
                return [host.links.connected(machine), changes[0]]
            case body:
                return body

    async def echo_and_stay(request: Request, sender: Sender) -> None:
        sender.send(request.body)
        await asyncio.Event().wait()

    rpc.serve("do", do)
    rpc.serve_stream("follow", echo_and_stay)
    has_ended = config.ends_once and host.disk.names("ended")
    await asyncio.sleep(config.ends_after if config.ends_after and not has_ended else 1e6)
    if config.ends_once:
        await host.disk.replace("ended", b"")


class Collector:
    """A receiver that keeps what arrives."""

    def __init__(self, host: Host) -> None:
        self.got: list[Envelope] = []
        host.bus.listen(self.got.append)

    def kinds(self) -> list[str]:
        return [envelope.kind for envelope in self.got]
