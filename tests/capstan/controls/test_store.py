"""Each check of Capstan's store turns red on its controls, and only mistaken experiments become unknown."""

from collections import Counter
from dataclasses import replace
from functools import cache

import pytest

from capstan.checkers.work.mechanisms import WORK
from capstan.controls.choice import of_claims
from capstan.controls.claims import claims
from tests.capstan.controls.playing import checks_of, load, naming, play, with_controls


def experiment(workload, faults, checks, engine="raft"):
    return f"""
        capstan: 1
        cluster: {{profile: fast, only: store, masters: 3, engine: {engine}}}
        workloads: [{workload}]
        steadyState: {{conditions: [store is writable], after: 3s}}
        timeline: [{{wait: 2s}}, {faults}]
        checks: [{checks}]
    """


def lasting(fault, seconds):
    return f"{{{fault}, for: {seconds}s, blocking: true}}, {{wait: 1s}}, "


AT_MASTERS = "{type: register, at: masters}"
KILL, POWER = lasting('kill: "leader:store"', 1), lasting("poweroff: masters", 0.5)
CUT = lasting('partition: "master-0 | master-1, master-2"', 6)
OF_DATA = """linearizable lost-writes serializable-sessions monotonic-reads read-your-writes monotonic-writes
    writes-follow-reads""".split()
ANSWERS = "{availability: {during: partition, atLeast: 70%}}"
EXPERIMENTS = {
    "power": (
        experiment("register", POWER * 2, ", ".join([*OF_DATA, "leader-completeness"])),
        {"syncs": [*OF_DATA, "leader-completeness"]},
    ),
    "terms": (experiment("", KILL * 2 + POWER, "term-never-back"), {"syncs": ["term-never-back"]}),
    "leader": (
        experiment("register", KILL * 2, ", ".join([*OF_DATA, "converged", "log-matching-from-journal"])),
        {"leader-state": [*OF_DATA, "converged", "log-matching-from-journal"]},
    ),
    "election": (
        experiment(
            "",
            '{kill: "leader:store"}, {await: "leader:store changed", within: 3s}',
            "failover, steady-state, {elections: {longest: 2s}}",
        ),
        {"elections": ["elections", "failover", "steady-state", "await leader:store changed"]},
    ),
    "inspected": (
        experiment("register", KILL, "raft-safety, store-recovers"),
        {"leader-state": ["raft-safety"], "elections": ["store-recovers"]},
    ),
    "follower": (
        experiment(
            "register",
            lasting('kill: "follower:store"', 3) + "{await: store is whole, within: 2s}",
            "converged, {availability: {atLeast: 95%}}, {latency: {atMost: 500ms}}",
        ),
        {"catching-up": ["converged", "await store is whole"], "fault-tolerance": ["availability", "latency"]},
    ),
    "cap": (
        experiment(
            AT_MASTERS,
            lasting('isolate: "machine of follower:store"', 6),
            "linearizable, lost-writes, {staleness: {atMost: 100ms}}, "
            "{availability: {site: majority, during: partition, atLeast: 75%}}, "
            "{availability: {site: minority, during: partition, atMost: 0%}}",
        ),
        {
            "read-quorum": ["linearizable", "staleness"],
            "quorums": ["lost-writes", "availability #2"],
            "fault-tolerance": ["availability #1"],
        },
    ),
    "lists and leases": (
        experiment("append, lease", KILL, "list-append, lease-not-early"),
        {"leader-state": ["list-append", "lease-not-early"]},
    ),
    "locks": (
        experiment("lock", "moveLeader, {wait: 700ms}, " * 4, "lock-exclusive"),
        {"leader-state": ["lock-exclusive"]},
    ),
    "watches": (
        experiment("watch", lasting("kill: members", 1), "watch-order, watch-complete, lost-writes"),
        {"store-watch-resumption": ["watch-order"], "leader-state": ["watch-complete", "lost-writes"]},
    ),
    "eventual": (
        experiment(AT_MASTERS, CUT, f"converged, {ANSWERS}", "eventual"),
        {"catching-up": ["converged"], "fault-tolerance": ["availability"]},
    ),
}


def not_red(name, seed):
    text, expected = EXPERIMENTS[name]
    scenario = load(text)
    run, verdict = play(scenario, seed)
    assert verdict.outcome == "holds", verdict.reason
    missing = {(claim, key) for key, names in expected.items() for claim in names}
    played = cache(lambda control: play(control.apply(scenario), seed))
    for claim in claims(scenario, run, verdict):
        for control in of_claims([claim], run):
            if (claim.name, control.key) in missing and claim.finding_in(*played(control)).outcome == "violated":
                missing.remove((claim.name, control.key))
    return sorted(missing)


def test_every_check_with_a_control_has_an_experiment():
    names = (claim for _, expected in EXPERIMENTS.values() for each in expected.values() for claim in each)
    assert {claim.split()[0] for claim in names} == checks_of("store")


@pytest.mark.slow
@pytest.mark.fast(name=["terms", "follower"])
@pytest.mark.parametrize("name", EXPERIMENTS)
def test_each_check_turns_red(name):
    assert not_red(name, 0) == []


@pytest.mark.soak
@pytest.mark.parametrize("name", EXPERIMENTS)
def test_nine_of_ten_seeds_turn_red(name):
    misses = Counter(miss for seed in range(10) for miss in not_red(name, seed))
    assert max(misses.values(), default=0) <= 1, misses


@pytest.mark.slow
def test_no_switch_shows_without_a_fault():
    checks = "linearizable, lost-writes, converged, watch-order, {availability: {atLeast: 100%}}"
    mechanisms = [name for name, work in WORK.items() if work.components == ("store",)]
    scenario = replace(load(experiment(f"{AT_MASTERS}, watch", "", checks)), disabled=tuple(mechanisms))
    verdict = play(scenario, 0)[1]
    assert verdict.outcome == "holds", verdict.reason


@pytest.mark.slow
def test_a_claim_about_both_sides_needs_clients_on_both():
    on_no_side = naming(experiment("{type: register, reads: serializable}", CUT, ANSWERS), "read-quorum")
    assert with_controls(on_no_side).outcome == "unknown"
    dealt_out = naming(experiment("register", CUT, f"linearizable, {ANSWERS}"), "read-quorum")
    assert with_controls(dealt_out).outcome == "holds"
    one_sided = experiment("{type: register, at: master-0}", CUT, f"linearizable, {ANSWERS}", "eventual")
    verdict = with_controls(naming(one_sided, "catching-up"))
    assert (verdict.outcome, verdict.details[0].key) == ("unknown", "side-without-clients")


@pytest.mark.slow
def test_a_failure_after_the_cut_does_not_vouch_for_the_cut():
    """Each side keeps to its own keys, so only the final reads meet a member that has missed a write."""
    apart = "{type: register, name: a, at: master-0}, {type: register, name: b, at: master-1}"
    verdict = with_controls(naming(experiment(apart, CUT, "linearizable", "eventual"), "catching-up"))
    assert (verdict.outcome, verdict.missing) == ("unknown", "cut-not-met")
