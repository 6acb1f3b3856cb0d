"""Carries out entries of a timeline one by one, outside of a run. What they do stays until the caller undoes it."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from cluster.config import ClusterSpec
from cluster.experiments.context import SIM, RunContext
from cluster.experiments.nemesis.action import ActionContext, ActionResult
from cluster.experiments.nemesis.registry import ACTION_FUNCTIONS
from cluster.experiments.observer import Observer
from cluster.experiments.run_log import RunLog
from cluster.experiments.targets import TargetResolver
from cluster.scenario import reader
from cluster.scenario.model import ClusterShape, Scenario
from cluster.scenario.target import parse
from cluster.world.interface import World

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
