"""Moves the wall clock of traced programs.

Programs read the clock in the vDSO, without a system call. While a fault lasts, its three functions jump to stubs that
make one, and the tracer answers it. The offset is never written into the program: without a tracer its clock is right.
"""

import ctypes
import errno
import os
import struct
import time
from collections.abc import Callable
from functools import cache, partial
from pathlib import Path

from cluster.proc.sandbox import ptrace
from cluster.proc.syscalls import libc
from cluster.proc.tracing.calls import Call

_CLOCK_GETTIME, _GETTIMEOFDAY, _TIME, _FUTEX, _CLOCK_NANOSLEEP, _TIMERFD_SETTIME = 228, 96, 201, 202, 230, 286
CALLS = frozenset((_CLOCK_GETTIME, _GETTIMEOFDAY, _TIME, _FUTEX, _CLOCK_NANOSLEEP, _TIMERFD_SETTIME))
_FUNCTIONS = {"__vdso_clock_gettime": _CLOCK_GETTIME, "__vdso_gettimeofday": _GETTIMEOFDAY, "__vdso_time": _TIME}
_WALL_CLOCKS = (0, 5, 11)
"""CLOCK_REALTIME, CLOCK_REALTIME_COARSE and CLOCK_TAI."""
_SECOND = 10**9
_JUMP = 5
"""Bytes of the instruction that replaces the beginning of a function."""
_AT_SYSINFO_EHDR = 33


def answer_reading(call: Call, offset: float) -> bool:
    """Answers a call that reads the wall clock, and returns whether it was one."""
    first, second = call.arguments[:2]
    clock = first & 0xFFFFFFFF if call.number == _CLOCK_GETTIME else 0
    if call.number not in _FUNCTIONS.values() or clock not in _WALL_CLOCKS:
        return False
    seconds, nanoseconds = divmod(max(0, time.clock_gettime_ns(clock) + round(offset * _SECOND)), _SECOND)
    if call.number == _CLOCK_GETTIME:
        call.write_numbers(second, seconds, nanoseconds)
    elif call.number == _GETTIMEOFDAY:
        if first:
            call.write_numbers(first, seconds, nanoseconds // 1000)
        if second:
            call.write_numbers(second, 0)  # the time zone
    elif first:
        call.write_numbers(first, seconds)
    call.answer(seconds if call.number == _TIME else 0)
    return True


def correct_deadline(call: Call, offset: float) -> Callable[[], None] | None:
    """Turns a deadline on the wrong wall clock into true time, or a wait of a second would last as long as the offset.

    Returns what has to be done when the call returns, if it has such a deadline."""
    arguments, words = call.arguments, 2
    if call.number == _FUTEX and arguments[1] & 0x17F in (0x109, 0x10B, 0x10D) and arguments[3]:
        index = 3  # FUTEX_CLOCK_REALTIME, with one of the operations whose timeout is absolute
    elif call.number == _CLOCK_NANOSLEEP and arguments[0] & 0xFFFFFFFF in _WALL_CLOCKS and arguments[1] & 1:
        index = 2
    elif call.number == _TIMERFD_SETTIME and arguments[1] & 1 and _is_on_wall_clock(call):
        index, words = 2, 4
    else:
        return None
    *interval, seconds, nanoseconds = call.read_numbers(arguments[index], words)
    if not 0 < seconds < 2**40:  # it disarms a timer, or means "never"
        return None
    deadline = max(1, seconds * _SECOND + nanoseconds - round(offset * _SECOND))
    copy = call.stack - 128 - 8 * words  # below the red zone; the program's own value may be shared or constant
    call.write_numbers(copy, *interval, *divmod(deadline, _SECOND))
    call.set_argument(index, copy)
    return partial(call.set_argument, index, arguments[index])


def _is_on_wall_clock(call: Call) -> bool:
    return "clockid: 0\n" in Path(f"/proc/{call.thread}/fdinfo/{call.arguments[0] & 0xFFFFFFFF}").read_text()


@cache
def _entries() -> list[tuple[int, bytes, int]]:
    """Returns for each function its offset in the vDSO, its first eight bytes, and the number of its system call."""
    libc.getauxval.restype = ctypes.c_ulong
    base, vdso = libc.getauxval(_AT_SYSINFO_EHDR), ctypes.CDLL("linux-vdso.so.1")
    found = {ctypes.cast(vdso[name], ctypes.c_void_p).value or 0: number for name, number in _FUNCTIONS.items()}
    return [(address - base, ctypes.string_at(address, 8), number) for address, number in found.items()]


def _vdso_of(thread: int) -> range:
    for line in Path(f"/proc/{thread}/maps").read_bytes().splitlines():
        if line.endswith(b"[vdso]"):
            return range(*(int(word, 16) for word in line.split()[0].split(b"-")))
    return range(0)


def is_in_the_way(thread: int) -> bool:
    """Returns whether a stopped thread would go on in the middle of a jump that `divert` writes."""
    counter, vdso = ptrace.registers(thread)[ptrace.COUNTER], _vdso_of(thread)
    return counter in vdso and any(0 < counter - vdso.start - offset < _JUMP for offset, _, _ in _entries())


def divert(thread: int, wanted: bool) -> None:
    """Patches the vDSO of a process so that it makes system calls, or undoes that. None of its threads may be running
    its own code."""
    vdso = _vdso_of(thread)
    for i, (offset, original, number) in enumerate(_entries() if vdso else ()):
        # The image ends with padding or section headers, which no program reads. A stub stays: a thread may be in it.
        entry, stub = vdso.start + offset, vdso.stop - 8 * (i + 1)
        jump = b"\xe9" + struct.pack("i", stub - entry - _JUMP) + original[_JUMP:]
        present = ptrace.peek(thread, entry)
        if present not in (original, jump):
            raise OSError(errno.ENOEXEC, os.strerror(errno.ENOEXEC))
        if wanted and present == original:
            ptrace.poke(thread, stub, b"\xb8" + struct.pack("I", number) + b"\x0f\x05\xc3")  # mov eax; syscall; ret
            ptrace.poke(thread, entry, jump)
        elif not wanted and present == jump:
            ptrace.poke(thread, entry, original)
