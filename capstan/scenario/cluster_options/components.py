"""Gives a scenario the cluster that `--store`, `--replace`, `--lab`, `--profile` and `--pod-network` ask for."""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from capstan.scenario import reader, writer
from capstan.scenario.cluster_options.timers import check_timers
from capstan.scenario.cluster_options.upstream import check_options, check_replace
from capstan.scenario.model import Scenario
from cluster.base.errors import UsageError
from cluster.config.address_plan import POD_NETWORKS
from cluster.config.spec import (
    ENGINES,
    LAB_MEMBERS,
    ONE_HISTORY,
    PROFILES,
    REPAIRED_RAFTOS,
    engine_for,
    labs_in,
)


def with_components(scenario: Scenario, store: str, replaced: Mapping[str, str]) -> Scenario:
    """Returns the scenario with another engine, unless `store` is "", and with these components replaced.

    Its text is written anew, so that a run's record and a campaign have the scenario as it ran. Raises UsageError if
    its cluster cannot have these components."""
    if store and store not in ENGINES:
        raise UsageError(f"unknown store engine {store!r}", place="--store", remedy=f"one of {', '.join(ENGINES)}")
    shape = replace(scenario.shape, replace={**scenario.shape.replace, **replaced})
    store = engine_for(store, is_store_alone=shape.only == "store" and shape.engine != REPAIRED_RAFTOS)
    if store and store != shape.engine:
        if shape.options.keys() - {"show"} and not {store, shape.engine} <= set(ONE_HISTORY):
            text = f"the scenario's options are those of engine {shape.engine}"
            raise UsageError(text, place="--store", remedy="copy the scenario, and leave out cluster.options")
        shape = replace(shape, engine=store, stated=None if shape.stated is None else shape.stated | {"engine"})
    if "store" in labs_in(replaced):
        shape = replace(shape, masters=LAB_MEMBERS, stated=None if shape.stated is None else shape.stated | {"masters"})
    check_replace(shape, "--lab" if labs_in(replaced) else "--replace")
    check_options(shape, "--store")
    check_timers(shape, "cluster.timers")
    if shape == scenario.shape:
        return scenario
    text = writer.dump(replace(scenario, shape=shape))
    changed = f"engine {shape.engine}" if shape.engine != scenario.shape.engine else "--replace"
    if shape.masters != scenario.shape.masters:
        changed = f"{shape.masters} masters"
    reader.read(text, f"{scenario.name} with {changed}", Path.cwd())  # its timeline may need the other cluster
    return replace(scenario, shape=shape, text=text)


def with_profile(scenario: Scenario, name: str) -> Scenario:
    """Returns the scenario with this profile, and a text that says so. With "" it stays as it is. Raises UsageError."""
    if not name:
        return scenario
    if name not in PROFILES:
        raise UsageError(f"unknown profile {name!r}", place="--profile", remedy=" or ".join(PROFILES))
    if scenario.shape.only == "hosts":
        raise UsageError("Capstan does not set the timers of added hosts", place="--profile", remedy="leave it out")
    changed = replace(scenario, shape=replace(scenario.shape, profile=name, states_profile=True))
    check_options(changed.shape, "--profile")
    check_timers(changed.shape, "--profile")
    return replace(changed, text=writer.dump(changed))


def check_pod_network(name: str) -> None:
    """Raises UsageError unless the name is that of a pod network, or ""."""
    if name not in ("", *POD_NETWORKS):
        raise UsageError(f"unknown pod network {name!r}", place="--pod-network", remedy=" or ".join(POD_NETWORKS))


def with_pod_network(scenario: Scenario, name: str) -> Scenario:
    """Returns the scenario on this pod network, with a text that says so. With "" it stays as it is."""
    check_pod_network(name)
    if name in ("", scenario.shape.pod_network):
        return scenario
    changed = replace(scenario, shape=replace(scenario.shape, pod_network=name))
    return replace(changed, text=writer.dump(changed))


def pod_network_options(name: str | None) -> list[str]:
    return ["--pod-network", name] if name else []


def component_options(store: str, replaced: Mapping[str, str]) -> list[str]:
    """Returns the options of `run` that do what `with_components` does with these arguments."""
    words = [word for name, by in replaced.items() for word in ("--replace", f"{name}={by}")]
    return ["--store", store, *words] if store else words
