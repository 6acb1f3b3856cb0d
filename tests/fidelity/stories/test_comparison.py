"""The comparison tells each kind of wrong reaction from a right one."""

import hashlib
from collections import Counter

import pytest

from tests.fidelity.stories import section
from tests.fidelity.stories.changes import Change, Recording
from tests.fidelity.stories.comparison import compare, grave_differences, on_common_ground, stray_containers
from tests.fidelity.stories.containers import Container, Look, states
from tests.fidelity.stories.drawn import draw
from tests.fidelity.stories.faults import Crash, Cut, Hang, Kill, Pause, PowerOff, SlowDisk
from tests.fidelity.stories.run import Step


def run(*changes):
    return Recording(300, [Step(0, "a cut"), Step(200, "its end", lasted=200)], list(changes))


def lost(time):
    return Change(time, "Node", "worker-0", "Ready", "Unknown", "True")


def back(time):
    return Change(time, "Node", "worker-0", "Ready", "True", "Unknown")


def pod(time, aspect="ready", value=True):
    return Change(time, "Pod", "web@worker-0#1", aspect, value, not value)


def write(seconds, outcome):
    return Change(seconds, "call", "create a", "create", outcome)


@pytest.mark.parametrize(
    ("ours", "real", "differences"),
    [
        ([lost(42)], [lost(54)], [""]),
        ([lost(48)], [lost(75)], ["time"]),
        ([], [lost(50)], ["only on Kubernetes"]),
        ([lost(80), back(80.5)], [], ["only here", "only here"]),
        ([pod(10), pod(11, value=False)], [], []),
        ([pod(10), pod(20, value=False)], [], ["only here", "only here"]),
        ([pod(10), pod(14, "terminating")], [pod(10, "terminating"), pod(14)], ["order", ""]),
        ([pod(203)], [pod(255)], [""]),
        ([pod(203)], [pod(290)], ["time"]),
        ([lost(203)], [lost(255)], ["time"]),
        ([write(25, "500")], [write(7, "500")], ["time"]),
        ([write(7, "504")], [write(7, "500")], ["value"]),
    ],
)
def test_differences(ours, real, differences):
    assert [each.difference for each in compare(run(*ours), [run(*real)])] == differences


def test_one_real_run_that_agrees_is_enough():
    assert [each.difference for each in compare(run(lost(48)), [run(lost(75)), run(lost(50))])] == [""]


@pytest.mark.parametrize(
    ("ours", "first", "second", "differences"),
    [
        ([lost(48)], [lost(50)], [lost(52)], [""]),
        ([], [lost(50)], [lost(52)], ["only on Kubernetes"]),
        ([lost(48)], [], [], ["only here"]),
        ([lost(48)], [lost(50)], [], []),
        ([], [lost(50)], [], []),
        ([lost(120)], [lost(50)], [lost(85)], []),
        ([write(7, "504")], [write(7, "500"), lost(50)], [write(7, "500")], ["value"]),
    ],
)
def test_only_what_two_real_runs_share_is_common_ground(ours, first, second, differences):
    assert [each.difference for each in on_common_ground(run(*ours), run(*first), run(*second))] == differences


@pytest.mark.parametrize("change", [lost(50), pod(70, "disruption", "DeletionByTaintManager"), write(0, "ok")])
def test_a_difference_is_grave_if_no_real_run_shares_our_side(change):
    assert [each[0] for each in grave_differences(run(change), [run(), run()])] == ["only here"]
    assert [each[0] for each in grave_differences(run(), [run(change), run(change)])] == ["only on Kubernetes"]
    assert grave_differences(run(), [run(change), run()]) == grave_differences(run(change), [run(change), run()]) == []


def test_a_kept_run_is_read_as_it_was_written(tmp_path):
    section.append(tmp_path / "runs", "cut", run(lost(50), write(7, "500")))
    assert section.load(tmp_path / "runs") == {"cut": [run(lost(50), write(7, "500"))]}


