"""Every shipped scenario in the simulator has its expected outcome, its faults take effect, and its checks have data.

Each runs under one seed, or under N with `--seeds N`. Seeds that have shown an error are run again.
"""

import re
from dataclasses import replace
from functools import cache
from itertools import takewhile
from pathlib import Path

import pytest

from capstan.checkers.checker import Verdict
from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.runner import simulate
from capstan.history.run import Run
from capstan.scenario import files
from capstan.scenario.actions import ACTIONS
from capstan.scenario.generated.gallery import page
from capstan.scenario.model import Scenario
from capstan.scenario.parse_context import OUTAGES
from capstan.scenario.reader import read
from capstan.scenario.semantics import walk_steps
from tests.capstan.report.test_brief import checked_brief
from tests.capstan.why.origins import assert_chains_reach_their_causes

pytestmark = pytest.mark.slow

ROOT = Path(__file__).resolve().parents[2]
FILES = {file.stem: file for file in files.shipped()}
REAL = {file.stem: file for file in sorted((ROOT / "scenarios" / "real").glob("*.yaml"))}
LEAST = 25
"""Minimum number of shipped scenarios."""
PATTERNS = {
    "partitions": "partition-one partition-halves partition-majorities-ring partition-bridge minority-with-leader "
    "partition-one-way partition-flapping split-three-two",
    "time and disks": "leader-paused clock-jump-lease-reads slow-disk-leader lost-unsynced-writes",
    "controllers": "stale-apiserver lying-apiserver missed-events crash-between-writes",
    "nodes": "node-lost-during-rollout daemonset-flapping-node identity-on-a-lost-node stays-terminating zone-lost "
    "all-zones-lost lease-renewals-dropped",
    "leaders and requests": "scheduler-split duplicate-bind thundering-herd",
}
"""Scenarios that have to exist."""
PROMISED = """
    minority-with-leader split-three-two partition-one partition-halves partition-one-way partition-bridge quorum-lost
    eventual-loses-acknowledged-writes old-reads-go-back split-brain
    leader-paused master-lost node-lost-during-rollout identity-on-a-lost-node
    daemonset-flapping-node workers-join-and-leave
""".split()
"""These show CAP, failover and DaemonSets, which the README promises."""
AVOIDABLE_DETAILS = ("never-false", "short-fault", "daemonset-untouched")
"""A scenario with one of these would be a bad example to copy."""


@cache
def load(name: str) -> Scenario:
    file = (FILES | REAL)[name]
    return read(file.read_text(), str(file.relative_to(ROOT)), file.parent, CHECKS)


def has_faults(scenario: Scenario) -> bool:
    """An outage may need none, as when a new DaemonSet causes it."""
    return any(ACTIONS[step.action].is_fault for step in walk_steps(scenario.timeline))


def play(scenario: Scenario, seed: int) -> tuple[Run, Verdict]:
    run = simulate(scenario, seed)
    return run, evaluate(run, scenario.checks)


@pytest.mark.fast(scenario=PROMISED)
@pytest.mark.costly
@pytest.mark.parametrize("scenario", [name for name in FILES if "sim" in load(name).worlds])
def test_a_shipped_scenario_has_its_expected_outcome(scenario: str, seed: int) -> None:
    run, verdict = play(load(scenario), seed)
    assert verdict.outcome == "holds", f"{verdict.reason} {run.meta.problem}"
    assert run.meta.complete
    checked_brief(run, verdict)
    for strike in run.strikes:
        assert (strike.proof, strike.error) == ("confirmed", ""), f"{strike.name} of {strike.place}"
    for judged in verdict.results:
        assert judged.finding.looked_at > 0, f"{judged.finding.check} saw nothing"
    assert not [each for each in verdict.details if each.key in AVOIDABLE_DETAILS]
    assert_chains_reach_their_causes(run)


@pytest.mark.parametrize("name", ["statefulset-out-of-service", "statefulset-node-deleted"])
def test_two_pods_of_one_name_run_if_the_machine_was_not_off(name: str) -> None:
    """As the descriptions of both say."""
    scenario = load(name)
    outage = takewhile(lambda step: step.action != "heal", scenario.timeline)
    steps = tuple(replace(s, action="isolate") if s.action == "poweroff" else s for s in outage)
    # Only a reboot brings a deleted node back; without one, healing would wait a minute for it.
    reboot = next(replace(s, name="reboot", after=5.0) for s in scenario.timeline if s.action == "poweroff")
    _, verdict = play(replace(scenario, timeline=(*steps, reboot)), 0)
    findings = {result.finding.check: result.finding for result in verdict.results}
    assert findings["one-running-pod-per-identity"].outcome == "violated"


def test_every_shipped_scenario_has_a_description() -> None:
    assert len(files.shipped()) == len(FILES) >= LEAST
    for names in PATTERNS.values():
        assert set(names.split()) <= set(FILES)
    for name in FILES | REAL:
        scenario = load(name)
        assert (scenario.name, scenario.real_images) == (name, name in REAL)
        assert len(scenario.teaches.split()) > 30, f"{name} teaches nothing"
        asks = any(check.check == "faults-hit" for check in scenario.checks)
        assert asks or not has_faults(scenario), f"{name} does not ask whether it struck"
        for check in scenario.checks:
            assert check.because or check.expect == "ok", f"{check.place}: why is it expected to be {check.expect}?"
    titles = [load(name).title for name in FILES | REAL]
    assert len(set(titles)) == len(titles)


