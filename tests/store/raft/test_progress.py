"""One follower as the leader sees it."""

import pytest

from store.raft.progress import Progress, ProgressState


def follower(pace: ProgressState = ProgressState.PROBE, match: int = 3, following: int = 8) -> Progress:
    return Progress("b", following, 0.0, 0.0, match=match, state=pace)


def test_a_probe_is_one_append_until_it_is_answered() -> None:
    b = follower()
    assert not b.blocked(9, 99)
    b.sent_entries(9, 10)
    assert b.blocked(9, 99)
    assert b.next == 8
    assert b.maybe_update(9)
    assert (b.state, b.match, b.next) == (ProgressState.REPLICATE, 9, 10)


def test_replicating_goes_on_until_the_window_is_full() -> None:
    b = follower(ProgressState.REPLICATE)
    for last in (8, 9, 12):
        assert not b.blocked(3, 99)
        b.sent_entries(last, 10)
    assert b.blocked(3, 99)
    assert b.next == 13
    b.maybe_update(9)
    assert not b.blocked(3, 99)
    assert list(b.inflight) == [(12, 10)]
    assert b.inflight_bytes == 10


def test_the_window_also_counts_bytes() -> None:
    b = follower(ProgressState.REPLICATE)
    b.sent_entries(8, 60)
    assert not b.blocked(9, 99)
    b.sent_entries(9, 60)
    assert b.blocked(9, 99)
    b.maybe_update(8)
    assert not b.blocked(9, 99)
    b.become_replicate()
    assert b.inflight_bytes == 0


def test_an_answer_that_says_nothing_new_still_ends_the_probing() -> None:
    b = follower(following=4)
    assert not b.maybe_update(3)
    assert b.state is ProgressState.REPLICATE


def test_an_old_answer_does_not_end_the_probing() -> None:
    b = follower()
    assert not b.maybe_update(2)
    assert (b.state, b.match, b.next) == (ProgressState.PROBE, 3, 8)


@pytest.mark.parametrize(
    ("pace", "index", "hint", "want"),
    [
        (ProgressState.PROBE, 7, 5, (ProgressState.PROBE, 6)),
        (ProgressState.PROBE, 7, 1, (ProgressState.PROBE, 4)),
        (ProgressState.PROBE, 7, 9, (ProgressState.PROBE, 7)),
        (ProgressState.PROBE, 6, 5, (ProgressState.PROBE, 8)),
        (ProgressState.PROBE, 3, 0, (ProgressState.PROBE, 8)),
        (ProgressState.REPLICATE, 6, 5, (ProgressState.PROBE, 6)),
        (ProgressState.REPLICATE, 3, 0, (ProgressState.REPLICATE, 8)),
        (ProgressState.SNAPSHOT, 7, 5, (ProgressState.SNAPSHOT, 8)),
    ],
    ids=lambda value: str(value),
)
def test_rejected(pace: ProgressState, index: int, hint: int, want: tuple[ProgressState, int]) -> None:
    b = follower(pace)
    b.maybe_decrement(index, hint)
    assert (b.state, b.next) == want


def test_needing_a_snapshot_forgets_what_was_under_way() -> None:
    b = follower(ProgressState.REPLICATE)
    b.sent_entries(9, 10)
    b.become_snapshot()
    assert b.state is ProgressState.SNAPSHOT
    assert not b.inflight
    b.maybe_update(9)
    b.become_replicate()
    assert (b.state, b.next) == (ProgressState.REPLICATE, 10)


def sending() -> Progress:
    """Chunks of 10 bytes: 3 arrived, 2 more are under way."""
    b = follower(ProgressState.SNAPSHOT)
    b.start_snapshot(7)
    b.offset = 50
    b.resume_snapshot_at(30)
    return b


def test_chunks_go_on_behind_what_arrived() -> None:
    b = sending()
    assert (b.arrived, b.offset) == (30, 50)
    b.resume_snapshot_at(40)
    assert (b.arrived, b.offset) == (40, 50)
    b.resume_snapshot_at(70)
    assert (b.arrived, b.offset) == (70, 70)


def test_the_same_offset_again_means_a_lost_chunk_and_is_believed_once() -> None:
    b = sending()
    b.resume_snapshot_at(30)
    assert b.offset == 30
    b.offset = 50
    b.resume_snapshot_at(30)
    assert b.offset == 50
    b.resume_snapshot_at(40)
    b.resume_snapshot_at(40)
    assert b.offset == 40


def test_a_smaller_offset_means_a_restarted_receiver() -> None:
    b = sending()
    b.resume_snapshot_at(10)
    assert (b.arrived, b.offset) == (10, 10)


def test_a_heartbeat_without_news_sends_again() -> None:
    b = sending()
    b.stalled(90)
    assert b.offset == 50
    b.stalled(90)
    assert b.offset == 30
    b.resume_snapshot_at(100)
    b.stalled(90)
    b.stalled(90)
    assert b.offset == 90
