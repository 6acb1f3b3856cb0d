"""A script that uses a share of one core until it is killed: `stress.py PARENT SHARE`. It writes "+" when it begins."""

import ctypes
import os
import sys
import time

_PERIOD = 0.1
"""Seconds in which it works once and rests once."""


def _use_cpu(share: float) -> None:
    os.write(1, b"+")
    while True:
        end, enough = time.monotonic() + _PERIOD, time.process_time() + share * _PERIOD
        while time.process_time() < enough and time.monotonic() < end:
            sum(range(2000))
        time.sleep(max(0.0, end - time.monotonic()))


if __name__ == "__main__":
    os.setsid()  # not every build of Python can ask posix_spawn for that
    ctypes.CDLL(None).prctl(1, 9, 0, 0, 0)  # SIGKILL when the parent ends
    if os.getppid() == int(sys.argv[1]):
        _use_cpu(float(sys.argv[2]))
