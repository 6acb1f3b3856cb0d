"""The supervisor's record of a host as 7bdfb46 had it."""

import asyncio
from collections.abc import Mapping
from typing import Any

from cluster._legacy.adapters.stand_in import StandIn
from cluster._world.proc.supervisor.registry import HostRecord, ProcessChannel


class Record(HostRecord, metaclass=StandIn):
    def __init__(
        self, name: str, machine: str, ip: str, port: int, target: str = "", config: Mapping[str, Any] | None = None,
        seat: bool = False, key: bytes = b"", boot: int = 0, state: str = "dead", pid: int = 0, since: float = 0.0,
        ending: str = "", unheard: Mapping[str, int] | None = None, killed: bool = False, failure: str = "",
        member: ProcessChannel | None = None, ready: asyncio.Future[None] | None = None,
        gone: asyncio.Future[None] | None = None,
    ) -> None:  # fmt: skip
        HostRecord.__init__(
            self, name, machine, ip, port, target, config or {}, seat, key, boot, state, pid, since, ending,
            unheard or {}, killed, failure, channel=member, ready=ready, gone=gone,
        )  # fmt: skip
