"""Finds processes: those of a cluster, whatever became of its files, and those that listen on a port.

On Linux a cluster's first processes are known by their names and their working directory. That is read in /proc,
because psutil does not tell a deleted folder from a new one of the same name. Elsewhere a process cannot rename itself,
so its command line has its name and its folder (`spawned_arguments`).
"""

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from cluster.proc.platform import IS_LINUX

if TYPE_CHECKING:
    import psutil

FORK_SERVER, SUPERVISOR = "fork-server", "supervisor"
SPAWNED = f"{__package__}.spawned"
"""The module that each process of a cluster runs where none is forked."""
_PROGRAM = re.compile(rb"\0cluster[\w.]*\.proc\0")
"""The module that a cluster's first process runs, wherever it lay when the cluster was started."""
_DELETED = " (deleted)"


@dataclass(frozen=True, slots=True)
class RootProcess:
    """A fork server or a supervisor. `folder` is the real path that it was started in; `orphaned`: that is deleted."""

    pid: int
    name: str
    orphaned: bool
    folder: str = ""


def spawned_arguments(name: str, folder: Path) -> list[str]:
    """Returns Python's arguments for a process of the cluster in `folder`, by which this module finds it."""
    return ["-m", SPAWNED, name, os.path.realpath(folder), str(folder.stat().st_ino)]


def _spawned_as(words: list[str]) -> list[str]:
    """Returns the name, the folder and its inode from a command line, or nothing if that is another program's."""
    at = words.index(SPAWNED) if SPAWNED in words else 0
    return words[at + 1 : at + 4] if at and words[at - 1] == "-m" and len(words) >= at + 4 else []


def psutil_errors() -> tuple[type[Exception], ...]:
    """Returns what psutil raises for a process that ends or is another's. On macOS not all of it is its own."""
    import psutil

    return psutil.Error, OSError, RuntimeError


def _processes() -> Iterator[psutil.Process]:
    """Yields those that this account may look into."""
    import psutil

    account = os.geteuid()
    for pid in psutil.pids():
        with suppress(*psutil_errors()):
            process = psutil.Process(pid)
            if account in (0, process.uids().effective):
                yield process


def name_of(pid: int) -> str:
    """Empty if it has ended."""
    import psutil

    try:
        process = psutil.Process(pid)
        marks = [] if IS_LINUX else _spawned_as(process.cmdline())
        return marks[0] if marks else process.name()
    except psutil_errors():
        return ""


def root_processes(folder: Path | None = None) -> list[RootProcess]:
    """Returns those that work in `folder` or in a deleted one of that name, or else those of all clusters."""
    wanted = None if folder is None else os.path.realpath(folder)
    found = _named_roots(wanted) if IS_LINUX else _spawned_roots()
    return [each for each in found if wanted in (None, each.folder)]


def _named_roots(wanted: str | None) -> Iterator[RootProcess]:
    for pid in sorted(int(name) for name in os.listdir("/proc") if name.isdecimal()) if os.path.isdir("/proc") else ():
        with suppress(OSError):  # it has ended, or is another user's
            where = os.readlink(f"/proc/{pid}/cwd")
            folder = where if where == wanted else where.removesuffix(_DELETED)
            if wanted not in (None, folder):
                continue
            name = Path(f"/proc/{pid}/comm").read_text(errors="replace").strip()
            if name not in (FORK_SERVER, SUPERVISOR):
                continue
            ours = _PROGRAM.search(Path(f"/proc/{pid}/cmdline").read_bytes())
            # In another container the same path is another folder.
            if ours and os.path.samefile(f"/proc/{pid}/root", "/"):
                if wanted or os.stat(f"/proc/{pid}/cwd").st_uid == os.geteuid():
                    yield RootProcess(pid, name, where != folder, folder)


def _spawned_roots() -> Iterator[RootProcess]:

    for process in _processes():
        with suppress(*psutil_errors()):
            if (marks := _spawned_as(process.cmdline())) and marks[0] in (FORK_SERVER, SUPERVISOR):
                name, folder, inode = marks
                is_there = os.path.isdir(folder) and str(os.stat(folder).st_ino) == inode
                yield RootProcess(process.pid, name, not is_there, folder)


def with_variable(name: str, beginning: str) -> list[int]:
    """Processes that were started with a variable whose value begins so."""

    found = []
    for process in _processes():
        with suppress(*psutil_errors()):
            if (value := process.environ().get(name)) is not None and value.startswith(beginning):
                found.append(process.pid)
    return found


def listener(ip: str, port: int) -> int:
    """The process that listens there, or on all addresses; 0 if none does, or one of another user."""
    import psutil

    wanted = ((ip, port), ("0.0.0.0", port))
    with suppress(psutil.AccessDenied):
        sockets = psutil.net_connections("tcp4")
        return next((each.pid or 0 for each in sockets if each.status == "LISTEN" and each.laddr in wanted), 0)
    for process in _processes():  # macOS shows the sockets of all processes at once only to root
        with suppress(*psutil_errors()):
            if any(each.status == "LISTEN" and each.laddr in wanted for each in process.net_connections("tcp4")):
                return process.pid
    return 0
