"""Worst moments, lost disks and the inspection of the store, as entries, workloads and checks of a scenario."""

import asyncio
import math
from types import SimpleNamespace

import pytest

from capstan.checkers import inspection as checks
from capstan.checkers.registry import evaluate
from capstan.execution.cluster_setup import check_supported
from capstan.execution.runner import simulate
from capstan.nemesis.actions.ambush import elections
from capstan.nemesis.actions.ambush.action import WAYS
from capstan.scenario import files
from capstan.scenario.actions import ACTIONS
from capstan.scenario.cluster_options import inspection
from cluster.base.errors import UsageError
from cluster.sim import SimWorld

STORE = "{profile: fast, only: store, options: {heartbeat: 50ms, election: 200ms, maxAppendBytes: 200, patience: 1}}"
MIXED = "{type: mixed, clients: 2, rate: 15}"


def scenario(*entries, cluster=STORE, workload=MIXED, checks="raft-safety, store-recovers, answers-fit"):
    timeline = ",\n  ".join(f"{{{entry}}}" for entry in ("wait: 200ms", *entries))
    text = f"capstan: 1\ncluster: {cluster}\nworkload: {workload}\ntimeline: [{timeline}]\nchecks: [{checks}]\n"
    return files.parse(f"{text}duration: 500ms\nsettle: 0s\n", "s.yaml", None)


def play(*entries, seed=0, **parts):
    played = scenario(*entries, **parts)
    run = simulate(played, seed)
    return run, evaluate(run, played.checks)


def test_the_tables_agree():
    assert tuple(WAYS) == ACTIONS["ambush"].fields["way"].choices
    assert tuple(checks.CHECKS) == inspection.CHECKS


@pytest.mark.slow
@pytest.mark.parametrize("way", WAYS)
def test_each_way_finds_its_moment_and_leaves_nothing_behind(way):
    for seed in range(12):
        run, verdict = play(f"ambush: {way}", seed=seed)
        (strike,) = run.strikes
        assert (verdict.outcome, strike.error) == ("holds" if strike.proof == "confirmed" else "unknown", "")
        assert not [r for r in run.records if r[4] == "boot" and r[0] > strike.until], "healing had to boot a member"
        if strike.proof == "confirmed":
            assert strike.effect.startswith(strike.targets[0])
            return
    pytest.fail(strike.effect)


@pytest.mark.parametrize(
    ("entries", "masters", "effect"),
    [
        (["ambush: rivals"], 5, "the store had 5 voters, and this way needs three"),
        (["kill: members, for: 2s", "ambush: read"], 3, "the store had no leader that other faults left alone"),
        (["alarm: {}, for: 1s", "alarm: {}, after: 100ms, for: 1s"], 3, "the alarm was raised already"),
        (["loseDisk: {targets: store-1, way: flip}, for: 1us"], 3, "no sync that it applies to came while it lasted"),
    ],
)
def test_an_entry_that_misses_says_why(entries, masters, effect):
    run, verdict = play(*entries, cluster=f"{{profile: fast, only: store, masters: {masters}}}")
    assert (run.strikes[-1].effect, verdict.outcome) == (effect, "unknown")


def test_a_voter_loses_power_within_milliseconds_of_its_vote():
    run, _ = play("ambush: vote")
    (voter,) = run.strikes[0].targets
    crashed = next(r[0] for r in run.records if r[2:5:2] == (voter, "crash"))
    asked = [r[0] for r in run.records if r[2] == voter and r[0] <= crashed and "raft.vote" in r[5:]]
    assert crashed - asked[-1] <= 0.0021


@pytest.mark.parametrize("way", ["wipe", "flip"])
def test_a_lost_disk_is_replaced(way):
    entry = f"loseDisk: {{targets: store-1, way: {way}}}, for: 1s"
    run, verdict = play(entry, checks="raft-safety, store-recovers, converged")
    assert verdict.outcome == "holds", verdict.reason
    assert run.finals["inspection"]["counts"]["membership changes"] == 3


