"""Ends processes that have left the process group of their container, as daemons do (setsid).

They are known by a variable that they have inherited: the folder of their container. A process that has also cleared
its environment is ended only by `down`, as a descendant of the fork server.
"""

import os
import signal
import time
from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from pathlib import Path

from cluster.proc.platform import IS_LINUX
from cluster.proc.process_table import with_variable
from cluster.supervisor.os_process import children, descendants

MARK = "CAPSTAN_CONTAINER"
_EXEC_PATIENCE = 200
"""Milliseconds for which the fork server may stand still for one process."""


def end_strays_of_container(folder: str, others: Collection[int]) -> None:
    """In the fork server, which adopts orphans. `others`: those of its children that it has started itself."""

    def adopted() -> list[int]:
        return [pid for child in children(os.getpid()) if child not in others for pid in (child, *descendants(child))]

    _end(adopted, f"{folder}\0")


def end_strays_of_cluster(folder: Path) -> None:
    """For a cluster whose fork server has ended."""
    if IS_LINUX:
        return _end(_own_processes, f"{folder}/")
    for pid in set(with_variable(MARK, f"{folder}/")) - {os.getpid()}:
        with suppress(OSError):
            os.kill(pid, signal.SIGKILL)


def first_ancestor(pid: int, below: int) -> int:
    """Returns the child of `below` that is `pid` or its ancestor, or 0 if there is none."""
    with suppress(OSError):
        while (parent := _status(pid, b"PPid")) != below:
            pid = parent
        return pid
    return 0


def has_filter(pid: int) -> bool:
    """Returns whether a process has more seccomp filters than this one, as those of containers have."""
    with suppress(OSError):
        return _status(pid, b"Seccomp_filters") > _status(os.getpid(), b"Seccomp_filters")
    return False


def _status(pid: int, field: bytes) -> int:
    return int(Path(f"/proc/{pid}/status").read_bytes().partition(b"\n%b:" % field)[2].split()[0])


def _own_processes() -> list[int]:
    found = []
    for entry in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if entry.stat().st_uid == os.geteuid():
                found.append(int(entry.name))
    return found


def _end(candidates: Callable[[], Iterable[int]], beginning: str) -> None:
    """Until a look finds no new process: one may fork, or get another parent, while the others are killed."""
    wanted = os.fsencode(f"\0{MARK}={beginning}")
    seen = {os.getpid()}
    for _ in range(10):
        new = set(candidates()) - seen
        if not new:
            return
        seen |= new
        for pid in new:
            with suppress(OSError):
                if wanted in b"\0" + _environment(pid):
                    os.kill(pid, signal.SIGKILL)


def _environment(pid: int) -> bytes:
    """Returns the variables of a process. One that is in the middle of an exec shows none, so this waits for it,
    which psutil could not."""
    for _ in range(_EXEC_PATIENCE):
        if found := Path(f"/proc/{pid}/environ").read_bytes():
            return found
        fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()
        has_memory, has_environment = fields[20] != b"0", fields[48] != b"0"  # vsize and env_end of proc(5)
        if has_environment or not has_memory:
            break
        time.sleep(0.001)
    return Path(f"/proc/{pid}/environ").read_bytes()
