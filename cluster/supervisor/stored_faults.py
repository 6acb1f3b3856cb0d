"""Sees to the faults that are in the cluster's store, such as a cordon, once the program that began them is gone.

The supervisor is no client of the cluster, so it starts a program that is. These faults outlast the cluster's processes
too, so a file lists them for the next supervisor.
"""

import asyncio
import json
import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass

from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.config.spec import parse
from cluster.proc.layout import Layout
from cluster.proc.text_log import logger

_HEALER = "capstan.nemesis.live.healer"
"""Like the targets of hosts, this is run in a process of its own and never imported here."""


@dataclass(frozen=True, slots=True)
class StoredFault:
    key: str
    type: str
    targets: tuple[str, ...]
    holder: str


class StoredFaults:
    """Keeps the file of these faults, and runs one healer at a time."""

    def __init__(self, layout: Layout) -> None:
        self._layout = layout
        self._saved: Sequence[StoredFault] = []
        self._turn = asyncio.Lock()
        self._healer: asyncio.subprocess.Process | None = None
        self._is_stopped = False

    def load(self) -> Sequence[StoredFault]:
        file = self._layout.stored_faults
        try:
            self._saved = [parse(StoredFault, row, place=file.name) for row in json.loads(file.read_bytes())]
        except FileNotFoundError:
            pass
        except (OSError, ValueError, TypeError, UsageError) as error:
            logger.warning("%s cannot be read, so the cordons and the alarm that it lists stay: %s", file, error)
        return self._saved

    def save(self, faults: Sequence[StoredFault]) -> None:
        if faults == self._saved:
            return
        file = self._layout.stored_faults
        try:
            if faults:
                replace_file(file, json.dumps([asdict(fault) for fault in faults]).encode())
            else:
                file.unlink(missing_ok=True)
        except OSError as error:  # a full disk must not keep a fault from being healed
            logger.warning("%s cannot be written: %s", file, error)
        else:
            self._saved = faults

    async def heal(self) -> None:
        """Returns when a healer has ended all of these faults that are due and have no client, or has given up."""
        async with self._turn:
            if self._is_stopped:
                return
            command = (sys.executable, "-P", "-m", _HEALER, self._layout.root)
            try:
                self._healer = await asyncio.create_subprocess_exec(*command, stdin=subprocess.DEVNULL)
            except OSError as error:
                logger.warning("the healer of leftover faults does not start: %s", error)
                return
            await self._healer.wait()

    def stop(self) -> None:
        self._is_stopped = True
        if self._healer is not None:
            with suppress(ProcessLookupError):
                self._healer.kill()