def test_a_seed_draws_overlapping_faults_of_every_kind():
    scripts = [story.script for story in draw(1, 20)]
    assert draw(1, 3) == draw(1, 20)[:3]
    assert {len(script.periods) for script in scripts} == {2, 3}
    assert all(period.start < script.periods[0].end for script in scripts for period in script.periods)
    assert {type(period.fault) for script in scripts for period in script.periods} == {Kill, Pause, PowerOff, Cut}


def test_later_seeds_strike_the_whole_store_under_static_pods():
    slow, without_quorum = draw(9, 4)[1::2]
    assert slow.static_pods
    assert isinstance(slow.script.periods[0].fault, SlowDisk)
    assert len({period.machine for period in without_quorum.script.periods if period.start == 0}) == 2


def container(time, aspect, value):
    return Change(time, "Container", "web@worker-0#1", aspect, value, not value)


def down(start, end, aspect="runs"):
    return [container(start, aspect, False), container(end, aspect, True)]


def failing(start, end):
    return [Change(start, "Service", "web", "failing", True), Change(end, "Service", "web", "failing", False, True)]


@pytest.mark.parametrize(
    ("ours", "real", "strays"),
    [
        (down(10, 205), down(10, 11), ["Container web@worker-0#1"]),
        ([], down(10, 16, "answers"), ["Container web@worker-0#1"]),
        (down(10, 80), down(10, 30), ["Container web@worker-0#1"]),
        (down(10, 11), [], []),
        (down(10, 204), down(10, 240), []),
        (failing(10, 60), [], ["Service web"]),
        (failing(10, 19), [], []),
        ([pod(10)], [], []),
    ],
)
def test_a_container_that_serves_on_one_side_only_is_counted_by_itself(ours, real, strays):
    assert stray_containers(compare(run(*ours), [run(*real)])) == strays


def test_a_restart_between_two_looks_counts_as_a_start():
    first, second = (Container(id, "worker-0", "uid", "10.0.0.1") for id in "ab")
    looks = [Look(-1, {first: True}), Look(0, {second: False}), Look(1, {})]
    seen = [tuple(pods["uid"].values()) for _, pods in states(looks, zero=0)]
    assert seen == [(True, True, 0), (True, False, 1), (False, False, 1)]


def test_several_seeds_are_judged_by_their_median_and_by_any_stray_container():
    def result(differences, *further):
        same = [pod(10, f"aspect-{number}") for number in range(100 - differences)]
        extra = [pod(10, f"extra-{number}") for number in range(differences)]
        return [section.judged("story", run(*same, *extra, *further), [run(*same)])]

    assert section.report_seeds({0: result(30), 1: result(4), 2: result(0)})
    assert not section.report_seeds({0: result(30), 1: result(5), 2: result(0)})
    assert not section.report_seeds({0: result(0), 1: result(0), 2: result(0, *down(10, 90))})


def test_the_faults_of_kept_runs_are_drawn_as_they_were():
    stories = [story for seed in (1, 2, 7, 8, 10, 11, 40) for story in draw(seed, 20)]
    drawn = [
        (s.name, s.manager, s.store, s.scheduler, s.script.periods, s.script.places, s.script.rollout) for s in stories
    ]
    assert hashlib.md5(repr(drawn).encode(), usedforsecurity=False).hexdigest() == "8b10715f00cf7c5f9a1f987d1eb0d279"
    assert not any(story.script.has_data_plane for story in stories)


@pytest.mark.parametrize("drawn_from", range(12, 40))
def test_a_new_seed_strikes_the_workers_in_each_outage_and_slows_all_disks_twice(drawn_from):
    scripts = [story.script for story in draw(drawn_from, 12)]
    assert sum(sum(isinstance(each.fault, SlowDisk) for each in script.periods) == 3 for script in scripts) >= 2
    outages = Counter()
    for script in (script for script in scripts if script.strikes):
        outages[sum(period.machine.startswith("master") for period in script.periods)] += 1
        assert {type(strike.fault) for strike in script.strikes} == {Crash, Hang, Kill, PowerOff}
        assert all(strike.start + strike.seconds < script.periods[0].end for strike in script.strikes)
    assert outages == {0: 2, 2: 2, 3: 2}
