"""Gives a scenario the engine and the components that `--store`, `--replace` and `--lab` ask for."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from cluster._base.config import (
    ENGINES,
    LAB_MEMBERS,
    labs_in,
)
from cluster._base.errors import UsageError
from cluster._experiments.scenario import reader, writer
from cluster._experiments.scenario.model import Scenario
from cluster._experiments.scenario.upstream import check_options, check_replace


def with_components(scenario: Scenario, store: str, replaced: Mapping[str, str]) -> Scenario:
    """Returns the scenario with another engine, unless `store` is "", and with these components replaced.

    Its text is written anew, so that a run's record and a campaign have the scenario as it ran. Raises UsageError if
    its cluster cannot have these components."""
    if store and store not in ENGINES:
        raise UsageError(f"unknown store engine {store!r}", place="--store", remedy=f"one of {', '.join(ENGINES)}")
    shape = replace(scenario.shape, replace={**scenario.shape.replace, **replaced})
    if store and store != shape.engine:
        if shape.options and {store, shape.engine} != {"raft", "etcd"}:
            text = f"the scenario's options are those of engine {shape.engine}"
            raise UsageError(text, place="--store", remedy="copy the scenario, and leave out cluster.options")
        shape = replace(shape, engine=store, stated=None if shape.stated is None else shape.stated | {"engine"})
    if "store" in labs_in(replaced):
        shape = replace(shape, masters=LAB_MEMBERS, stated=None if shape.stated is None else shape.stated | {"masters"})
    check_replace(shape, "--lab" if labs_in(replaced) else "--replace")
    check_options(shape, "--store")
    if shape == scenario.shape:
        return scenario
    text = writer.dump(replace(scenario, shape=shape))
    changed = f"engine {shape.engine}" if shape.engine != scenario.shape.engine else "--replace"
    if shape.masters != scenario.shape.masters:
        changed = f"{shape.masters} masters"
    reader.read(text, f"{scenario.name} with {changed}", Path.cwd())  # its timeline may need the other cluster
    return replace(scenario, shape=shape, text=text)


def component_options(store: str, replaced: Mapping[str, str]) -> list[str]:
    """Returns the options of `run` that do what `with_components` does with these arguments."""
    words = [word for name, by in replaced.items() for word in ("--replace", f"{name}={by}")]
    return ["--store", store, *words] if store else words
