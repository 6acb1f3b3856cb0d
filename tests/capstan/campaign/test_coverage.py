"""The marks and states that a campaign reports, and its advice."""

from random import Random

import pytest

from capstan.campaign.coverage import Coverage
from capstan.campaign.marks import CATALOGUE
from capstan.campaign.result import Result, result_from_data, unknown
from capstan.cli.experiments.campaign_progress import coverage_lines


def result(seed, states=(), marks=()):
    return Result(seed, "holds", "", digest="d", marks=tuple(marks), parts=("store",), states=tuple(states))


def covered(results):
    coverage = Coverage()
    for each in results:
        coverage.add(each)
    return coverage


def test_marks_are_counted_by_runs_and_only_those_that_apply_are_missed():
    coverage = covered([result(0, marks=["disk-failed"]), result(1, marks=["disk-failed", "write-repeated"])])
    lines, marks = coverage_lines(coverage), coverage.data()["marks"]
    assert lines[:4] == [
        f"2 of {len(CATALOGUE['store'])} rare states were reached, in this many runs:",
        "        2  A member stopped because a write to its disk failed.",
        "        1  A member received the same write twice.",
        "    never  A member restarted with a torn record at the end of its log.",
    ]
    assert list(marks) == list(CATALOGUE["store"])
    assert (marks["disk-failed"]["runs"], marks["restart-torn-log"]["runs"]) == (2, 0)


def test_a_mark_that_was_reached_is_reported_even_if_it_was_not_expected():
    assert covered([result(0, marks=["pod-evicted"])]).data()["marks"]["pod-evicted"]["runs"] == 1


def test_the_report_does_not_depend_on_the_order_in_which_runs_end():
    results = [result(500 + number, states=[0, number // 10]) for number in range(64)]
    expected = covered(results)
    assert expected.growth() == [(4, 1), (8, 1), (16, 2), (32, 4), (64, 7)]
    Random(1).shuffle(results)
    assert (coverage_lines(covered(results)), covered(results).data()) == (coverage_lines(expected), expected.data())


@pytest.mark.parametrize(
    ("runs", "fruitful", "advice"),
    [
        (19, [0], "With 19 runs it is too early"),
        (100, [0, 49], "The last 50 runs reached no new state"),
        (100, [], "The last 100 runs reached no new state"),
        (100, [0, 49, 50], "1 of the last 50 runs reached a new state"),
        (100, [0, 70, 99], "2 of the last 50 runs reached a new state"),
    ],
)
def test_the_advice_looks_at_the_later_half_of_the_runs(runs, fruitful, advice):
    results = [result(seed, states=[seed, 1000 + seed] if seed in fruitful else []) for seed in range(runs)]
    assert covered(results).advice().startswith(advice)


def test_lost_runs_do_not_pass_for_runs_without_news():
    coverage = covered([result(0, states=[1]), *(unknown(seed, "the worker died") for seed in range(1, 100))])
    assert coverage.advice().startswith("With 1 run it is too early")


def test_nothing_is_printed_for_a_cluster_without_marks():
    assert coverage_lines(covered([Result(0, "holds", "", digest="d")])) == []


def test_marks_and_states_survive_the_way_from_a_worker():
    sent = result(3, states=[7, 1 << 31], marks=["disk-failed"])
    assert result_from_data(sent.data()) == sent
