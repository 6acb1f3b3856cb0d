"""Kubernetes' own programs in the cluster of a scenario: which it has, and what they cannot be asked for."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from cluster.config import _ETCD_OPTIONS, _UPSTREAM, _UPSTREAM_COMPONENTS, ENGINES, PROFILES, Timing
from cluster.errors import UsageError
from cluster.scenario.model import ClusterShape, Scenario

LONGEST_ELECTION = 50.0
"""Seconds. etcd refuses a longer election timeout."""


def programs_of(shape: ClusterShape) -> list[str]:
    return [*(["etcd"] if shape.engine == "etcd" else []), *(f"kube-{name}" for name in shape.replace)]


def check_replace(shape: ClusterShape, place: str = "") -> None:
    """Raises UsageError unless each component that is replaced has a program of Kubernetes' own."""
    for name, by in shape.replace.items():
        if name not in _UPSTREAM_COMPONENTS or by != _UPSTREAM:
            remedy = f"{' or '.join(_UPSTREAM_COMPONENTS)} by {_UPSTREAM}; for your own, `up --replace` and `run --on`"
            raise UsageError(f"a run cannot replace {name!r} by {by!r}", place=place, remedy=remedy)
        if shape.only == "store":
            raise UsageError(f"a cluster of the store alone has no {name}", place=place, remedy="leave it out")


def check_options(shape: ClusterShape, place: str = "") -> None:
    """Raises UsageError if the store is etcd, and that would not start with the shape's options."""
    if shape.engine == "etcd":
        check_etcd_options(shape.options, PROFILES[shape.profile], place)


def check_etcd_options(options: Mapping[str, Any], timing: Timing, place: str) -> None:
    """Raises UsageError for an option of the store's members that etcd lacks, or a value that it refuses."""
    for name, value in options.items():
        if name not in _ETCD_OPTIONS:
            raise UsageError(f"etcd has no option {name!r}", place=place, remedy=f"one of {', '.join(_ETCD_OPTIONS)}")
        if value <= 0:
            raise UsageError(f"{name} is {value:g}", place=place, remedy="more than 0")
    heartbeat = options.get("heartbeat", timing.raft_heartbeat)
    if not 5 * heartbeat <= options.get("election", 10 * heartbeat) <= LONGEST_ELECTION:
        remedy = f"an election of at least five heartbeats, and at most {LONGEST_ELECTION:g}s"
        raise UsageError("etcd refuses this heartbeat and election timeout", place=place, remedy=remedy)


def with_components(scenario: Scenario, store: str, replaced: Mapping[str, str]) -> Scenario:
    """Returns the scenario with another engine, unless `store` is "", and with these components replaced.

    Its text is written anew, so that a run's record and a campaign have the scenario as it ran. Raises UsageError if
    its cluster cannot have these components."""
    from cluster.scenario import reader, writer  # the reader imports this module

    if store and store not in ENGINES:
        raise UsageError(f"unknown store engine {store!r}", place="--store", remedy=f"one of {', '.join(ENGINES)}")
    shape = replace(scenario.shape, replace={**scenario.shape.replace, **replaced})
    if store and store != shape.engine:
        if shape.options and {store, shape.engine} != {"raft", "etcd"}:
            text = f"the scenario's options are those of engine {shape.engine}"
            raise UsageError(text, place="--store", remedy="copy the scenario, and leave out cluster.options")
        shape = replace(shape, engine=store, stated=None if shape.stated is None else shape.stated | {"engine"})
    check_replace(shape, "--replace")
    check_options(shape, "--store")
    if shape == scenario.shape:
        return scenario
    text = writer.dump(replace(scenario, shape=shape))
    reader.read(text, f"{scenario.name} with engine {shape.engine}", Path.cwd())  # its timeline may need the other one
    return replace(scenario, shape=shape, text=text)


def component_options(store: str, replaced: Mapping[str, str]) -> list[str]:
    """Returns the options of `run` that do what `with_components` does with these arguments."""
    words = [word for name, by in replaced.items() for word in ("--replace", f"{name}={by}")]
    return ["--store", store, *words] if store else words
