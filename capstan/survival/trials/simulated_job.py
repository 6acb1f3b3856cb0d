"""One simulated trial, as a fork of its beginning or from the start. Both give the same observation.

An order has the scenario as a `document`, the `files` of its objects, and the `variables` for its headers.
"""

import os
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import lru_cache
from typing import Any

from capstan.campaign.job import SeedFunction
from capstan.campaign.result import Result
from capstan.execution.branching import preload, simulate_branch
from capstan.execution.runner import simulate
from capstan.scenario import parse_context, reader, yaml_source
from capstan.scenario.model import Scenario
from capstan.survival.trials.observation import observe
from capstan.survival.trials.serialization import result_of

Order = Mapping[str, Any]
preload()  # only workers import this module, and a pool forks them afterwards


def branch(order: Order, checkpoint: Callable[[], Order]) -> Result:
    def next_scenario() -> Scenario:
        nonlocal order
        order = checkpoint()
        return _scenario_of(order)

    run = simulate_branch(_scenario_of(order), next_scenario)
    return result_of(run, observe(run), explains=order["explains"])


def prepare(order: Order) -> SeedFunction:
    return lambda seed, records: (_replay(order, seed), ())


def _replay(order: Order, seed: int) -> Result:
    run = simulate(_scenario_of(order), seed)
    return result_of(run, observe(run), explains=order["explains"])


def _scenario_of(order: Order) -> Scenario:
    os.environ.update(order["variables"])
    document = order["document"]
    scenario = reader.of_data({**document, "cluster": {**document["cluster"], "objects": []}}, "the trial")
    shape = replace(scenario.shape, objects=_objects_in(*order["files"].items()))
    awaits_recovery, shared = order.get("awaits_recovery", True), order.get("shared_entries", 0)
    return replace(scenario, shape=shape, awaits_recovery=awaits_recovery, shared_entries=shared)


@lru_cache(1)
def _objects_in(file: tuple[str, str]) -> tuple[Mapping[str, Any], ...]:
    name, text = file
    return parse_context.expand_lists(yaml_source.compose_manifest(text, name))
