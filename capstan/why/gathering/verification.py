"""Chooses how `why --verify` replays a cluster or a run. The command, the page and Python all come through here."""

from pathlib import Path
from typing import TYPE_CHECKING

from capstan.history.run import Run
from capstan.scenario.model import Scenario
from capstan.simulation.files import is_simulated
from capstan.why.replay.oracle import Recording
from cluster.base.errors import UsageError
from cluster.federation.world.member_world import MemberWorld
from cluster.proc.layout import Layout

if TYPE_CHECKING:
    from capstan.execution.context import RunContext


def recording_in_folder(where: Path) -> Recording:
    """Raises UsageError unless a simulated cluster is up there."""
    from capstan.why.replay.of_cluster import ClusterRecording  # each way has slow imports

    if not is_simulated(where):
        raise _needs_simulation(where.name)
    return ClusterRecording(Layout.of(where))


def recording_in_context(context: RunContext) -> Recording:
    from capstan.connection.context import LiveContext, SimulatedContext
    from capstan.why.replay.of_world import WorldRecording
    from cluster.sim import SimWorld

    if isinstance(context.world, MemberWorld) or context.spec.federation is not None:
        raise _no_federation("verify")
    if isinstance(context, LiveContext):
        return recording_in_folder(context.running.folder)
    assert isinstance(context, SimulatedContext)
    assert isinstance(context.world, SimWorld)
    return WorldRecording(context.world, context.first_spec, context.timer_phases)


def recording_of_run(run: Run, folder: Path | None, scenario: Scenario | None = None) -> Recording:
    """A run needs its folder, or else the `scenario` that it has played. Raises UsageError if it cannot be repeated."""
    from capstan.runs.repetition import scenario_to_repeat
    from capstan.why.replay.of_run import RunRecording

    place = str(folder or "verify")
    if run.meta.world != "sim":
        raise _needs_simulation(place)
    if run.members:
        raise _no_federation(place)
    if scenario is None and folder is not None:
        scenario = scenario_to_repeat(folder, run)
    if scenario is None:
        raise UsageError("this run has not had a cluster of its own", place=place, remedy="ask that cluster", status=1)
    return RunRecording(run, scenario, place)


def _needs_simulation(place: str) -> UsageError:
    text = "verifying needs a simulated cluster or run, since real processes cannot repeat their past"
    remedy = "make the same faults after `up --world sim`, or `run` the scenario in the simulator"
    return UsageError(text, place=place, remedy=remedy, status=1)


def _no_federation(place: str) -> UsageError:
    return UsageError("a federation cannot be replayed", place=place, remedy="ask without verifying", status=1)
