"""Measures the CPU and the memory of a command with all its descendants, also those that become daemons."""

import json
import os
import resource
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from bench import processes
from cluster.base.errors import UsageError
from cluster.supervisor.os_process import adopt_orphans

_SAMPLE_EVERY = 0.25
_DAEMONS_END_WITHIN = 120.0


class Usage(NamedTuple):
    """`megabytes` is the largest sample of all processes together, in which a shared page counts once."""

    cpu_seconds: float
    megabytes: float
    stderr: str


def measure(command: Sequence[str], folder: Path, variables: Mapping[str, str]) -> Usage:
    """Runs the command in `folder` with further variables. Raises UsageError if it leaves a process running."""
    meter = [sys.executable, "-m", __name__, json.dumps([command, str(folder), variables])]
    done = subprocess.run(meter, cwd=Path(__file__).parents[2], capture_output=True, text=True, check=False)
    if done.returncode:
        raise UsageError(done.stderr.strip().rpartition("\n")[2], place="bench")
    seconds, megabytes = json.loads(done.stdout)
    return Usage(seconds, megabytes, done.stderr)


def _meter(command: Sequence[str], folder: str, variables: Mapping[str, str]) -> None:
    """The kernel adds a process's CPU to that of the parent that waits for it, so this process adopts the daemons."""
    adopt_orphans()
    peak = 0.0
    with subprocess.Popen(command, cwd=folder, env={**os.environ, **variables}, stdout=subprocess.DEVNULL) as child:
        while child.poll() is None:
            peak = max(peak, _megabytes())
            time.sleep(_SAMPLE_EVERY)
    deadline = time.monotonic() + _DAEMONS_END_WITHIN
    with suppress(ChildProcessError):
        while time.monotonic() < deadline:
            if not os.waitpid(-1, os.WNOHANG)[0]:
                time.sleep(_SAMPLE_EVERY)
        sys.exit(f"the command has left the processes {_descendants()} running")
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    print(json.dumps([used.ru_utime + used.ru_stime, peak]))


def _descendants() -> list[int]:
    children: dict[int, list[int]] = {}
    for pid in filter(str.isdecimal, os.listdir("/proc")):
        with suppress(OSError):  # it has just ended
            parent = Path("/proc", pid, "stat").read_bytes().rpartition(b")")[2].split()[1]
            children.setdefault(int(parent), []).append(int(pid))
    found = children.pop(os.getpid(), [])
    for descendant in found:
        found += children.pop(descendant, [])
    return found


def _megabytes() -> float:
    total = 0.0
    for pid in _descendants():
        with suppress(OSError):
            total += processes.memory(pid).get("pss", 0.0)
    return total


if __name__ == "__main__":
    _meter(*json.loads(sys.argv[1]))
