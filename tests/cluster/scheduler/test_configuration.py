"""A KubeSchedulerConfiguration: what is refused and where, what it does to decisions, and how it reaches a cluster."""

import json
from dataclasses import replace
from random import Random

import pytest
import yaml

from capstan.checkers.registry import ManualCheckRequest, evaluate
from capstan.connection.cluster_folder import save_spec
from capstan.execution.cluster_setup import check_supported
from capstan.history.run import Meta, ObjectEvent, Run
from capstan.lifecycle import boot
from capstan.lifecycle.options import options
from capstan.scenario import reader, writer
from cluster.api.scheduling.configuration import problems_of, profiles_of
from cluster.api.scheduling.profiles import DEFAULT, RATIO, Strategy
from cluster.base.errors import UsageError
from cluster.config.spec import ClusterSpec
from cluster.scheduler import allocation
from cluster.scheduler.cycle import SchedulingCycle
from cluster.scheduler.explain import Listed, explain, snapshot_of
from cluster.scheduler.infos import PodInfo
from cluster.topology import placements
from tests.cluster.scheduler import generated
from tests.cluster.scheduler.generated import GPU, configuration
from tests.cluster.scheduler.objects import node, pod

HEAD = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n"
FIT = "{pluginConfig: [{name: NodeResourcesFit, args: {scoringStrategy: %s}}]}"
PACKING = configuration(yaml.safe_load(FIT % "{type: MostAllocated}"))


def profile(text):
    return profiles_of(configuration(yaml.safe_load(text)))["default-scheduler"]


def snapshot(nodes, pods=()):
    listed = Listed()
    listed.add("Node", nodes)
    listed.add("Pod", pods)
    return snapshot_of(listed)


@pytest.mark.parametrize(
    ("text", "field", "invalid"),
    [
        (FIT % "{type: Most}", "type", True),
        (FIT % "{resources: [{name: cpu}]}", "type", True),
        (FIT % "{type: MostAllocated, resources: [{name: cpu, weight: 101}]}", "weight", True),
        (FIT % "{type: MostAllocated, resources: [{name: gpu}]}", "name", False),
        (FIT % "{type: RequestedToCapacityRatio}", "shape", True),
        (FIT % f"{{type: {RATIO}, requestedToCapacityRatio: {{shape: [{{score: 1}}, {{}}]}}}}", "utilization", True),
        ("{pluginConfig: [{name: NodeAffinity}]}", "name", False),
        ("{pluginConfig: [{name: NodeResourcesFit}, {name: NodeResourcesFit}]}", "name", True),
        ("{plugins: {score: {enabled: [{name: NodePorts}]}}}", "name", True),
        ("{plugins: {score: {disabled: [{name: ImageLocalty}]}}}", "name", False),
        ("{plugins: {filter: {enabled: [{name: NodePorts, weight: 2}]}}}", "weight", False),
        ("{plugins: {filter: {disabled: [{name: '*'}]}}}", "disabled", False),
        ("{plugins: {multiPoint: {disabled: [{name: DefaultBinder}]}}}", "disabled", True),
        ("{plugins: {preScore: {disabled: [{name: TaintToleration}]}}}", "preScore", False),
        ("{plugins: {bind: {}}}", "bind", False),
        ("{schedulerName: ''}", "schedulerName", True),
        ("{name: packing}", "name", True),
    ],
)
def test_what_is_wrong_or_not_supported_is_named(text, field, invalid):
    (problem,) = problems_of(configuration(yaml.safe_load(text)))
    assert (problem.path[-1], problem.invalid) == (field, invalid)


def test_any_damage_gives_problems_or_profiles(seed):
    rng = Random(seed)
    for _ in range(100):
        whole = configuration(generated.profile(rng, "a"), generated.profile(rng, "b"))
        assert problems_of(whole) == []
        if not problems_of(damaged := generated.changed(rng, whole)):
            assert profiles_of(damaged)


def test_plugins_merge_as_in_kubernetes():
    assert profile("{}") == profiles_of(configuration())["default-scheduler"] == DEFAULT
    assert profile("{plugins: {multiPoint: {enabled: [{name: TaintToleration}]}}}").weights["TaintToleration"] == 1
    only = "{plugins: {score: {disabled: [{name: '*'}], enabled: [{name: NodeResourcesFit, weight: 5}]}}}"
    assert profile(only) == replace(DEFAULT, weights={"NodeResourcesFit": 5})
    off = profile("{plugins: {multiPoint: {disabled: [{name: TaintToleration}, {name: DefaultPreemption}]}}}")
    assert (off.disabled_filters, off.preemption, "TaintToleration" in off.weights) == ({"TaintToleration"}, 0, 0)


def test_a_strategy_weighs_its_resources_and_leaves_out_those_that_do_not_apply():
    nodes, wanted = [node("gpu"), node("plain")], pod("p", "1", "4Gi")
    nodes[0]["status"]["allocatable"][GPU] = "4"

    def scores(strategy):
        return allocation.fit(PodInfo.of(wanted), list(snapshot(nodes).nodes.values()), strategy)

    most = Strategy("MostAllocated", (("cpu", 3), ("memory", 1), (GPU, 4)))
    assert scores(most) == [31, 31]
    assert scores(Strategy(RATIO, shape=((0, 10), (30, 9), (50, 0)))) == [92, 92]  # memory scores 0, and does not count
    wanted["spec"]["containers"][0]["resources"]["requests"][GPU] = "4"
    assert scores(most) == [65, 31]
    wanted["spec"]["containers"] += [{"name": "a"}, {"name": "b"}]
    assert scores(Strategy("MostAllocated", (("cpu", 1),))) == [30, 30]


