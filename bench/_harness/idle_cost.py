"""Measures what all processes of a cluster cost while nothing uses it."""

import time
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from bench.processes import cpu
from cluster.supervisor.os_process import descendants, parent_of


class IdleCost(NamedTuple):
    percent_of_core: float
    megabytes_a_minute: float


def measure(host: int, seconds: float) -> IdleCost:
    """`host` is the pid of any component. The pods of the add-ons first get half of that time to start."""
    time.sleep(seconds / 2)
    fork_server = parent_of(host)
    pids = [fork_server, *descendants(fork_server)]
    began, used, written = time.monotonic(), sum(map(cpu, pids)), sum(map(_written, pids))
    time.sleep(seconds)
    used, written = sum(map(cpu, pids)) - used, sum(map(_written, pids)) - written
    elapsed = time.monotonic() - began
    return IdleCost(100 * used / elapsed, 60 * written / 1e6 / elapsed)


def _written(pid: int) -> int:
    """Returns the bytes that the process has sent towards a disk, or 0 if it has ended or Linux does not tell."""
    with suppress(OSError):
        counts = dict(line.split(": ") for line in Path(f"/proc/{pid}/io").read_text().splitlines())
        return int(counts["write_bytes"])
    return 0
