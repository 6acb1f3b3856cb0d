"""The folders of runs that the user gave no name: makes them, and removes the oldest beyond a limit."""

import json
import os
import re
from contextlib import suppress
from itertools import count
from pathlib import Path

from cluster.base.files.listing import entries
from cluster.base.files.state_folder import REMOVABLE, make_output_folder
from cluster.proc.remove_tree import remove_tree
from cluster.supervisor.os_process import is_alive

MAX_RUNS, MAX_BYTES = 100, 1_000_000_000
"""Of the runs that are over. The latest is kept whatever its size."""
MARK = REMOVABLE
"""A file in the folder, with the process that makes the run and what the folder was then. So one that was renamed or
copied is the user's, like one without the file, or one into which they have put a file."""
OWN_FOLDERS = ("log", "cluster")
_OF_ANSWER, _OF_SWEEP = ".survive-files", "sweep.json"
"""An answer and a sweep list their files in these."""
_BESIDE_RUN = ("comparison.html", "messages.jsonl")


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
            if _has_users_file(path):
                (path / MARK).unlink(missing_ok=True)
            else:
                remove_tree(path)


def _identity(path: Path) -> bytes:
    return b"%d %s\n" % (path.lstat().st_ino, os.fsencode(path.name))


def _is_removable(path: Path) -> bool:
    pid, _, identity = (path / MARK).read_bytes().partition(b" ")
    if identity != _identity(path) or (int(pid) != os.getpid() and is_alive(int(pid))):
        return False
    return not any(inner.is_dir() and inner.name not in OWN_FOLDERS for inner in path.iterdir())


def _has_users_file(path: Path) -> bool:
    try:
        written = _written_files(path)
        names = {inner.name.removesuffix(".aside") for inner in entries(path) if not inner.is_dir()}
    except FileNotFoundError:
        return False  # another command is removing it
    except OSError, ValueError, LookupError, TypeError:
        return True
    return written is not None and not names <= written


def _written_files(path: Path) -> set[str] | None:
    """Returns the names of the files that Capstan may have written, or None for a folder that lists none."""
    from capstan.execution.recording import run_directory  # only a folder that has old runs needs these imports
    from capstan.report.rows import TABLES

    if (index := path / _OF_ANSWER).is_file():
        return {MARK, index.name, *(line.partition(" ")[2] for line in index.read_text("utf-8").splitlines())}
    if (state := path / _OF_SWEEP).is_file():
        return {MARK, state.name, *json.loads(state.read_bytes())["files"]}
    if (path / run_directory.SUMMARY).is_file():
        return {MARK, *run_directory.NAMES, *_BESIDE_RUN, *(f"{name}.csv" for name in TABLES)}
    return None
