"""The CPU of `why --verify` after ten minutes of a default simulated cluster, for roots of different ages.

The peer is the CPU that the cluster itself has taken for the time since that root. Both are read from the whole
machine, since a replay runs in a copy of the cluster's process. So nothing else may be running.
"""

from typing import NamedTuple

from bench.boot import launch
from bench.processes import busy
from bench.rows import Options, Row, against

SECONDS = 600


class _Case(NamedTuple):
    """The times since the root and since a later write, as shares of the whole. Such a write needs a second replay."""

    root: float
    write: float = 0.0


_CASES = (_Case(0.1), _Case(0.5), _Case(0.9), _Case(0.5, 0.2), _Case(0.5, 0.48))


def run(options: Options) -> list[Row]:
    rows = []
    for case in _CASES:
        age, later = round(case.root * SECONDS), round(case.write * SECONDS)
        what = f"CPU of verifying a root of {age} s ago" + (f", with a write of {later} s ago" if later else "")
        verifying, living = zip(*(_measure(age, later) for _ in range(options.rounds)), strict=True)
        rows.append(against("why", what, verifying, living, "s"))
    return rows


def _measure(age: int, later: int) -> tuple[float, float]:
    """Returns the CPU of verifying, and that of the time since the root."""
    launch("up", "--world", "sim")
    try:
        _command("time", "stop")
        _command("create", "deployment", "web", "--image", "nginx", "--replicas", "3")
        _command("time", "step", f"{SECONDS - age}s")
        _command("poweroff", "worker-1")
        living = _command("time", "step", f"{age - later}s")
        if later:
            _command("scale", "deployment/web", "--replicas", "4")
            living += _command("time", "step", f"{later}s")
        return _command("why", "node/worker-1", "--verify"), living
    finally:
        _command("down")


def _command(*words: str) -> float:
    """Returns the seconds of CPU that the machine has spent meanwhile."""
    before = busy()
    launch(*words)
    return busy() - before
