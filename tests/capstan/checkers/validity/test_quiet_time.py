"""A run waits as long as its checks need, unless its scenario states `settle`."""

import copy
import re

import pytest

from capstan.checkers.registry import CHECKS
from capstan.scenario.writer import dump
from tests.capstan.checkers.runs import gap_keys
from tests.capstan.checkers.test_touched import AGENT, WEB, scenario
from tests.capstan.controls.playing import load, play

REPLACED = [{"delete": "one of pods:app=web"}]


def settled_for(run):
    since, until = run.meta.phases["settle"]
    return until - since


def test_each_check_of_the_cluster_at_the_end_asks_for_its_time():
    at_end = {name for name, check in CHECKS.items() if check.needs.time == "end" and "within" in check.options}
    waiting_by_themselves = {"own", "crash-states", "eventually"}
    assert {name for name in at_end if not CHECKS[name].needs.quiet} <= waiting_by_themselves


@pytest.mark.slow
@pytest.mark.parametrize(("profile", "within"), [("fast", 4), ("fast", 90), ("kubernetes", 4)])
def test_a_replaced_pod_is_judged(profile, within):
    run, verdict = play(scenario([WEB], REPLACED, [{"replicas-reached": {"within": within}}], {"profile": profile}), 0)
    assert verdict.outcome == "holds", verdict.reason
    assert "run-too-short" not in gap_keys(verdict)
    assert within - 1 < settled_for(run) < within + 2


@pytest.mark.slow
def test_a_stated_settle_stays_and_the_answer_names_the_one_that_is_enough():
    short = load(dump(scenario([WEB], REPLACED, ["replicas-reached"], settle="2s")))
    run, verdict = play(short, 0)
    assert (verdict.outcome, round(settled_for(run))) == ("unknown", 2)
    [enough] = re.findall(r"set `settle: (\d+s)`", verdict.reason)
    assert play(scenario([WEB], REPLACED, ["replicas-reached"], settle=enough), 0)[1].outcome == "holds"


@pytest.mark.slow
def test_a_run_with_nothing_open_does_not_wait():
    checks = ["daemonset-coverage", "scheduled-if-it-fits", "garbage-collected", "ready-again"]
    run, verdict = play(scenario([AGENT, WEB], [{"delete": "one of pods:app=agent"}], checks), 0)
    assert (verdict.outcome, round(settled_for(run))) == ("holds", 2)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("check", "disabled", "step"),
    [
        ("daemonset-coverage", "pod-creation", {"delete": "one of pods:app=agent"}),
        ("scheduled-if-it-fits", "scheduler", REPLACED[0]),
        ("garbage-collected", "garbage-collector", {"delete": {"kind": "Deployment", "name": "web"}}),
    ],
)
def test_a_late_mistake_is_found_or_else_named_as_a_gap(check, disabled, step):
    def verdict_with(**more):
        # A steady state with the pods would make the run wait for them after healing.
        more |= {"steadyState": ["all nodes are Ready"], "warmUp": [{"await": "pods ready = 6"}]}
        return play(scenario([AGENT, WEB], [step], [check], disabled=[disabled], **more), 0)[1]

    assert verdict_with().results[0].finding.outcome == "violated"
    short = verdict_with(settle=1)
    assert (short.outcome, gap_keys(short)[0]) == ("unknown", "run-too-short")


def test_the_slow_timers_of_a_profile_get_their_time():
    timeline = [{"kill": "controller-manager-0"}, *REPLACED, {"wait": "6s"}]
    given = scenario([WEB], timeline, ["replicas-reached"], {"profile": "kubernetes"})
    run, verdict = play(given, 0)
    assert verdict.outcome == "holds", verdict.reason
    assert settled_for(run) > 10


def test_a_node_that_is_still_coming_up_without_its_pod_is_named_as_a_gap():
    timeline = [{"wait": "1s"}, {"kill": "controller-manager-0"}, {"join": 1}, {"wait": "1s"}]
    _, short = play(scenario([AGENT], timeline, ["daemonset-coverage"], settle="0s", duration="2s"), 0)
    assert (short.outcome, gap_keys(short)[0]) == ("unknown", "run-too-short")


SLOW_AGENT = copy.deepcopy(AGENT)
SLOW_AGENT["spec"]["template"]["spec"]["containers"][0]["readinessProbe"] = {
    "tcpSocket": {"port": 80},
    "initialDelaySeconds": 8,
    "periodSeconds": 1,
}


@pytest.mark.parametrize(
    "steps",
    [
        [{"poweroff": "master-0"}, {"join": 1}],
        [{"partition": "masters | rest"}, {"join": 1}],
        [{"taint": "worker-1", "key": "away", "effect": "NoExecute"}],
    ],
)
def test_a_node_that_is_owed_its_pod_late_gets_its_time(steps):
    run, verdict = play(scenario([SLOW_AGENT], [*steps, {"wait": "3s"}], ["daemonset-coverage"]), 0)
    assert verdict.outcome == "holds", verdict.reason
    assert 8 < verdict.results[0].finding.figures["longest"] < 10
    assert 5 < settled_for(run) < 16


def test_a_worker_that_joins_late_and_never_gets_its_pod_is_found():
    timeline = [{"poweroff": "master-0"}, {"join": 1}, {"wait": "3s"}]
    _, verdict = play(scenario([AGENT], timeline, ["daemonset-coverage"], disabled=["pod-creation"]), 0)
    finding = verdict.results[0].finding
    assert (finding.outcome, list(finding.hosts)) == ("violated", ["worker-3"])


@pytest.mark.parametrize(("stay", "outcome"), [(5, "ok"), (20, "violated")])
def test_a_worker_that_joins_and_leaves_again_is_owed_its_pod_meanwhile(stay, outcome):
    timeline = [{"kill": "controller-manager-0"}, {"join": 1}, {"wait": stay}, {"leave": "worker-3"}]
    _, verdict = play(scenario([AGENT], timeline, ["daemonset-coverage"], duration=stay + 2), 0)
    finding = verdict.results[0].finding
    assert (finding.outcome, round(finding.figures["longest"])) == (outcome, stay)
