"""Carries the steps of scripts out in each of the four places."""

import asyncio
import json
import math
import tempfile
from pathlib import Path

from capstan import AsyncCluster
from capstan.checkers.registry import CHECKS
from capstan.execution.context import RunEnvironment
from capstan.execution.recording.run_log import ignore_progress
from capstan.execution.runner import Runner
from capstan.runs.runs import on_own_processes
from capstan.scenario import files
from capstan.scenario.actions import ACTIONS
from cluster.base.errors import StatusError, UsageError
from cluster.sim import SimWorld
from tests.conformance.worlds.script import Begin, End

NO_EXITS = {
    "leader-elect-lease-duration": "1h",
    "leader-elect-renew-deadline": "50m",
    "store-dial-timeout": "1h",
    "apiserver-start-timeout": "1h",
}
"""On processes, a fault lasts as long as the machine needs. With Kubernetes' timers, a master's program would exit
during a long one, and its restart would count as the effect of this case or of the next."""


def _shape(masters):
    return {"masters": masters, "workers": 2, "profile": "kubernetes", "timers": NO_EXITS}


def _needs_cloud(steps):
    return any("cloud" in step.entry for step in steps if isinstance(step, Begin))


# ── a run ────────────────────────────────────────────────────────────────────────────────────────────────────


def _entry_of(number, step):
    """A step that is a function becomes a `say`, for which the run calls it."""
    if isinstance(step, End):
        return {"heal": step.name}
    if not isinstance(step, Begin):
        return {"say": str(number)}
    spec = ACTIONS[next(iter(step.entry))]
    if spec.reversible:
        return step.entry | {"name": step.name}
    return step.entry | ({"blocking": True} if spec.is_slow else {})


def _scenario(steps, masters):
    cluster = _shape(masters) | ({"addons": ["cloud"]} if _needs_cloud(steps) else {})
    timeline = [_entry_of(number, step) for number, step in enumerate(steps)]
    data = {"capstan": 1, "cluster": cluster, "timeline": timeline, "settle": "0s", "checks": ["faults-hit"]}
    return files.parse(json.dumps(data), "worlds", Path.cwd(), CHECKS, ())


async def _drive(runner, steps):
    carry_out, log = runner._timeline._run_once, runner.log
    runner.context.deadline = math.inf  # the scenario does not say how long the functions take

    async def run_once(entry, path):
        step, logged = steps[int(path.rpartition("/")[2])], len(log.faults)
        await (step(runner.context) if callable(step) else carry_out(entry, path))
        if isinstance(step, Begin):
            step.outcome.note(log.faults[logged:])

    runner._timeline._run_once = run_once
    await runner.run()
    assert not log.problem, log.problem


def simulated_run(steps, masters):
    with SimWorld(0, tolerate_exits=True) as world:
        world.run(_drive(Runner(world, _scenario(steps, masters), 0), steps))


def run_on_processes(steps, masters):
    with tempfile.TemporaryDirectory(prefix="capstan-") as folder:
        scenario, environment = _scenario(steps, masters), RunEnvironment("proc")
        run = on_own_processes(Path(folder), scenario, 0, environment, ignore_progress, lambda r: _drive(r, steps))
        asyncio.run(run)


# ── a cluster that is up ─────────────────────────────────────────────────────────────────────────────────────


async def _begin(cluster, step):
    action, fields = next(iter(step.entry.items()))
    try:
        if not ACTIONS[action].reversible:
            step.outcome.note(await cluster.strike(step.entry))
            return None
        fault = await cluster.fault(action, **fields)
    except (UsageError, StatusError, AssertionError) as error:
        step.outcome.refuse(str(error))
        return None
    step.outcome.words += fault.out_of_reach.values()
    return fault


async def _use(cluster, steps):
    faults = {}
    for step in steps:
        if isinstance(step, Begin):
            faults[step.name] = await _begin(cluster, step)
        elif not isinstance(step, End):
            await step(cluster._running.context)
        elif fault := faults[step.name]:
            await fault.heal()


def simulated_cluster(steps, masters):
    AsyncCluster.simulate(lambda cluster: _use(cluster, steps), **_shape(masters), cloud=_needs_cloud(steps))


def cluster_of_up(steps, masters):
    async def use():
        async with await AsyncCluster.up(**_shape(masters), cloud=_needs_cloud(steps), dns=False) as cluster:
            await _use(cluster, steps)

    asyncio.run(use())


PLACES = {
    "a simulated run": ("sim", simulated_run),
    "Cluster.simulated": ("sim", simulated_cluster),
    "a run on processes": ("proc", run_on_processes),
    "a cluster of up": ("proc", cluster_of_up),
}
"""The world of each place, and the function that plays there. The first is the one that the others are held against."""
