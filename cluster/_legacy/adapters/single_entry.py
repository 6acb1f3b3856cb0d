"""Carries out entries of a timeline one by one, outside of a run. What they do stays until the caller undoes it."""

import json
from collections.abc import Mapping
from typing import Any

from cluster._base.config import ClusterSpec
from cluster._experiments.execution.context import SIM, RunContext
from cluster._experiments.execution.nemesis.action import ActionContext, ActionResult
from cluster._experiments.execution.nemesis.registry import ACTION_FUNCTIONS
from cluster._experiments.execution.observer import Observer
from cluster._experiments.execution.run_log import RunLog
from cluster._experiments.execution.targets import TargetResolver
from cluster._experiments.scenario import reader
from cluster._experiments.scenario.model import ClusterShape, Scenario
from cluster._experiments.scenario.target import parse
from cluster._world.interface import World

RULE_LIFETIME = 365 * 86400.0


def plain_context(world: World, spec: ClusterSpec, seed: int) -> RunContext:
    """For a simulated cluster that has no scenario."""
    return RunContext(world, Scenario("", "", ""), spec, SIM, seed, RunLog(world.time))


async def find(context: RunContext, target: str) -> str:
    """The first host or machine that the target means now."""
    return (await TargetResolver(Observer(context)).resolve((parse(target),), context.rng(target)))[0]


async def perform(context: RunContext, entry: Mapping[str, Any]) -> ActionResult:
    """`entry`: as in a scenario file, such as {"kill": "leader:store"}."""
    spec, text, observer = context.spec, json.dumps(entry), Observer(context)
    (step,) = reader.entry(text, ClusterShape(masters=spec.masters, workers=spec.workers, zones=spec.zones)).timeline
    context.deadline = context.world.time() + RULE_LIFETIME
    act = ActionContext(context, TargetResolver(observer), observer, step, context.rng(text))
    return await ACTION_FUNCTIONS[step.action](act)
