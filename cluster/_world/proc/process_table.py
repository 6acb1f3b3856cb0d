"""Finds processes in /proc: those of a cluster, whatever became of its files, and those that listen on a port."""

from __future__ import annotations

import os
import socket
import sys
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

FORK_SERVER, SUPERVISOR = "fork-server", "supervisor"
_PROGRAMS = {str(__package__).encode(), b"cluster.world.proc"}
"""The module that a cluster's first process runs. The second is that of a cluster which an earlier release started."""
_DELETED = " (deleted)"
_LISTEN = "0A"


@dataclass(frozen=True, slots=True)
class RootProcess:
    """A fork server or a supervisor. `orphaned`: the folder that it was started in is deleted."""

    pid: int
    name: str
    orphaned: bool


def _pids() -> list[int]:
    return sorted(int(name) for name in os.listdir("/proc") if name.isdecimal()) if os.path.isdir("/proc") else []


def name_of(pid: int) -> str:
    """Empty if it has ended."""
    try:
        return Path(f"/proc/{pid}/comm").read_text(errors="replace").strip()
    except OSError:
        return ""


def root_processes(folder: Path) -> list[RootProcess]:
    """Those that work in `folder`, or in a deleted one of that name."""
    wanted, found = os.path.realpath(folder), []
    for pid in _pids():
        with suppress(OSError):  # it has ended, or is another user's
            where = os.readlink(f"/proc/{pid}/cwd")
            if where not in (wanted, wanted + _DELETED) or (name := name_of(pid)) not in (FORK_SERVER, SUPERVISOR):
                continue
            ours = not _PROGRAMS.isdisjoint(Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0"))
            # In another container the same path is another folder.
            if ours and os.path.samefile(f"/proc/{pid}/root", "/"):
                found.append(RootProcess(pid, name, where != wanted))
    return found


def with_variable(name: str, beginning: str) -> list[int]:
    """Processes that were started with a variable whose value begins so."""
    wanted, found = os.fsencode(f"\0{name}={beginning}"), []
    for pid in _pids():
        with suppress(OSError):
            if wanted in b"\0" + Path(f"/proc/{pid}/environ").read_bytes():
                found.append(pid)
    return found


def _listening_sockets(ip: str, port: int) -> set[str]:
    """Named as in /proc/PID/fd. A socket on all addresses counts."""
    address = int.from_bytes(socket.inet_aton(ip), sys.byteorder)
    wanted, found = (f"{address:08X}:{port:04X}", f"00000000:{port:04X}"), set()
    with suppress(OSError), open("/proc/net/tcp", encoding="ascii") as table:
        for fields in map(str.split, table):
            if fields[3] == _LISTEN and fields[1] in wanted:
                found.add(f"socket:[{fields[9]}]")
    return found


def _holds(pid: int, sockets: set[str]) -> bool:
    with suppress(OSError):
        for fd in os.listdir(f"/proc/{pid}/fd"):
            with suppress(OSError):
                if os.readlink(f"/proc/{pid}/fd/{fd}") in sockets:
                    return True
    return False


def listener(ip: str, port: int) -> int:
    """The process that listens there; 0 if none does, or one of another user."""
    sockets = _listening_sockets(ip, port)
    return next((pid for pid in _pids() if _holds(pid, sockets)), 0) if sockets else 0
