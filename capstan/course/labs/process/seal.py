"""Leaves a process only the system calls with which it computes, imports modules and talks over its open pipes.

The hosts of a solution could otherwise share memory through the kernel: in a file, a lock, a socket or a signal.
Which files can be read is a matter of `isolation`.
"""

import ctypes
import errno
import os
from functools import cache

from cluster.proc import call_filters
from cluster.proc.call_filters import ALLOW, ANY_BIT, ARM, AT_LEAST, EQUAL, argument, by_call, fail, packed
from cluster.proc.platform import IS_LINUX
from cluster.proc.syscalls import libc

_FREE = {
    "read": (0, 63),
    "write": (1, 64),
    "close": (3, 57),
    "fstat": (5, 80),
    "lseek": (8, 62),
    "mmap": (9, 222),
    "mprotect": (10, 226),
    "munmap": (11, 215),
    "brk": (12, 214),
    "rt_sigaction": (13, 134),
    "rt_sigprocmask": (14, 135),
    "rt_sigreturn": (15, 139),
    "pread": (17, 67),
    "mremap": (25, 216),
    "madvise": (28, 233),
    "setitimer": (38, 103),
    "getpid": (39, 172),
    "getcwd": (79, 17),
    "readlink": (89, 78),
    "getrusage": (98, 165),
    "gettid": (186, 178),
    "futex": (202, 98),
    "getdents": (217, 61),
    "clock_gettime": (228, 113),
    "exit_group": (231, 94),
    "fstatat": (262, 79),
    "getrandom": (318, 278),
    "statx": (332, 291),
}
"""Each call has its number on x86_64 and on aarch64."""
_OLD_STAT = () if ARM else (4, 6)
"""A glibc before 2.33 still uses stat and lstat."""
_OPENAT, _FCNTL, _PRLIMIT, _TGKILL = (56, 25, 261, 131) if ARM else (257, 72, 302, 234)
_CHANGING = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC
_SET_FLAGS = 4
"""The commands of fcntl below this one concern only the process itself."""
_SET_DUMPABLE = 4
_REFUSE = fail(errno.EPERM)


@cache
def common_lines() -> bytes:
    """Returns the part of the filter that all processes share, or none if this machine has no filters."""
    if call_filters.unavailable():
        return b""
    cases = {call: [ALLOW] for call in (*(numbers[ARM] for numbers in _FREE.values()), *_OLD_STAT)}
    cases[_OPENAT] = [argument(2), (ANY_BIT, 0, 1, _CHANGING), _REFUSE, ALLOW]
    cases[_FCNTL] = [argument(1), (AT_LEAST, 0, 1, _SET_FLAGS), _REFUSE, ALLOW]
    cases[_PRLIMIT] = [argument(0), (EQUAL, 0, 1, 0), ALLOW, _REFUSE]
    return call_filters.beginning() + by_call(cases)


def seal() -> None:
    """Seals this process for good. On a machine without filters, `grade` has asked the teacher."""
    if lines := common_lines():
        own_signals = [argument(0), (EQUAL, 0, 1, os.getpid()), ALLOW, _REFUSE]  # faulthandler ends a process so
        call_filters.install(lines + by_call({_TGKILL: own_signals}) + packed([_REFUSE]))


def hide_memory() -> None:
    """Keeps other processes of this account from reading the memory of this one, and of those that it forks."""
    if IS_LINUX:
        libc.prctl(_SET_DUMPABLE, *map(ctypes.c_ulong, (0, 0, 0, 0)))


def present_core() -> int:
    return int(libc.sched_getcpu())
