"""Leaves a process only the system calls with which it computes, imports modules and talks over its open pipes.

The hosts of a solution could otherwise share memory through the kernel: in a file, a lock, a socket or a signal.
Which files can be read is a matter of `isolation`.
"""

import ctypes
import errno
import os
import struct
import sys
from collections.abc import Mapping
from contextlib import suppress
from functools import cache

from cluster.proc.syscalls import libc

_ARCHITECTURES = {"x86_64": (0, 0xC000003E), "aarch64": (1, 0xC00000B7)}
"""The column of each in the tables below, and the number by which seccomp knows it."""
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
_OLD_STAT = (4, 6)
"""A glibc before 2.33 still uses stat and lstat on x86_64."""
_OPENAT, _FCNTL, _PRLIMIT, _TGKILL = (257, 56), (72, 25), (302, 261), (234, 131)
_CHANGING = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC
_GET_FLAGS = 3
"""The commands of fcntl up to this one concern only the process itself."""
_LOAD, _EQUAL, _ABOVE, _ANY_BIT, _RESULT = 0x20, 0x15, 0x25, 0x45, 0x06
_SET_DUMPABLE, _SET_SECCOMP, _NO_NEW_PRIVILEGES, _FILTER = 4, 22, 38, 2


def _line(operation: int, operand: int, if_so: int = 0, if_not: int = 0) -> bytes:
    return struct.pack("HBBI", operation, if_so, if_not, operand)


_ALLOW, _REFUSE = _line(_RESULT, 0x7FFF0000), _line(_RESULT, 0x50000 | errno.EPERM)


def _case(call: int, argument: int, test: int, operand: int, *, allows: bool) -> bytes:
    """Returns the lines that decide a call by a test of one argument."""
    results = _ALLOW + _REFUSE if allows else _REFUSE + _ALLOW
    return _line(_EQUAL, call, 0, 4) + _line(_LOAD, 16 + 8 * argument) + _line(test, operand, 0, 1) + results


@cache
def common_lines() -> bytes:
    """Returns the part of the filter that all processes share, or none if this machine is not known."""
    if sys.platform != "linux" or os.uname().machine not in _ARCHITECTURES:
        return b""
    column, architecture = _ARCHITECTURES[os.uname().machine]
    lines = [_line(_LOAD, 4), _line(_EQUAL, architecture, 1), _REFUSE, _line(_LOAD, 0)]
    lines += [_line(_EQUAL, call, 0, 1) + _ALLOW for call in _free_calls(_FREE, column)]
    lines.append(_case(_OPENAT[column], 2, _ANY_BIT, _CHANGING, allows=False))
    lines.append(_case(_FCNTL[column], 1, _ABOVE, _GET_FLAGS, allows=False))
    lines.append(_case(_PRLIMIT[column], 0, _EQUAL, 0, allows=True))
    return b"".join(lines)


def _free_calls(numbers: Mapping[str, tuple[int, int]], column: int) -> list[int]:
    return [pair[column] for pair in numbers.values()] + ([] if column else list(_OLD_STAT))


def seal() -> None:
    """Seals this process for good. It does nothing on a machine without seccomp."""
    if not (lines := common_lines()):
        return
    column, _ = _ARCHITECTURES[os.uname().machine]
    lines += _case(_TGKILL[column], 0, _EQUAL, os.getpid(), allows=True)  # faulthandler ends the process that way
    code = ctypes.create_string_buffer(lines + _REFUSE)
    _prctl(_NO_NEW_PRIVILEGES, 1)
    _prctl(_SET_SECCOMP, _FILTER, struct.pack("HP", len(code) // 8, ctypes.addressof(code)))


def hide_memory() -> None:
    """Keeps other processes of this account from reading the memory of this one, and of those that it forks."""
    if sys.platform == "linux":
        _prctl(_SET_DUMPABLE, 0)


def present_core() -> int | None:
    with suppress(AttributeError):
        return int(libc.sched_getcpu())
    return None


def _prctl(option: int, value: int, pointer: bytes | None = None) -> None:
    libc.prctl(option, ctypes.c_ulong(value), pointer, ctypes.c_ulong(0), ctypes.c_ulong(0))
