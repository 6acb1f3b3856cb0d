"""What a simulated cluster has in its folder besides the files of any cluster. None of it outlasts `down`."""

import math
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from cluster.base.errors import UsageError

SETTINGS = "simulation.json"
"""The file with the fields of `Settings`. It marks the folder as that of a simulated cluster."""
INPUTS, OTHER_INPUTS = "inputs", "inputs.other"
"""The log of inputs, and the one that going back has left behind."""
OTHER_OUTCOME = "outcome.other.json"
CHECKPOINTS = "checkpoints"
PROGRESS = "progress"
NEEDS_PROCESSES = "this needs a cluster of processes, which `up` starts without --world sim"


@dataclass(frozen=True, slots=True)
class Endpoint:
    """Where kubectl reaches the apiserver `server`, or without a name whichever is ready."""

    address: str
    port: int
    server: str = ""


@dataclass(frozen=True, slots=True)
class Settings:
    """How a simulated cluster was started.

    `keepalive` is that of the cluster's streams, and `run_command` is `capstan time run` as its user types that.
    `group` is the ID of the group that all its processes are in. One that `plays` gets its hosts from a scenario."""

    seed: int
    keepalive: float
    run_command: str
    log_level: str = "info"
    endpoints: tuple[Endpoint, ...] = ()
    group: int = 0
    plays: bool = False


def seconds_text(time: float) -> str:
    """Formats a time. It rounds down, so that going back to the time that is shown undoes what happened then."""
    return f"{math.floor(time * 1000 + 1e-6) / 1000:.3f} s"


def is_simulated(where: Path) -> bool:
    return (where / SETTINGS).exists()


def refuse_simulated(where: Path, lack: str) -> None:
    """Raises UsageError for a simulated cluster. `lack` completes the sentence "a simulated cluster ..."."""
    if is_simulated(where):
        raise UsageError(f"a simulated cluster {lack}", place=where.name, remedy=NEEDS_PROCESSES, status=1)


class SimulatedTime(NamedTuple):
    """Journals have the `seconds` since the cluster's start. Logs and objects have the `wall` time."""

    seconds: float
    wall: float


def simulated_time(where: Path) -> SimulatedTime | None:
    """Returns a simulated cluster's time, once all that it has recorded is in its files.

    Returns None for any other cluster, and for one that has ended."""
    from cluster.proc.layout import Layout
    from cluster.supervisor.control_protocol import call_blocking

    if not is_simulated(where) or not (layout := Layout.of(where)).is_up():
        return None
    answer = call_blocking(layout.control, "time", flush=True)
    return SimulatedTime(answer["now"], answer["epoch"] + answer["now"])
