"""Short scenarios for tests, made in Python and run in the sim, completely or with an interruption."""

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from capstan.execution.runner import Runner
from capstan.history.run import InjectedFault, Run
from capstan.scenario.conditions.condition import parse as condition
from capstan.scenario.model import ClusterShape, Scenario, SteadyState, Step, Workload
from capstan.scenario.targets.target import parse as target
from cluster.sim import SimWorld
from cluster.world.interface import eventually

STORE = ClusterShape(only="store", profile="fast")
CLUSTER = ClusterShape(masters=3, workers=3, profile="fast")
NGINX: Mapping[str, Any] = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "nginx", "namespace": "default"},
    "spec": {
        "replicas": 3,
        "selector": {"matchLabels": {"app": "nginx"}},
        "template": {
            "metadata": {"labels": {"app": "nginx"}},
            "spec": {"containers": [{"name": "nginx", "image": "nginx"}]},
        },
    },
}


def step(action: str, args: Mapping[str, Any] | None = None, **fields: Any) -> Step:
    """An entry of the timeline. Targets and conditions may be given as text."""
    read: dict[str, Any] = {}
    for name, value in (args or {}).items():
        if name in ("targets", "of", "from", "to"):
            texts = (value,) if isinstance(value, str) else value
            read[name] = tuple(target(text) for text in texts)
        elif name == "between":
            read[name] = tuple(tuple(target(text) for text in group) for group in value)
        else:
            read[name] = condition(value) if name == "condition" else value
    fields |= {name: condition(fields[name]) for name in ("when", "until") if name in fields}
    return Step(f"scenario:{action}", action, read, **fields)


def make_scenario(*steps: Step, shape: ClusterShape = STORE, workload: str = "register", **fields: Any) -> Scenario:
    """A scenario with a few clients of one workload ("" for none), which goes on for a second after healing."""
    workloads = (Workload("scenario:workload", workload, rate=10.0),) if workload else ()
    given: dict[str, Any] = {
        "workloads": workloads,
        "steady": SteadyState((condition("store has a leader"),)),
        "seconds": 4.0,
        "settle": 1.0,
        **fields,
    }
    return Scenario("scenario", "scenario", "A scenario", shape=shape, timeline=steps, **given)


def with_nginx(shape: ClusterShape = CLUSTER) -> ClusterShape:
    return replace(shape, objects=(NGINX,))


Look = Callable[[SimWorld, Runner], None]


def simulated(scenario: Scenario, seed: int = 1, *, at: Mapping[float, Look] | None = None, cut: float = 0.0) -> Run:
    """Run a scenario in the sim. `at`: functions that inspect the world so many seconds after the timeline began.
    `cut`: interrupt the run then. Fails if a fault is left in force at the end."""
    with SimWorld(seed, tolerate_exits=True) as world:
        runner = Runner(world, scenario, seed)

        async def begun() -> float:
            await eventually(lambda: "timeline" in runner.log.phases, within=300.0, every=0.01)
            return world.time()

        async def looks() -> None:
            began = await begun()
            for when, look in sorted((at or {}).items()):
                await asyncio.sleep(began + when - world.time())
                look(world, runner)

        async def body() -> Run:
            task = asyncio.ensure_future(runner.run())
            looking = asyncio.ensure_future(looks())
            if cut:
                await asyncio.sleep(await begun() + cut - world.time())
                task.cancel()
            await asyncio.wait((task,))
            if not task.cancelled():
                task.result()
                await looking
            elif looking.done():
                looking.result()
            looking.cancel()
            assert_healed(world)
            return await runner.result(world.digest())

        return world.run(body())


def assert_healed(world: SimWorld) -> None:
    """No rule is in force, no host is paused or down, and all clocks are right. Only a member that detected that its
    disk lost acknowledged entries may be down."""
    assert world.network.rules.rules == []
    liars = {record[2] for record in world.notes("disk-failed") if "which it had acknowledged" in record[5]["error"]}
    for name, place in world.network.hosts.items():
        if place.boot is None and name in liars:
            continue
        assert place.boot is not None, f"{name} is down"
        assert place.boot.parked is None, f"{name} stands still"
        assert (place.machine.offset, place.machine.rate, place.machine.drift) == (0.0, 1.0, 1.0), f"clock of {name}"
        assert place.boot.rate == 1.0, f"{name} drifts"


def strikes(run: Run, action: str) -> list[InjectedFault]:
    return [strike for strike in run.strikes if strike.action == action]
