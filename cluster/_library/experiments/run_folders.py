"""The folders of runs that the user gave no name: makes them, and removes the oldest beyond a limit."""

import os
import re
from contextlib import suppress
from itertools import count
from pathlib import Path

from cluster._base.state_folder import REMOVABLE, make_output_folder
from cluster._world.proc.remove_tree import remove_tree
from cluster._world.proc.supervisor.os_process import is_alive

MAX_RUNS, MAX_BYTES = 100, 1_000_000_000
"""Of the runs that are over. The latest is kept whatever its size."""
MARK = REMOVABLE
"""A file in the folder, with the process that makes the run and what the folder was then. So one that was renamed or
copied is the user's, like one without the file."""
OWN_FOLDERS = ("log", "cluster")


def new_folder(base: Path, name: str) -> Path:
    """NAME, or NAME-N with a number above all that are there."""
    make_output_folder(base)
    taken = filter(None, (re.fullmatch(rf"{re.escape(name)}(?:-(\d+))?", other) for other in os.listdir(base)))
    for number in count(max((int(match[1] or 0) + 1 for match in taken), default=0)):
        path = base / (f"{name}-{number}" if number else name)
        with suppress(FileExistsError):  # another run begins at the same time
            path.mkdir()
            break
    remove_oldest(base)
    (path / MARK).write_bytes(b"%d %s" % (os.getpid(), _identity(path)))
    return path


def remove_oldest(base: Path, runs: int = MAX_RUNS, size: int = MAX_BYTES) -> None:
    over = []
    for path in base.iterdir():
        with suppress(OSError, ValueError):
            if _is_removable(path):
                used = sum(file.lstat().st_size for file in path.rglob("*"))
                over.append(((path / MARK).stat().st_mtime_ns, path, used))
    total = 0
    for newer, (_, path, used) in enumerate(sorted(over, reverse=True)):
        total += used
        if newer and (newer >= runs or total > size):
            remove_tree(path)


def _identity(path: Path) -> bytes:
    return b"%d %s\n" % (path.lstat().st_ino, os.fsencode(path.name))


def _is_removable(path: Path) -> bool:
    pid, _, identity = (path / MARK).read_bytes().partition(b" ")
    if identity != _identity(path) or (int(pid) != os.getpid() and is_alive(int(pid))):
        return False
    return not any(inner.is_dir() and inner.name not in OWN_FOLDERS for inner in path.iterdir())
