"""No component can tell which profile it runs under, except by the values of its timers."""

import ast
from dataclasses import asdict, replace

import pytest

from capstan.execution.runner import simulate
from capstan.scenario import files
from cluster import topology
from cluster.base.installation import ROOT
from cluster.config import timers
from cluster.config.spec import ENGINES, PROFILES, ClusterSpec, FederationMembers, Member

SHAPES = {
    **{engine: {"engine": engine} for engine in ENGINES},
    "one master": {"masters": 1},
    "master nodes": {"master_nodes": True},
    "cloud": {"cloud": True},
    "packed": {"pack": 2, "runtime": "simulated"},
    "upstream": {"replace": {"scheduler": "upstream", "controller-manager": "upstream"}},
    "hub": {"workers": 0, "federation": FederationMembers({"east": Member()})},
}
FOLDERS = topology.ClusterPaths("/containers", "/socket", "/cluster/pki")
KNOW_THE_PROFILES = ("cluster/config/spec.py", "cluster/config/timers.py", "cluster/config/timer_support.py")


def placed(profile, timing, folders=None, **shape):
    spec = ClusterSpec(profile=profile, timing=timing, **shape)
    return {each.name: asdict(each) for each in topology.placements(spec, folders)}


def without_numbers(value):
    if isinstance(value, dict):
        return {name: without_numbers(each) for name, each in value.items()}
    return "a number" if type(value) in (int, float) else value


@pytest.mark.parametrize("folders", [None, FOLDERS], ids=["sim", "proc"])
@pytest.mark.parametrize("shape", SHAPES)
def test_the_configurations_of_all_hosts_differ_only_in_numbers(shape, folders):
    first, *others = (
        placed(name, timers.of_cluster(PROFILES[name], {}, 3), folders, **SHAPES[shape]) for name in PROFILES
    )
    for other in others:
        assert other != first
        assert without_numbers(other) == without_numbers(first)


@pytest.mark.parametrize("timing", PROFILES)
def test_a_large_cluster_follows_its_timers_and_not_the_name_of_its_profile(timing):
    first, *others = (placed(name, PROFILES[timing], masters=3, workers=201, subnet=9) for name in PROFILES)
    assert all(other == first for other in others)


def test_no_component_knows_the_profiles():
    for package in ("cluster", "nodes", "store"):
        for file in (ROOT / package).rglob("*.py"):
            name, text = str(file.relative_to(ROOT)), file.read_text()
            if name in KNOW_THE_PROFILES or not ("PROFILES" in text or '"fast"' in text):
                continue
            for node in ast.walk(ast.parse(text)):
                assert not (isinstance(node, ast.alias) and node.name == "PROFILES"), name
                assert not (isinstance(node, ast.Attribute) and node.attr == "PROFILES"), name
                assert not (isinstance(node, ast.Compare) and "'fast'" in ast.unparse(node)), name


@pytest.mark.parametrize("values", PROFILES)
def test_all_timers_together_leave_nothing_of_a_profile(values):
    given = {name: timers.value_of(PROFILES[values], name) for name in timers.TIMERS}
    assert len({timers.of_cluster(timing, given, 3) for timing in PROFILES.values()}) == 1


def test_with_the_same_timers_the_profiles_give_the_same_run():
    text = """
        capstan: 1
        cluster: {masters: 3, workers: 1}
        timeline:
        - {pause: "leader:controller-manager", for: 25s}
        - {disk: {targets: "leader:store", way: slow, by: 3s}, for: 10s}
        - {kill: kubelet-0, for: 2s}
        - wait: 40s
        checks: [faults-hit]
        """
    scenario = files.parse(text, "faults.yaml")
    fast, real = PROFILES["fast"], PROFILES["kubernetes"]
    given = {name: timers.value_of(real, name) for name in timers.TIMERS}
    given = {name: value for name, value in given.items() if value != timers.value_of(fast, name)}
    del given["control-plane-probe-period"]  # only masters that are nodes take it
    shapes = (replace(scenario.shape, profile=name, timers=given) for name in PROFILES)
    first, second = (simulate(replace(scenario, shape=shape), 0) for shape in shapes)
    assert (first.meta.complete, first.meta.problem) == (True, "")
    assert first.meta.digest == second.meta.digest != ""
