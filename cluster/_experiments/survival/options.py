"""What the user has asked for, and has stated about their cluster and their programs."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from cluster._base.address_plan import LOOPBACK
from cluster._base.errors import UsageError
from cluster._experiments.survival.application import Application, Ref, Workload

STARTUP = 3.0
"""Seconds that a simulated program is assumed to need until it listens and passes its probes."""
ALL_PROGRAMS = ""


@dataclass(frozen=True, slots=True)
class Options:
    """Holds what the user has asked of a study.

    `within` is the longest time without an answer after which a Service is not yet down, and `timeout` how long
    a client waits for one. `faults` are the names of those to try, or empty for all. `on` names a running cluster,
    and `stamp` is a text that no earlier rollout in it has used.

    `zones` and `nodes` are 0 unless the user has stated them. `start_times` has seconds by the names of workloads,
    and under `ALL_PROGRAMS` for all others. Built-in programs run in the place of the images `imitated`."""

    world: str = "sim"
    within: float = 10.0
    timeout: float = 3.0
    strict: bool = False
    faults: tuple[str, ...] = ()
    urls: tuple[str, ...] = ()
    skipped: tuple[str, ...] = ()
    seed: int = 0
    on: str = ""
    stamp: str = "1"
    pod_network: str = LOOPBACK
    zones: int = 0
    nodes: int = 0
    start_times: Mapping[str, float] = field(default_factory=dict)
    imitated: tuple[str, ...] = ()

    def stated_start(self, workload: Ref) -> float | None:
        for name in (*names_of(workload), ALL_PROGRAMS):
            if name in self.start_times:
                return self.start_times[name]
        return None

    def start_of(self, workload: Workload) -> float:
        """Returns the seconds that its simulated programs need to start."""
        if (stated := self.stated_start(workload.ref)) is not None:
            return stated
        # Its probes would kill a program that is slower than they allow, which the user's program cannot be.
        return min([STARTUP, *map(_last_chance, _killing_probes(workload))])

    def check_names(self, application: Application) -> None:
        """Raises UsageError for a start time of a workload that does not exist."""
        known = {name for ref in application.workloads for name in names_of(ref)}
        for name in sorted(self.start_times.keys() - known - {ALL_PROGRAMS}):
            remedy = f"one of {', '.join(map(application.name_of, application.workloads))}"
            raise UsageError(f"there is no workload {name}", place="--start-time", remedy=remedy)


def names_of(ref: Ref) -> tuple[str, ...]:
    """Returns the ways in which an option can name an object, the most exact first."""
    return f"{ref.namespace}/{ref.name}", f"{ref.name}.{ref.namespace}", ref.name


def _killing_probes(workload: Workload) -> list[dict[str, int]]:
    probes = (container.get("startupProbe") or container.get("livenessProbe") for container in workload.containers)
    return [probe for probe in probes if probe]


def _last_chance(probe: Mapping[str, int]) -> float:
    """Returns an age at which a container still passes the probe in time."""
    last_probe = probe.get("initialDelaySeconds", 0) + (probe["failureThreshold"] - 1) * probe["periodSeconds"]
    return max(0.0, last_probe - 0.5)