@pytest.mark.fast
@pytest.mark.parametrize("name", sorted({file.stem.removesuffix("-mended") for file in OUTAGES.glob("*.yaml")}))
def test_an_outage_has_a_source_and_a_mend_that_passes_what_it_violates(name: str) -> None:
    outage, mended = load(name), load(f"{name}-mended")
    assert "https://" in outage.teaches
    assert re.search(r" \((as|after) .+\)$", outage.title), "the title says how near the scenario is to its source"
    violated = [(check.check, check.options) for check in outage.checks if check.expect == "violated"]
    passed = [(check.check, check.options) for check in mended.checks if check.expect == "ok"]
    assert violated
    assert [check for check in violated if check not in passed] == []


@pytest.mark.fast
def test_the_index_of_shipped_scenarios_is_up_to_date(rewrite: bool) -> None:
    """`pytest tests/scenarios/test_shipped_scenarios.py --rewrite` updates it."""
    file = ROOT / "docs/reference/shipped-scenarios.md"
    wanted = page(load(name) for name in FILES | REAL)
    if rewrite:
        file.write_text(wanted)
    assert file.read_text() == wanted


# ── a scenario can fail ──


def test_a_scenario_for_a_consistent_store_fails_on_an_eventual_one() -> None:
    scenario = load("minority-with-leader")
    timeline = tuple(step for step in scenario.timeline if step.action in ("wait", "partition"))
    cut = replace(timeline[1], args={**timeline[1].args, "shape": "isolate"})
    checks = tuple(check for check in scenario.checks if check.check in ("linearizable", "lost-writes"))
    other = replace(
        scenario,
        shape=replace(scenario.shape, engine="eventual"),
        steady=replace(scenario.steady, conditions=()),
        timeline=(timeline[0], cut, *timeline[2:]),
        checks=checks,
    )
    run, verdict = play(other, 0)
    assert run.meta.complete
    assert verdict.outcome == "violated"
    assert {j.finding.outcome for j in verdict.results} == {"violated"}


def test_a_scenario_whose_fault_has_no_effect_is_unknown() -> None:
    scenario = load("duplicate-bind")
    everything, (twice, *others) = scenario.timeline[0], scenario.timeline[0].steps
    never = replace(twice, args={**twice.args, "kinds": ("no.such.kind",)})
    _, verdict = play(replace(scenario, timeline=(replace(everything, steps=(never, *others)),)), 0)
    assert verdict.outcome == "unknown"
    assert "faults-hit" in verdict.reason


# ── what scenarios have found ──


def test_a_member_that_is_cut_off_before_its_first_renewal_is_evicted_on_time() -> None:
    _, verdict = play(load("member-returns"), 2)
    assert verdict.outcome == "holds", verdict.reason


@pytest.mark.soak(rng=[1, 2])
@pytest.mark.parametrize("rng", [0, 1, 2])
def test_a_restarted_kubelet_with_a_stale_apiserver_starts_no_deleted_pod(rng: int) -> None:
    """Its first list came from an old cache, and web-0 ran twice (kubernetes/kubernetes#59848)."""
    run, verdict = play(load("stale-apiserver"), rng)
    said = {j.finding.check: j.finding for j in verdict.results}
    assert said["one-running-pod-per-identity"].outcome == "ok"
    started = [
        r[5]["pod"]
        for r in run.records
        if r[4] == "container" and r[2] == "kubelet-0" and r[3] == 2 and r[5].get("state") == "running"
    ]
    assert started == []


@pytest.mark.soak(rng=[4])
@pytest.mark.parametrize("rng", [3, 4])
def test_a_create_that_succeeded_with_an_error_is_not_repeated(rng: int) -> None:
    """A ReplicaSet of 5 had 6 pods."""
    _, verdict = play(load("api-errors"), rng)
    said = {j.finding.check: j.finding for j in verdict.results}
    assert said["replicas-not-exceeded"].outcome == "ok", said["replicas-not-exceeded"].summary


def test_the_herd_meets_the_slow_apiservers_however_late_the_nodes_were_missed() -> None:
    _, verdict = play(load("thundering-herd"), 1000)
    assert verdict.outcome == "holds", verdict.reason


def test_the_lost_master_need_not_have_the_leader_of_the_store() -> None:
    # The manager beside the store's leader nearly always wins the first election, so the store's leader moves on.
    moving = files.parse("capstan: 1\ntimeline: [{moveLeader: {}}, {wait: 300ms}]\nchecks: [faults-hit]", "move.yaml")
    scenario = load("master-lost")
    run, verdict = play(replace(scenario, timeline=(*moving.timeline, *scenario.timeline)), 0)
    elected = [record[0] for record in run.records if record[4] == "decision" and record[5]["rule"] == "raft-won"]
    assert max(elected) < run.strikes[-1].since
    assert verdict.outcome == "holds", verdict.reason


@pytest.mark.soak(rng=[2])
@pytest.mark.parametrize("rng", [1, 2])
def test_late_news_of_a_new_leader_is_no_violation(rng: int) -> None:
    _, verdict = play(load("master-lost"), rng)
    said = {j.finding.check: j.finding for j in verdict.results}
    assert said["one-holder-per-lease"].outcome == "ok", said["one-holder-per-lease"].summary
