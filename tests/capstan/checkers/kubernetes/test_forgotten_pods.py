"""The check of pods that a restore has removed, and which writes a restore loses."""

import pytest

from capstan.history.restores import Restore, Restores, Revisions
from cluster.journal.decisions.values import CHANGE, Change
from tests.capstan.checkers.runs import note, run, run_check, strike

CHECK = "forgotten-pods-stop"


def restored(revision=120, *, stopped_at=None, restored_at=6):
    """A pod is created at that revision, and the store is restored to revision 100."""
    created = Change("Pod/default/late", "u", revision, "me", "create", {"created": True}, "", "worker-0", "user")
    records = [
        note(1, "apiserver-0", CHANGE, created._asdict()),
        note(2, "kubelet-0", "container", {"id": "u/c/0", "state": "running", "pod": "u", "ip": ""}),
    ]
    if stopped_at:
        records.append(note(stopped_at, "kubelet-0", "container", {"id": "u/c/0", "state": "exited", "code": 0}))
    args = Revisions(100, 300, 100, restored_at - 0.5).to_args()
    fault = strike("restore", restored_at, restored_at, "store-0", proof="confirmed", args=args)
    return run(records=records, strikes=[fault])


WRONG = {CHECK: (restored(), "until the end, although the store has not had that pod since its restore at 6.0 s")}


@pytest.mark.parametrize(
    ("recorded", "outcome"),
    [
        (restored(stopped_at=7), "ok"),
        (restored(stopped_at=14), "violated"),
        (restored(stopped_at=5), "unknown"),
        (restored(revision=100), "unknown"),
    ],
)
def test_only_a_lost_pod_that_outlasts_its_time_is_a_violation(recorded, outcome):
    assert run_check(CHECK, recorded).outcome == outcome


def test_a_write_is_known_by_its_time_and_its_revision():
    first = Restore("s1", 10, 10.1, Revisions(100, 300, 100, age=9))
    back = Restore("s2", 20, 20.1, Revisions(300, 150, 1_000_000_300, age=10))  # to the data that the first replaced
    restores = Restores((first, back))
    assert restores.loser_of(0.5, 100, at=15) is None
    assert restores.loser_of(5, 120, at=9) is None
    assert restores.loser_of(5, 120, at=15) == first
    assert restores.loser_of(12, 120, at=15) is None, "the same revision, in the second history"
    assert restores.loser_of(5, 120, at=25) is None, "it has been brought back"
    assert restores.loser_of(12, 120, at=25) == back
