"""Keeps the observations of simulated trials. Such a run repeats exactly, so it need not be made again."""

import hashlib
import os
import sys
from contextlib import suppress
from functools import cached_property
from pathlib import Path

from capstan.campaign.result import Result
from capstan.execution.source import source
from capstan.survival.trials import serialization
from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.base.files.state_folder import SIMULATED, make_output_folder
from cluster.base.files.state_search import STATE

_MOST_KEPT = 2000
_DIGEST = 16


class Cache:
    """The files in a folder of `.capstan`. It is what a `Player` keeps results in, and has no records of runs.

    Unless it `is_on`, it keeps nothing. One that cannot be written only costs time."""

    def __init__(self, home: Path, *, is_on: bool) -> None:
        self._folder = home / STATE / SIMULATED
        self._is_on = is_on

    @cached_property
    def _release(self) -> str:
        return f"{source()} {sys.version}" if self._is_on else ""

    def name_for(self, inputs: object) -> str:
        """Returns a name that only a run with these inputs has, under this release."""
        return _digest(repr([self._release, inputs]).encode()).hex()

    def result(self, name: str) -> Result | None:
        if not self._is_on:
            return None
        try:
            data = (self._folder / name).read_bytes()
            if data[:_DIGEST] != _digest(data[_DIGEST:]):
                return None
            serialization.unpack(data[_DIGEST:])
            os.utime(self._folder / name)
        except OSError, ValueError:
            return None
        return Result(0, "holds", "it was simulated before", parcel=data[_DIGEST:])

    def add_result(self, name: str, result: Result) -> None:
        if self._is_on and result.parcel:
            with suppress(OSError, UsageError):
                make_output_folder(self._folder)
                replace_file(self._folder / name, _digest(result.parcel) + result.parcel, 0o600, sync=False)

    def record(self, name: str) -> Path:
        return self._folder / name

    def discard_record(self, name: str) -> None:
        """A trial leaves none."""

    def prune(self) -> None:
        """Removes the files that have not been used for longest."""
        with suppress(OSError):
            files = sorted(self._folder.glob("?" * 2 * _DIGEST), key=lambda file: -file.lstat().st_mtime)
            for file in files[_MOST_KEPT:]:
                file.unlink()


def _digest(data: bytes) -> bytes:
    return hashlib.blake2b(data, digest_size=_DIGEST).digest()