@pytest.mark.parametrize(
    ("second", "error"),
    [("loseDisk: store-2", "is changing its members"), ("shrink: store-2", "store-1 is still being replaced")],
)
def test_a_majority_keeps_its_disks(second, error):
    run, verdict = play("loseDisk: store-1, for: 500ms", second)
    assert error in run.strikes[1].error
    assert verdict.outcome == "unknown"


def test_a_member_is_not_removed_while_it_joins():
    run, _ = play("kill: leader:store, for: 1s", "grow: 1", "shrink: store-3, after: 20ms")
    errors = {strike.action: strike.error for strike in run.strikes}
    assert "store-3 is still joining" in errors["shrink"]
    assert (errors["grow"], run.finals["inspection"]["broken"]) == ("", {})


def test_writes_are_refused_under_the_alarm():
    run, verdict = play("alarm: {}, for: 1s")
    (strike,) = run.strikes
    refused = [o.start for o in run.operations if o.error == "NoSpace"]
    assert refused
    assert all(strike.since - 0.01 <= start <= strike.until for start in refused)
    assert verdict.outcome == "holds", verdict.reason


def test_an_ambush_does_not_wait_for_the_election_of_a_member_that_leads():
    """A hunt found runs that never ended, because the rival of the way `lease` had been elected."""
    with SimWorld(0) as world:
        leading = SimpleNamespace(until_election=lambda: math.inf)
        inspector = SimpleNamespace(running=lambda name: leading, fastest=1.0)
        scene = SimpleNamespace(world=world, timeout=0.2, inspector=inspector)
        world.run(asyncio.wait_for(elections._just_before_election(scene, "store-0"), 1))
        assert world.time() == pytest.approx(0.6)


@pytest.mark.slow
def test_a_kill_can_lose_all_unsynced_writes():
    def recovered(disk, seed):
        slow = "disk: {targets: store-1, way: slow, by: 5s}, for: 600ms"
        run, _ = play(slow, f"kill: {{targets: store-1, disk: {disk}}}, after: 300ms, for: 10ms", seed=seed)
        [found] = [r[5] for r in run.records if r[2:5] == ("store-1", 2, "recovered")]
        return found["entries"], found["torn"]

    pairs = [(recovered("synced", seed), recovered("keep", seed)) for seed in range(6)]
    assert all(synced <= kept and synced[1] == 0 for synced, kept in pairs)
    assert any(synced < kept for synced, kept in pairs)


def test_a_store_that_has_lost_its_majority_does_not_recover():
    run, verdict = play("kill: {targets: 2 of members, disk: wipe}, for: 100ms", checks="store-recovers")
    assert verdict.reason.startswith("store-recovers: writable: the healed store took no write within 6 s")


@pytest.mark.parametrize(
    ("entries", "parts", "words"),
    [
        (
            ["ambush: vote"],
            {"cluster": "{profile: fast, only: store, engine: eventual}", "workload": "register"},
            "engine",
        ),
        ([], {"cluster": "{profile: fast, only: store, engine: raftos}"}, "use the workloads register"),
        ([], {"cluster": "{members: [east]}"}, "not possible with a federation"),
        ([], {"workload": "{type: mixed, clients: 1}"}, "clients: 2"),
        ([], {"workload": "{type: mixed, reads: lease}"}, "readers: 1"),
        ([], {"workload": "register"}, "a workload of type mixed"),
        (["ambush: vot"], {}, "vote"),
    ],
)
def test_what_does_not_fit_is_refused_with_a_remedy(entries, parts, words):
    with pytest.raises(UsageError, match=words):
        scenario(*entries, **parts)


@pytest.mark.slow
def test_real_processes_cannot_be_inspected():
    with pytest.raises(UsageError, match="only the simulator"):
        check_supported(scenario(workload="register", checks="raft-safety"), "proc")
