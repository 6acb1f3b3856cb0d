"""Asks macOS how long a process has run, and how long it has waited for a core. psutil offers only the first.

The layouts are those of XNU's `bsd/sys/resource.h` and `osfmk/mach/mach_time.h`.
"""

import ctypes
from functools import cache

_RUSAGE_INFO_V4 = 4


class _Usage(ctypes.Structure):
    """`struct rusage_info_v4`. Its times count the ticks of `mach_absolute_time`, for all threads together."""

    _fields_ = (
        ("uuid", ctypes.c_uint8 * 16),
        ("user_time", ctypes.c_uint64),
        ("system_time", ctypes.c_uint64),
        ("unused", ctypes.c_uint64 * 32),
        ("runnable_time", ctypes.c_uint64),
    )


class _Timebase(ctypes.Structure):
    """The nanoseconds of one tick, as a fraction. It is 1 only on Intel's processors."""

    _fields_ = (("numerator", ctypes.c_uint32), ("denominator", ctypes.c_uint32))


@cache
def _system_library() -> ctypes.CDLL:
    return ctypes.CDLL(None)


@cache
def _tick_seconds() -> float:
    timebase = _Timebase(1, 1)
    _system_library().mach_timebase_info(ctypes.pointer(timebase))
    return float(timebase.numerator / timebase.denominator / 1e9)


def ran_and_waited(pid: int) -> tuple[float, float] | None:
    """Returns both in seconds, or None if the process has ended or is another account's."""
    usage = _Usage()
    if _system_library().proc_pid_rusage(pid, _RUSAGE_INFO_V4, ctypes.pointer(usage)) != 0:
        return None
    ran = usage.user_time + usage.system_time
    waited = max(usage.runnable_time - ran, 0)  # a thread counts as runnable also while it runs
    return ran * _tick_seconds(), waited * _tick_seconds()
