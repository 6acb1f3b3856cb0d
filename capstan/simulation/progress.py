"""Lets other processes see how far a repetition is, and interrupt it, since it answers no request.

The file `progress` has two slots of a fixed size: one for the progress, and one for the wish to interrupt. Each holds
JSON or nothing but spaces. The file is made when the cluster starts and then only overwritten in place, so it works on
a full disk.
"""

import asyncio
import json
import os
import time
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from capstan.simulation.files import PROGRESS, seconds_text
from cluster.base.errors import UsageError
from cluster.base.program import cluster_command
from cluster.proc.layout import Layout

PATIENCE = 2.0
"""Real seconds for which a command waits for a repetition before it mentions it. Most are over sooner."""
LOOK_EVERY = 0.1
_SLOT_BYTES = 256
_REPETITION, _INTERRUPT = range(2)


@dataclass(frozen=True, slots=True)
class Repetition:
    """A repetition that has begun at the cluster's time `began`, has reached `now`, and ends at `until`."""

    began: float
    now: float
    until: float

    def __str__(self) -> str:
        share = (self.now - self.began) / (self.until - self.began) if self.until > self.began else 0.0
        reached = f"has reached {seconds_text(self.now)} of {seconds_text(self.until)}"
        return f"the cluster repeats its past, and {reached} ({int(100 * share)} %)"


def create(where: Path) -> None:
    (where / PROGRESS).write_bytes(b" " * 2 * _SLOT_BYTES)


def _write(where: Path, slot: int, value: Any) -> None:
    data = b"" if value is None else json.dumps(value).encode()
    with suppress(OSError), (where / PROGRESS).open("r+b", buffering=0) as file:
        os.pwrite(file.fileno(), data.ljust(_SLOT_BYTES)[:_SLOT_BYTES], slot * _SLOT_BYTES)


def _read(where: Path, slot: int) -> Any:
    """Returns None for an empty slot, and for one that is being written."""
    try:
        with (where / PROGRESS).open("rb", buffering=0) as file:
            return json.loads(os.pread(file.fileno(), _SLOT_BYTES, slot * _SLOT_BYTES))
    except OSError, ValueError:
        return None


def begin_repetition(where: Path, until: float) -> None:
    _write(where, _INTERRUPT, None)
    report_repetition(where, Repetition(0.0, 0.0, until))


def report_repetition(where: Path, repetition: Repetition | None) -> None:
    """None says that it is over."""
    _write(where, _REPETITION, repetition and asdict(repetition))


def repetition_in(where: Path) -> Repetition | None:
    fields = _read(where, _REPETITION)
    return None if fields is None else Repetition(**fields)


def interrupt(where: Path) -> None:
    """Asks the repetition to end where it is."""
    _write(where, _INTERRUPT, True)


def is_interrupted(where: Path) -> bool:
    return bool(_read(where, _INTERRUPT))


async def long_repetition(where: Path) -> Repetition | None:
    """Waits a moment for the end of a repetition, and returns how far it is if it still goes on."""
    end = time.monotonic() + PATIENCE
    while (repetition := repetition_in(where)) is not None and Layout.of(where).is_up():  # it may have been killed
        if time.monotonic() >= end:
            return repetition
        await asyncio.sleep(LOOK_EVERY)
    return None


def repetition_remedy(where: Path) -> str:
    return f"wait for it, or end it there with `{cluster_command(where, 'time', 'stop')}`"


async def refuse_long_repetition(where: Path) -> None:
    """Raises UsageError with the progress, for a command that is to say how the cluster is instead of waiting."""
    if repetition := await long_repetition(where):
        raise UsageError(str(repetition), place=where.name, remedy=repetition_remedy(where), status=1)
