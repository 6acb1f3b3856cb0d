"""Linux's system calls that `os` offers only if Python was built against recent headers.

conda-forge's and uv's builds lack them, so they are made through the C library on every Python.
"""

import ctypes
import os
from collections.abc import Collection
from contextlib import suppress

_PIDFD_OPEN, _CLOSE_RANGE = 434, 436
"""The numbers of two system calls, the same on all architectures. glibc has had functions for both only since 2.36."""
_RENAMEAT2, _CWD = 276 if os.uname().machine == "aarch64" else 316, -100
_MFD_CLOEXEC = 1
_CLOCK_MONOTONIC = 1
_IN_CLOSE = 0x18

libc = ctypes.CDLL(None, use_errno=True)


def syscall(*arguments: int | bytes) -> int:
    """Makes the system call whose number is the first argument; raises OSError."""
    return _checked(libc.syscall(*(ctypes.c_long(a) if isinstance(a, int) else a for a in arguments)))


def pidfd_open(pid: int) -> int:
    """Returns a descriptor that becomes readable when the process ends."""
    return syscall(_PIDFD_OPEN, pid, 0)


def close_all_but(kept: Collection[int]) -> None:
    """Closes every descriptor but these and the three standard ones.

    A Python that was built without this call closes a range number by number, which takes minutes."""
    first = 3
    try:
        for fd in (*sorted(kept), 2**31):
            if fd > first:
                syscall(_CLOSE_RANGE, first, fd - 1, 0)
            first = max(first, fd + 1)
    except OSError:  # before Linux 5.9
        for fd in {*map(int, os.listdir("/proc/self/fd"))} - {0, 1, 2, *kept}:
            with suppress(OSError):  # the one that listed the folder is closed already
                os.close(fd)


def rename(source: bytes, target: bytes, flags: int) -> None:
    """Renames as renameat2(2) does."""
    if flags:
        syscall(_RENAMEAT2, _CWD, source, _CWD, target, flags)
    else:
        os.rename(source, target)


def fallocate(fd: int, mode: int, offset: int, length: int) -> None:
    _checked(libc.fallocate(fd, mode, ctypes.c_int64(offset), ctypes.c_int64(length)))


def memfd_create(name: str) -> int:
    """Returns the descriptor of a new file that lies in memory only."""
    return _checked(libc.memfd_create(os.fsencode(name), _MFD_CLOEXEC))


def timerfd_create() -> int:
    """Returns the descriptor of a timer, which is readable once the time that `set_timer` names has passed."""
    return _checked(libc.timerfd_create(_CLOCK_MONOTONIC, os.O_CLOEXEC))


def set_timer(timer: int, seconds: float) -> None:
    _checked(libc.timerfd_settime(timer, 0, (ctypes.c_long * 4)(0, 0, *divmod(int(seconds * 1e9), 10**9)), None))


def inotify_init() -> int:
    return _checked(libc.inotify_init1(os.O_CLOEXEC | os.O_NONBLOCK))


def notify_of_close(inotify: int, fd: int) -> int:
    """Returns a watch for which `inotify` has an event when the last descriptor of this socket is closed."""
    return _checked(libc.inotify_add_watch(inotify, b"/proc/self/fd/%d" % fd, _IN_CLOSE))


def _checked(result: int) -> int:
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result
