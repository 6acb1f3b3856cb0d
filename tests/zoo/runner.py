"""Run a scenario once, with or without a planted bug, and evaluate its checks."""

import asyncio
from collections.abc import Collection, Mapping
from dataclasses import dataclass

import pytest

from capstan.checkers.checker import Finding, Verdict
from capstan.checkers.registry import evaluate
from capstan.execution.runner import simulate
from capstan.history.run import Run
from cluster.sim import SimWorld
from tests.zoo.bug import Bug
from tests.zoo.scenarios import SCENARIOS, Scenario
from tests.zoo.simulated_cluster import SimulatedCluster

_LOOKS = (0.15, 0.3, 0.6, 1.0)
"""When a run is judged before its end, as shares of the time that its activities take."""


@dataclass(frozen=True, slots=True)
class Result:
    """The result of a run. `digest` is a hash of all its messages, or "" if it was ended early."""

    run: Run
    verdict: Verdict
    digest: str

    @property
    def violated(self) -> Mapping[str, Finding]:
        """The findings of violated checks, by name of the check."""
        findings = (result.finding for result in self.verdict.results)
        return {finding.check: finding for finding in findings if finding.outcome == "violated"}


def run_scenario(name: str, seed: int, bug: Bug | None = None, *, early: Collection[str] = ()) -> Result:
    """Exceptions of components are raised. The checks named in `early` also judge the run while it goes on, and their
    first violation ends it."""
    scenario = SCENARIOS[name]
    with pytest.MonkeyPatch.context() as patch:
        if bug is not None:
            bug.install(patch)
        if isinstance(scenario, Scenario):
            return _run_activities(scenario, seed, early)
        run = simulate(scenario, seed)
    if not run.meta.complete:
        raise RuntimeError(run.meta.problem)
    return Result(run, evaluate(run, scenario.checks), run.meta.digest)


def _run_activities(scenario: Scenario, seed: int, early: Collection[str]) -> Result:
    with SimWorld(seed, keep_records=False) as world:
        cluster = SimulatedCluster(world, scenario.name, seed, scenario.shape)
        if result := world.run(_boot_and_run(cluster, scenario, early)):
            return result
        run = cluster.run()
        return Result(run, evaluate(run, scenario.checks), world.digest())


async def _boot_and_run(cluster: SimulatedCluster, scenario: Scenario, early: Collection[str]) -> Result | None:
    """Returns the result of the look that has ended the run, if one has."""
    await cluster.boot()
    checks = [request for request in scenario.checks if request.check in early]
    task, found = asyncio.current_task(), None
    assert task is not None

    def look() -> None:
        nonlocal found
        run = cluster.run()
        if (result := Result(run, evaluate(run, checks), "")).violated:
            found = result
            task.cancel()

    for share in _LOOKS if checks else ():
        asyncio.get_running_loop().call_later(share * scenario.seconds, look)
    activities = {f"{at}-{activity.__name__}": activity for at, activity in enumerate(scenario.activities)}
    try:
        await cluster.run_activities(activities, scenario.seconds, scenario.settle)
    except asyncio.CancelledError:
        if found is None:
            raise
    return found
