"""The pytest plugin that records what each test costs, and the program that sums the records up in tests/durations.txt.

Each run writes build/durations/TIER-LANE.txt, a line for each test as it ends: CPU seconds, wall seconds and the name.
A fixture that tests share is charged to the test that sets it up. What an import costs is under the file's own name.
"""

import ctypes
import functools
import itertools
import os
import platform
import struct
import sys
import time  # noqa: TID251  # it measures tests and decides none
from collections import Counter
from contextlib import contextmanager

import pytest

from tests import lanes

RECORDS = lanes.ROOT / "build/durations"
RECORD = pytest.StashKey[int]()
HEAD = "# CPU seconds, wall seconds, lane and file. `make durations` writes this, to order the tests of a lane.\n"
PERF_EVENT_OPEN = {("linux", "x86_64"): 298, ("linux", "aarch64"): 241}
SOFTWARE, TASK_CLOCK, INHERIT, EXCLUDE_KERNEL = 1, 1, 1 << 1, 1 << 5


@functools.cache
def task_clock():
    """Opens the kernel's count of the CPU time of this process and all that it starts, or returns None if it cannot.

    A cluster is a daemon, for which no test waits, so `os.times` never learns what it has used."""
    if not (call := PERF_EVENT_OPEN.get((sys.platform, platform.machine()))):
        return None
    # Users other than root have to exclude the kernel. This clock counts the time spent there all the same.
    attributes = struct.pack("IIQ24xQ16x", SOFTWARE, 64, TASK_CLOCK, INHERIT | EXCLUDE_KERNEL)
    this_process, any_cpu, no_group, close_on_exec = map(ctypes.c_long, (0, -1, -1, 8))
    fd = ctypes.CDLL(None).syscall(ctypes.c_long(call), attributes, this_process, any_cpu, no_group, close_on_exec)
    return fd if fd >= 0 else None


def cpu_seconds():
    if (fd := task_clock()) is None:
        return sum(os.times()[:4])
    return struct.unpack("Q", os.read(fd, 8))[0] / 1e9


@contextmanager
def recorded(config, name):
    cpu, wall = cpu_seconds(), time.monotonic()
    yield
    os.write(config.stash[RECORD], f"{cpu_seconds() - cpu:.3f} {time.monotonic() - wall:.3f} {name}\n".encode())


def pytest_configure(config):
    lane, tiers = config.getoption("--lane"), config.getoption("--tier")
    if not (lane and tiers):
        raise pytest.UsageError("Durations are recorded by tier and lane; add --tier NAME and --lane NAME.")
    RECORDS.mkdir(parents=True, exist_ok=True)
    anew = 0 if hasattr(config, "workerinput") else os.O_TRUNC
    # It is opened only once, because some files of tests run under an account that could not open it.
    record = RECORDS / f"{'-'.join(tiers)}-{lane}.txt"
    config.stash[RECORD] = os.open(record, os.O_WRONLY | os.O_CREAT | os.O_APPEND | anew, 0o666)


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector):
    if not isinstance(collector, pytest.Module):
        return (yield)
    with recorded(collector.config, collector.nodeid):
        return (yield)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_protocol(item):
    with recorded(item.config, item.nodeid):
        return (yield)


def main():
    cpu, wall = Counter(), Counter()
    for tier, lane in itertools.product(("fast", "slow"), lanes.LANES):
        record = RECORDS / f"{tier}-{lane}.txt"
        if not record.exists():
            sys.exit(f"{record} is missing; run `make test-all` first.")
        for line in record.read_text().splitlines():
            cpu_used, wall_used, name = line.split(" ", 2)
            file, is_test, _ = name.partition("::")
            if is_test:
                cpu[file, lane] += float(cpu_used)
                wall[file, lane] += float(wall_used)
    rows = (f"{cpu[file, lane]:.1f} {wall[file, lane]:.1f} {lane} {file}\n" for file, lane in sorted(cpu))
    lanes.DURATIONS.write_text(HEAD + "".join(rows))
    if task_clock() is None:
        print("The CPU of clusters is left out, because this system refuses perf_event_open; try it as root on Linux.")


if __name__ == "__main__":
    main()
