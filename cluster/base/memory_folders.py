"""Folders of the user's Python that exist only in this process.

A lab's grader sends the files of a trial to the solution's process, which may not open any. A scenario names them by
the path under which they are mounted here, and runs as it does with files.
"""

import builtins
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cluster.base.files.inputs import NO_FILES, Files, place_of


@dataclass(frozen=True, eq=False)
class MemoryFolder:
    """The `files` by their names. Their code has `prefix` before the name of its file, and is bound by the rest."""

    files: Mapping[str, str]
    prefix: str
    import_library: Callable[..., Any] = builtins.__import__
    run_host: Callable[[Any, Any], Awaitable[None]] | None = None
    """It takes the place of the component for hosts of this folder, whose code then never runs in this process."""
    input_of: Callable[[str, Any], Any] = lambda function, given: given
    """Returns what a check or a generator gets. Its first argument is that one's "FILE.py:FUNCTION"."""


_mounted: dict[Path, MemoryFolder] = {}


@contextmanager
def mounted(folders: Mapping[Path, MemoryFolder]) -> Iterator[None]:
    _mounted.update(folders)
    try:
        yield
    finally:
        for path in folders:
            del _mounted[path]


def mounted_at(folder: Path) -> MemoryFolder | None:
    return _mounted.get(folder)


def _kept(path: Path, kept: Files) -> bytes | None:
    """Finding a file's place takes system calls, and a host asks at each boot, mostly by that very name."""
    if (name := str(path)) not in kept and any(place.endswith(path.name) for place in kept):
        name = place_of(path)
    return kept.get(name)


def is_file(path: Path, kept: Files = NO_FILES) -> bool:
    if _kept(path, kept) is not None:
        return True
    folder = mounted_at(path.parent)
    return path.is_file() if folder is None else path.name in folder.files


def read_bytes(path: Path, kept: Files = NO_FILES) -> bytes:
    """Raises OSError."""
    if (data := _kept(path, kept)) is not None:
        return data
    folder = mounted_at(path.parent)
    if folder is None:
        return path.read_bytes()
    if path.name not in folder.files:
        raise FileNotFoundError(path.name)
    return folder.files[path.name].encode()
