"""Builds and installs seccomp filters whose answers are fixed. See seccomp(2)."""

import ctypes
import errno
import os
import struct
import sys
from collections.abc import Iterable, Mapping, Sequence

from cluster.proc.platform import IS_LINUX
from cluster.proc.syscalls import libc, syscall

type Line = tuple[int, int, int, int]
"""An operation of BPF, the lines to skip if it holds and if not, and an operand."""

ARM = os.uname().machine == "aarch64"
AND, EQUAL, AT_LEAST, ANY_BIT = 0x54, 0x15, 0x35, 0x45
_LOAD, _RESULT = 0x20, 0x06
ALLOW: Line = (_RESULT, 0, 0, 0x7FFF0000)
_SECCOMP, _ARCHITECTURE = (277, 0xC00000B7) if ARM else (317, 0xC000003E)
_SET_MODE_FILTER, _SPEC_ALLOW, _NO_NEW_PRIVILEGES = 1, 4, 38
_X32 = 0x40000000


def argument(index: int) -> Line:
    return _LOAD, 0, 0, 16 + 8 * index


def fail(number: int) -> Line:
    return _RESULT, 0, 0, 0x00050000 | number


def packed(lines: Iterable[Line]) -> bytes:
    return b"".join(struct.pack("HBBI", *line) for line in lines)


def beginning() -> bytes:
    """Returns the lines that refuse the calls of another architecture, which have other numbers."""
    own = [(_LOAD, 0, 0, 4), (EQUAL, 1, 0, _ARCHITECTURE), fail(errno.ENOSYS)]
    return packed([*own, (_LOAD, 0, 0, 0), (AT_LEAST, 0, 1, _X32), fail(errno.ENOSYS)])


def by_call(cases: Mapping[int, Sequence[Line]]) -> bytes:
    """Returns the lines that decide each of these calls, and go on for any other."""
    return b"".join(packed([(EQUAL, 0, len(lines), number), *lines]) for number, lines in cases.items())


def unavailable() -> str:
    """Returns why no filter can be installed here, or "" if one can."""
    if not IS_LINUX:
        return "this system is not Linux"
    if os.uname().machine not in ("x86_64", "aarch64") or sys.maxsize < 2**32:
        return "the processor is neither x86_64 nor aarch64"
    try:
        syscall(_SECCOMP, _SET_MODE_FILTER, 0, 0)
    except OSError as error:
        if error.errno != errno.EFAULT:  # a kernel with filters gets as far as reading this one
            return f"a seccomp filter is refused: {error.strerror}"
    return ""


def install(program: bytes) -> None:
    """Filters the calls of this process and its descendants. Raises OSError."""
    code = ctypes.create_string_buffer(program)
    libc.prctl(_NO_NEW_PRIVILEGES, *map(ctypes.c_ulong, (1, 0, 0, 0)))
    syscall(_SECCOMP, _SET_MODE_FILTER, _SPEC_ALLOW, struct.pack("HP", len(program) // 8, ctypes.addressof(code)))
