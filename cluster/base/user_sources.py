"""Remembers which versions of the user's files this process has run, so that a repetition can tell of a change."""

import hashlib
from collections.abc import Iterable
from contextlib import suppress
from functools import cache
from pathlib import Path
from types import ModuleType

_executed: dict[str, str] = {}


def version_of(source: bytes) -> str:
    return hashlib.blake2b(source, digest_size=8).hexdigest()


def note_source(file: str, source: bytes) -> None:
    _executed[file] = version_of(source)


def note_files(folder: str, names: Iterable[str]) -> None:
    """Notes those of these files that are in the folder, as they are now."""
    for name in names:
        with suppress(OSError):
            note_source(str(Path(folder, name)), Path(folder, name).read_bytes())


def note_module(module: ModuleType) -> None:
    """Notes a module that was imported. Python runs it only once, so it keeps the version that it had at first."""
    if file := getattr(module, "__file__", None):
        with suppress(OSError):
            _executed[file] = _first_version(file)


@cache
def _first_version(file: str) -> str:
    return version_of(Path(file).read_bytes())


def take_sources() -> dict[str, str]:
    """Returns the version of each file that was run since the last call."""
    taken = _executed.copy()
    _executed.clear()
    return taken
