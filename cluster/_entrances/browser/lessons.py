"""The lessons of the first screen. Each is a shipped scenario, whose timeline stops at every entry `say`."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache

from cluster._base.errors import UsageError
from cluster._experiments.scenario import files
from cluster._experiments.scenario.model import Scenario
from cluster._experiments.scenario.parse_context import SHIPPED
from cluster._library.connection.context import LiveContext
from cluster._library.connection.session import Session

LESSONS = {"lesson-partition": "A partition", "lesson-lost-node": "A lost node", "lesson-daemonset": "A DaemonSet"}


@cache
def scenario_of(name: str) -> Scenario:
    from cluster._experiments.checkers.registry import CHECKS

    if name not in LESSONS:
        raise UsageError(f"there is no lesson {name!r:.60}", remedy=f"one of {', '.join(LESSONS)}")
    return files.load(SHIPPED / f"{name}.yaml", CHECKS)


def options_of(name: str) -> tuple[str, ...]:
    """Returns the options of `up` for its cluster."""
    scenario = scenario_of(name)
    return "--profile", scenario.shape.profile, "--workers", str(scenario.shape.workers), "--seed", str(scenario.seed)


def stops_of(name: str) -> int:
    return sum(step.action == "say" for step in scenario_of(name).timeline)


async def play(name: str, session: Session, say: Callable[[str], None]) -> None:
    from cluster._library.injection.strike import strike

    scenario, context = scenario_of(name), LiveContext(session)
    context.typed = name
    await strike(context, scenario, scenario.seed, on_say=say)
