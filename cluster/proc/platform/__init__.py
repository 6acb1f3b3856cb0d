"""What differs between Linux and other systems, of which macOS is the one that counts.

                    on Linux                            elsewhere
    addresses       each machine has one in 127/8       all share 127.0.0.1, and differ by ports (`endpoints.py`)
    new processes   are forked, with all imported       start a new Python (`cluster/supervisor/spawn.py`)
    pods            containers, processes, simulated    simulated
    other processes are read in /proc, or by psutil     are read by psutil (`../process_table.py`, and
                                                        `cluster/supervisor/os_process.py`)
    waits for cores are read in /proc                   are read by proc_pid_rusage (`libproc.py`)
    a sync          is fsync or fdatasync               is F_FULLFSYNC (`cluster/base/files/durable.py`)

Code that runs on both asks `IS_LINUX`. It compares `sys.platform` itself only around a name that one of them lacks,
because mypy understands nothing else. A simulated cluster loads this module, so it imports no other part of this world.
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager

from cluster.base.errors import UsageError
from cluster.base.program import command_line

IS_LINUX = sys.platform == "linux"
USE_LINUX = "use a virtual machine or the dev container (docs/start/install.md)"


def can_fork_safely() -> bool:
    """Returns whether a forked child may go on without exec.

    Apple's fork(2) allows such a child only async-signal-safe calls. CPython's manual of multiprocessing calls it
    unsafe there too, because the system's libraries start threads: getaddrinfo and urllib's proxies are enough."""
    return IS_LINUX


def require_linux(what: str, remedy: str = USE_LINUX, *, place: str = "") -> None:
    """Raises UsageError on another system. `what` is a plural. Call it before anything is written."""
    if not IS_LINUX:
        raise UsageError(f"{what} need Linux", place=place, remedy=remedy, status=1)


@contextmanager
def offering_the_simulator() -> Iterator[None]:
    """Adds the way out to a failure of starting processes, on a system where they are little tried."""
    if IS_LINUX:
        yield
        return
    offer = f"`{command_line('up', '--world', 'sim')}` starts a simulated cluster, which needs little of this system"
    try:
        yield
    except UsageError as error:
        error.remedy = f"{error.remedy}; or {offer}" if error.remedy else offer
        raise
    except OSError as error:
        raise UsageError(f"the cluster's processes did not start: {error}", remedy=offer, status=1) from error