def test_packing_outweighs_only_a_default_spread_that_is_off():
    made, packing = (
        snapshot([node("a"), node("b")], [pod("old", "1", "2Gi", owner="web", nodeName="a")]),
        PACKING["profiles"],
    )
    wanted, (packing,) = pod("new", "1", "2Gi", owner="web"), profiles_of(configuration(*packing)).values()
    assert explain(wanted, made, packing).best == ("b",)
    assert explain(wanted, made, replace(packing, default_spread=False)).best == ("a",)
    wanted["metadata"]["ownerReferences"][0]["kind"] = "Job"
    assert explain(wanted, made, packing).best == ("a",)


def test_disabled_filters_and_preemption():
    tainted = snapshot([node("a", taints=[{"key": "t", "effect": "NoSchedule"}])], [pod("low", "4", nodeName="a")])
    wanted = pod("high", "1", priority=9)

    def decided(*disabled):
        chosen = profile(json.dumps({"plugins": {"multiPoint": {"disabled": [{"name": name} for name in disabled]}}}))
        result = SchedulingCycle(tainted, Random(0), chosen).schedule(PodInfo.of(wanted))
        refusals = [refusal.filter for refusal in explain(wanted, tainted, chosen).nodes[0].refusals]
        return result.node, bool(result.preemption and result.preemption.candidate), refusals

    assert decided() == ("", False, ["TaintToleration", "NodeResourcesFit"])
    assert decided("TaintToleration") == ("", True, ["NodeResourcesFit"])
    assert decided("TaintToleration", "DefaultPreemption") == ("", False, ["NodeResourcesFit"])
    assert decided("TaintToleration", "NodeResourcesFit") == ("a", False, [])


def test_the_checks_use_the_profile_of_each_pod():
    ready = node("a")
    ready["status"]["conditions"] = [{"type": "Ready", "status": "True"}]
    loose = {"schedulerName": "loose", "plugins": {"filter": {"disabled": [{"name": "NodeResourcesFit"}]}}}

    def outcome(check, name, bound):
        pods = [pod("big", "9", schedulerName=name), pod("big", "9", schedulerName=name, nodeName="a")][: 1 + bound]
        events = [ObjectEvent(0, "Node", "ADDED", ready)]
        events += [ObjectEvent(1, "Pod", type, each) for type, each in zip(("ADDED", "MODIFIED"), pods, strict=False)]
        config = configuration(loose, {"schedulerName": "strict"})
        run = Run(Meta("", "", "sim", 0, "raft", 60, "", "", scheduler_config=config), "", events=tuple(events))
        return evaluate(run, [ManualCheckRequest(check)]).results[0].finding.outcome

    assert [outcome("no-overcommit", name, True) for name in ("strict", "loose")] == ["violated", "unknown"]
    assert [outcome("scheduled-if-it-fits", name, False) for name in ("strict", "loose")] == ["ok", "violated"]


def test_up_keeps_the_configuration_until_it_is_given_another(tmp_path):
    file = tmp_path / "packing.yaml"
    file.write_text(yaml.safe_dump(PACKING))
    first = boot.plan(tmp_path, options.from_keywords({"scheduler_config": file, "runtime": "simulated"})).spec
    assert first.scheduler_config == options.simulated_spec({"scheduler_config": PACKING}).scheduler_config == PACKING
    save_spec(tmp_path, first)
    file.unlink()
    again = boot.plan(tmp_path, {}).spec
    assert [p.spec.config["configuration"] for p in placements(again) if p.component == "scheduler"] == [PACKING] * 3
    assert boot.plan(tmp_path, options.from_words(["--scheduler-config", "none"])).spec.scheduler_config == {}


def test_every_entrance_names_the_place(tmp_path):
    file = tmp_path / "c.yaml"
    file.write_text(f"{HEAD}profiles:\n- {{}}\nextenders: []\n")
    with pytest.raises(UsageError, match=r"c.yaml:5: extenders: this field is not supported"):
        options.from_words(["--scheduler-config", str(file)])
    with pytest.raises(UsageError, match=r"scheduler_config: extenders: this field"):
        options.from_keywords({"scheduler_config": configuration(extenders=[])})
    scenario = "capstan: 1\ntitle: t\nchecks: [bound-once]\ncluster:\n  profile: fast\n  scheduler: %s\n"
    with pytest.raises(UsageError, match=r"s.yaml:6: cluster.scheduler: c.yaml:5: extenders: "):
        reader.read(scenario % "c.yaml", "s.yaml", tmp_path)
    inline = "".join(f"\n    {line}" for line in file.read_text().splitlines())
    with pytest.raises(UsageError, match=r"s.yaml:11: cluster.scheduler.extenders: "):
        reader.read(scenario % inline, "s.yaml")


def test_a_scenario_is_written_with_its_configuration_and_needs_it_in_a_running_cluster():
    text = f"capstan: 1\ntitle: t\nchecks: [bound-once]\ncluster: {{profile: fast, scheduler: {json.dumps(PACKING)}}}\n"
    scenario = reader.read(writer.dump(reader.read(text, "s.yaml")), "s.yaml")
    check_supported(scenario, "proc", ClusterSpec(scheduler_config=PACKING))
    with pytest.raises(UsageError, match="--scheduler-config"):
        check_supported(scenario, "proc", ClusterSpec())
