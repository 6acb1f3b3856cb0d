"""The requests of ptrace(2) that the tracer makes, on x86_64. Functions raise OSError."""

from __future__ import annotations

import ctypes
import signal
import struct
from collections.abc import Sequence

from cluster.world.proc._syscalls import syscall

TRACE_CLONE, TRACE_EXEC = 8, 16
EVENT_EXEC, EVENT_STOP = 4, 128
SYSCALL_STOP = signal.SIGTRAP | 0x80
ALL_THREADS = 0x40000000
"""The option of `waitpid` that includes threads."""
COUNTER, RESULT, ARGUMENTS = 16, 10, (14, 13, 12, 7, 9, 8)
"""Indexes into the registers."""

_PTRACE, _PEEK, _POKE, _GET_REGISTERS, _SET_REGISTERS, _SEIZE, _INTERRUPT = 101, 1, 4, 12, 13, 0x4206, 0x4207
_MARK_SYSCALLS = 1
_Registers = ctypes.c_int64 * 27


def request(what: int, thread: int, address: int = 0, data: int = 0) -> int:
    return syscall(_PTRACE, what, thread, address, data)


def seize(thread: int, options: int = 0) -> None:
    request(_SEIZE, thread, 0, options | _MARK_SYSCALLS)


def interrupt(thread: int) -> None:
    request(_INTERRUPT, thread)


def registers(thread: int) -> list[int]:
    values = _Registers()
    request(_GET_REGISTERS, thread, 0, ctypes.addressof(values))
    return list(values)


def set_registers(thread: int, values: Sequence[int]) -> None:
    packed = _Registers(*values)
    request(_SET_REGISTERS, thread, 0, ctypes.addressof(packed))


def peek(thread: int, address: int) -> bytes:
    """Returns eight bytes of the thread's memory."""
    word = ctypes.c_int64()
    request(_PEEK, thread, address, ctypes.addressof(word))
    return bytes(word)


def poke(thread: int, address: int, word: bytes) -> None:
    """Writes eight bytes, also into code."""
    request(_POKE, thread, address, struct.unpack("q", word)[0])
