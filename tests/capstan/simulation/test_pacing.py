"""How far the time of a simulated cluster may go, for each way in which its users can wait for it."""

from math import inf

import pytest

from capstan.simulation.server.pacing import LONGEST_SLEEP, MAX_DEBT, PATIENCE, Follower, Pace


def running(speed):
    pace = Pace()
    pace.run(100.0, 5.0, speed)
    return pace


def following(pace, timer=inf, drive=0):
    follower = pace.followers[len(pace.followers)] = Follower()
    follower.report(0, timer, drive)
    return follower


@pytest.mark.parametrize(("speed", "due"), [(0.001, 5.0001), (1, 5.1), (60, 11.0), (inf, inf)])
def test_time_passes_at_its_speed(speed, due):
    assert running(speed).due(100.1, 5.0) == pytest.approx(due)


def test_a_night_of_sleep_is_not_made_up_for():
    pace = running(1)
    woken = pace.due(30_000.0, 5.0)
    assert woken == 5.0 + MAX_DEBT + LONGEST_SLEEP
    assert pace.due(30_000.1, woken) == pytest.approx(woken + 0.1)


def test_a_stopped_cluster_moves_only_for_a_program_that_drives_it_to_a_timer():
    pace = Pace()
    following(pace, timer=6.0)
    following(pace, drive=1)
    assert (pace.due(100.0, 5.0), pace.sleep(100.0, 5.1)) == (5.0, inf)
    following(pace, timer=7.0, drive=1)
    assert (pace.due(100.0, 5.0), pace.next_timer()) == (inf, 6.0)


def test_a_stop_holds_against_the_calls_in_progress_but_not_against_the_next():
    pace = running(1)
    follower = following(pace, timer=6.0, drive=1)
    pace.requests.add(9)
    pace.stop()
    assert pace.due(100.1, 5.0) == 5.0
    follower.report(0, 6.0, 2)
    assert pace.due(100.1, 5.0) == inf


def test_time_waits_until_a_program_has_ended_all_its_turns_but_not_for_ever():
    pace = running(1)
    follower = following(pace, timer=5.5)
    follower.begin_turn(100.0)
    follower.begin_turn(100.1)
    follower.report(1, 6.0, 0)
    assert pace.waits_until(100.2) == 100.0 + PATIENCE
    assert (pace.waits_until(100.0 + PATIENCE), pace.next_timer()) == (None, inf)
    follower.report(2, 6.0, 0)
    assert (pace.waits_until(100.2), pace.next_timer()) == (None, 6.0)


def test_it_wakes_for_each_event_only_while_a_user_waits():
    pace = running(1)
    assert pace.sleep(100.0, 5.01) == LONGEST_SLEEP
    pace.requests.add(1)
    assert pace.sleep(100.0, 5.01) == pytest.approx(0.01)
