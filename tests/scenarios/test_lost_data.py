"""What the store's members keep of unsynced data, and that `lost-writes` sees a loss with the default workload."""

import pytest

from tests.capstan.controls.playing import load, play

pytestmark = [pytest.mark.slow, pytest.mark.costly]
LIE = "{disk: members, way: lie}, "


def verdict_of(fault, seed, *, before="", engine="raft"):
    text = f"""
        capstan: 1
        cluster: {{profile: fast, only: store, masters: 3, engine: {engine}}}
        workload: register
        steadyState: [store is writable]
        timeline: [{before}{{wait: 2s}}, {{{fault}, for: 1s, blocking: true}}, {{wait: 2s}}]
        checks: [lost-writes]
    """
    return play(load(text), seed)[1]


@pytest.mark.parametrize("engine", ["raft", "eventual"])
@pytest.mark.parametrize("fault", ["kill: members, disk: wipe", "loseUnsynced: members"])
def test_a_loss_shows_although_its_keys_are_written_again(fault, engine, seed):
    assert verdict_of(fault, seed, engine=engine).results[0].finding.outcome == "violated"


def test_writes_whose_loss_would_not_show_are_counted(seed):
    finding = verdict_of("poweroff: masters", seed, engine="eventual").results[0].finding
    assert finding.figures["leftOut"] > 0


@pytest.mark.parametrize(
    ("fault", "outcome"),
    [
        ("poweroff: masters", "violated"),
        ("poweroff: masters, unsynced: kept", "holds"),
        ("kill: masters", "holds"),
        ("kill: masters, disk: synced", "violated"),
    ],
)
def test_lying_disks_keep_what_the_fault_says(fault, outcome, seed):
    assert verdict_of(fault, seed, before=LIE).outcome == outcome


def test_a_lost_commit_makes_the_run_red():
    lose = LIE + "{wait: 2s}, {pause: store-0, for: 4s}, "
    verdict = verdict_of("kill: [store-1, store-2], disk: synced", 0, before=lose)
    assert verdict.outcome == "violated", verdict.reason
