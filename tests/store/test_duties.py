"""The duties name a planted mistake of the raft core by its cause."""

import pytest

from cluster.base.errors import InvariantViolation
from cluster.labs.raft import Ready
from store.duties import Duties
from store.raft.messages import AppendReply, Entry, HardState, SnapshotMeta
from tests.store import test_leaderships_sim
from tests.store.bugs.found import FOUND
from tests.store.proof.random_run import Violation, run_seed
from tests.store.proof.search import seeds_with
from tests.store.raft import test_bugs
from tests.store.raft.bugs import BUGS


@pytest.mark.slow
@pytest.mark.parametrize(
    ("bug", "duty"),
    [
        ("ack-before-sync", "ack-durable"),
        ("vote-before-sync", "vote-durable"),
        ("count-older-terms", "commit-own-term"),
        ("vote-twice", "one-vote-per-term"),
        ("old-log-elected", "vote-for-current-log"),
    ],
)
@pytest.mark.plain
def test_a_random_run_of_the_store_names_the_cause(bug, duty, monkeypatch):
    BUGS[bug].install(monkeypatch)
    _, seed, needs = FOUND[bug]
    with pytest.raises(Violation) as found:
        list(map(run_seed, (seed, *seeds_with(needs, range(200)))))
    assert found.value.check == duty


def test_a_snapshot_makes_entries_durable_before_the_log_does():
    found = []
    duties = Duties(HardState(1), SnapshotMeta(), (), lambda _, sentence: found.append(sentence))
    for index in (1, 2, 3):
        duties.ready(index, Ready(entries=[Entry(1, index, b"")]), 0)
    duties.saved(SnapshotMeta(2, 1))
    duties.durable(1)
    duties.ready(4, Ready(immediate=[AppendReply("a", "b", 1, index) for index in (2, 3)]), 0)
    assert found == ["acknowledged entry 3, but its disk has 2"]


@pytest.mark.plain
def test_the_tests_of_the_core_are_watched(monkeypatch):
    BUGS["vote-twice"].install(monkeypatch)
    with pytest.raises(AssertionError, match="one-vote-per-term"):
        test_bugs.play(test_bugs.DICE["vote-twice"])


@pytest.mark.plain
def test_a_plain_member_stops_at_a_broken_duty(monkeypatch):
    BUGS["ack-before-sync"].install(monkeypatch)
    with pytest.raises(InvariantViolation, match=r"ack-durable: store-\d acknowledged entry 1, but its disk has 0"):
        test_leaderships_sim.test_what_was_refused_by_an_earlier_boot_of_the_leader_does_not_happen()


@pytest.mark.parametrize(
    ("ready", "duty"),
    [
        (Ready(hard=HardState(1)), "term-never-back"),
        (Ready(hard=HardState(2)), "one-vote-per-term"),
        (Ready(entries=[Entry(2, 5, b"")]), "log-matching"),
        (Ready(entries=[Entry(2, 1, b"")]), "cut-only-conflicts"),
        (Ready(committed=[Entry(1, 1, b"")]), "apply-in-order"),
        (Ready(committed=[Entry(1, 2, b"")]), "commit-own-term"),
    ],
)
def test_a_follower_is_held_to_what_its_disk_had(ready, duty):
    found, log = [], [Entry(1, 1, b""), Entry(1, 2, b"")]
    duties = Duties(HardState(2, "b", 1), SnapshotMeta(), log, lambda name, _: found.append(name))
    duties.ready(1, Ready(committed=log[:1]), 0)
    duties.ready(2, ready, 0)
    assert found == [duty]
