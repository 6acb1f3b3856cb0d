"""A script that uses a share of one core, or holds memory, until it is killed: `stress.py PARENT CPU|memory AMOUNT`.

It writes "+" once it does, or "-" if the machine would be left with less than a tenth of its memory.
"""

import ctypes
import mmap
import os
import sys
import time

_PERIOD = 0.1
"""Seconds in which it works once and rests once."""
_CHUNK = 8 << 20


def _use_cpu(share: float) -> None:
    os.write(1, b"+")
    while True:
        end, enough = time.monotonic() + _PERIOD, time.process_time() + share * _PERIOD
        while time.process_time() < enough and time.monotonic() < end:
            sum(range(2000))
        time.sleep(max(0.0, end - time.monotonic()))


def _is_memory_short() -> bool:
    with open("/proc/meminfo", "rb") as file:
        sizes = {line.split()[0]: int(line.split()[1]) for line in file}
    return sizes[b"MemAvailable:"] < sizes[b"MemTotal:"] / 10


def _use_memory(size: int) -> None:
    with open("/proc/self/oom_score_adj", "w", encoding="ascii") as file:
        file.write("1000")  # if the machine runs out all the same, this process goes first
    held = []
    for begin in range(0, size, _CHUNK):
        if _is_memory_short():
            os.write(1, b"-")
            return
        held.append(mmap.mmap(-1, min(_CHUNK, size - begin), flags=mmap.MAP_PRIVATE | mmap.MAP_POPULATE))
        time.sleep(0.004)  # about 1 GB a second, so that the memory watch sees it near the container's limit
    os.write(1, b"+")
    while True:
        time.sleep(3600)


if __name__ == "__main__":
    os.setsid()  # not every build of Python can ask posix_spawn for that
    ctypes.CDLL(None).prctl(1, 9, 0, 0, 0)  # SIGKILL when the parent ends
    if os.getppid() == int(sys.argv[1]):
        if sys.argv[2] == "CPU":
            _use_cpu(float(sys.argv[3]))
        else:
            _use_memory(int(sys.argv[3]))
