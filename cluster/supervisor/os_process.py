"""Operating system calls for processes: ending with the parent, signals, output, and the state of other processes.

Only Linux has PDEATHSIG. Elsewhere a process ends when its control socket closes. psutil is imported at its first use,
which most commands never reach.
"""

import ctypes
import os
import resource
import signal
import sys
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from cluster.proc.platform import IS_LINUX
from cluster.proc.process_table import psutil_errors

if TYPE_CHECKING:
    import psutil

_OPEN_MAX = 10_240
_STATES = {b"R": "running", b"D": "disk-sleep", b"T": "stopped", b"t": "stopped", b"Z": "zombie", b"X": "zombie"}
_PR_SET_PDEATHSIG, _PR_SET_NAME, _PR_SET_CHILD_SUBREAPER = 1, 15, 36
_libc = ctypes.CDLL(None, use_errno=True) if IS_LINUX else None


def die_with(parent: int) -> None:
    """SIGKILL for this process as soon as process `parent` has ended (now, if it has already). Does not apply to
    children of this process, nor after exec of a set-uid program. Linux: prctl(2)."""
    if _libc is None:
        return
    _libc.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)
    if os.getppid() != parent:  # it died between fork and prctl
        os._exit(1)


def set_process_name(name: str) -> None:
    """The name that `ps` and `top` show (15 bytes)."""
    if _libc is not None:
        _libc.prctl(_PR_SET_NAME, name.encode()[:15], 0, 0, 0)


def schedule_as_batch() -> None:
    """A message no longer lets this process interrupt its sender, so each works on more at a time. That saves CPU when
    all cores are busy, and adds milliseconds to each hop then: too much for the profile `fast`."""
    if sys.platform == "linux":
        with suppress(OSError):
            os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))


def adopt_orphans() -> None:
    """Descendants whose parents end become children of this process. Linux only."""
    if _libc is not None:
        _libc.prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def redirect(log: Path | str) -> None:
    """No stdin; stdout and stderr are appended to `log`. OSError if it cannot be opened."""
    sys.stdout.flush()
    sys.stderr.flush()
    out = os.open(log, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)
    null = os.open(os.devnull, os.O_RDONLY)
    os.dup2(null, 0)
    os.dup2(out, 1)
    os.dup2(out, 2)
    for fd in (null, out):
        if fd > 2:
            os.close(fd)


def default_signals() -> None:
    """As in a new Python process. SIGPIPE is ignored: a write to a closed connection is an error (EPIPE) and does not
    end the process. Call `command_signals` before exec."""
    signal.set_wakeup_fd(-1)
    for number in (signal.SIGCHLD, signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        signal.signal(number, signal.SIG_DFL)
    signal.signal(signal.SIGPIPE, signal.SIG_IGN)


def command_signals() -> None:
    """As a command expects them. exec keeps ignored signals, and Python ignores two."""
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)


def many_files() -> None:
    """Allow as many open files as the system permits. A shell of macOS begins with 256."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    # macOS calls the hard limit infinite, and yet its setrlimit(2) may refuse more than OPEN_MAX.
    for most in (1 << 16, _OPEN_MAX):
        wanted = most if hard == resource.RLIM_INFINITY else min(hard, most)
        with suppress(ValueError, OSError):
            if soft != resource.RLIM_INFINITY and soft < wanted:
                resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
            return


def _ask[T](pid: int, question: Callable[[psutil.Process], T], unknown: T) -> T:
    import psutil

    try:
        return question(psutil.Process(pid)) if pid > 0 else unknown
    except psutil_errors():
        return unknown


def state_of(pid: int) -> str:
    """Returns psutil's word for its state, such as "running", or "" if that is unknown."""
    if IS_LINUX:  # asked about every host for each directive, which takes psutil twice as long
        try:
            text = Path(f"/proc/{pid}/stat").read_bytes()
        except FileNotFoundError, ProcessLookupError:
            return ""
        return _STATES.get(text.rpartition(b") ")[2][:1], "sleeping")
    import psutil

    try:
        return str(psutil.Process(pid).status()) if pid > 0 else ""
    except psutil.ZombieProcess:
        return "zombie"
    except psutil_errors():
        return ""


def is_stopped(pid: int) -> bool:
    """Whether it is paused (SIGSTOP). False if it has ended."""
    return state_of(pid) == "stopped"


def is_alive(pid: int) -> bool:
    """Whether there is such a process and it is not a zombie."""
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    except PermissionError:
        return True
    return state_of(pid) != "zombie"


def parent_of(pid: int) -> int:
    """0 if unknown."""
    return _ask(pid, lambda process: process.ppid(), 0)


def cpu_seconds(pid: int) -> float:
    """0 if unknown."""
    return _ask(pid, lambda process: float(sum(process.cpu_times()[:2])), 0.0)


def resident_bytes(pid: int) -> int:
    """Resident memory, shared pages included. 0 if unknown."""
    return _ask(pid, lambda process: int(process.memory_info().rss), 0)


def children(pid: int) -> list[int]:
    """Direct children, zombies included."""
    if not IS_LINUX:
        return _ask(pid, lambda process: [child.pid for child in process.children()], [])
    found: list[int] = []  # psutil would read every process of the computer, each time that a container ends
    with suppress(FileNotFoundError, ProcessLookupError):
        for thread in os.listdir(f"/proc/{pid}/task"):
            with suppress(FileNotFoundError, ProcessLookupError), open(f"/proc/{pid}/task/{thread}/children") as file:
                found += map(int, file.read().split())
    return found


def descendants(pid: int) -> list[int]:
    if not IS_LINUX:
        return _ask(pid, lambda process: [child.pid for child in process.children(recursive=True)], [])
    found: list[int] = []
    level = [pid]
    while level:
        level = [child for parent in level for child in children(parent)]
        found.extend(level)
    return found


class CoreTimes(NamedTuple):
    """The seconds for which a process has run so far, and for which it has waited for a core.

    Linux counts its main thread, and macOS all of its threads."""

    ran: float
    waited: float


def core_times(pid: int) -> CoreTimes | None:
    """Returns None if the process has ended, or if the kernel keeps no such statistics."""
    if sys.platform == "darwin":
        from cluster.proc.platform.libproc import ran_and_waited

        seconds = ran_and_waited(pid)
        return CoreTimes(*seconds) if seconds else None
    try:
        with open(f"/proc/{pid}/schedstat", "rb", buffering=0) as statistics:
            ran, waited, _ = statistics.read(99).split()
    except OSError, ValueError:
        return None
    return CoreTimes(int(ran) / 1e9, int(waited) / 1e9)
