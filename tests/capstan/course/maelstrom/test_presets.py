"""Tests the settings that the challenges and Maelstrom's options result in, without a process."""

from dataclasses import replace

import pytest

from capstan.checkers.transactions.elle_models import FORBIDDEN, STRONGER, decide
from capstan.checkers.transactions.rw_register import check_rw_register
from capstan.course.maelstrom.bars import check_bars
from capstan.course.maelstrom.challenges import CHALLENGES
from capstan.course.maelstrom.grading import lab_of
from capstan.course.maelstrom.nemesis import timeline_of
from capstan.course.maelstrom.options import settings_of
from capstan.history.record import Recorder
from capstan.nemesis.actions.network import _describe_sides


def test_challenge_3c_splits_the_nodes_for_five_seconds_in_every_seed():
    settings, shapes = settings_of((), CHALLENGES["3c"].parts[0]), set()
    for seed in range(60):
        first, *later = timeline_of(replace(settings, seed=seed))
        assert first.args["shape"] in ("isolate", "halves")
        assert min(first.lasting, settings.time_limit - first.at) >= 5
        shapes |= {step.args["shape"] for step in later}
    assert "majorities-ring" in shapes


def test_the_bars_of_3d_are_in_seconds_and_every_challenge_has_100_points():
    first, second = (settings_of((), part) for part in CHALLENGES["3d"].parts)
    assert (len(first.nodes), first.latency, first.max_median_latency, first.max_latency) == (25, 0.1, 0.4, 0.6)
    assert (second.nemesis, second.max_latency) == (("partition",), 0)
    assert {sum(check.points for check in lab_of(each).checks.values()) for each in CHALLENGES.values()} == {100}


def test_a_bar_in_a_description_stands_only_between_sides_that_are_cut_off():
    ring = _describe_sides("majorities-ring", [[name] for name in "abcde"])
    assert ring == "in the ring a, b, c, d, e, each receives only from 2 of its neighbours"
    assert _describe_sides("bridge", ["ab", "c", "de"]) == "a,b | d,e, and c reaches both sides"
    assert _describe_sides("", ["b", "abc"]) == "b | a,c"


def test_a_stronger_model_is_decided_in_full_and_forbids_all_that_the_weaker_one_does():
    for model, stronger in STRONGER.items():
        assert stronger not in STRONGER
        assert FORBIDDEN[model] <= FORBIDDEN[stronger]


WRITES = [["w", "x", 1], ["w", "y", 1]]


@pytest.mark.parametrize(
    ("model", "transactions", "outcome"),
    [
        ("read-atomic", [WRITES, [["r", "x", 1], ["r", "y", 1]]], "ok"),
        ("read-atomic", [WRITES, [["r", "x", 1], ["r", "x", None]]], "violated"),
        ("monotonic-atomic-view", [WRITES, [["r", "x", 1], ["r", "y", None]]], "unknown"),
        ("consistent-view", [WRITES, [["r", "x", 1], ["r", "y", None]]], "violated"),
        ("strong-serializable", [WRITES, [["r", "x", None]]], "violated"),
        ("strong-read-committed", [WRITES, [["r", "x", None]]], "ok"),
        ("strong-read-committed", [[["r", "x", 1]], WRITES], "violated"),
        ("PL-2", [[["r", "x", 1]], WRITES], "ok"),
    ],
)
def test_a_model_of_elle_is_decided_or_says_that_it_is_not(model, transactions, outcome):
    recorder = Recorder()
    for at, steps in enumerate(transactions):
        recorder.ok(recorder.invoke(f"c{at}", "rw-txn", "", steps, at), at + 0.5, steps)
    finding = decide(model, lambda name: check_rw_register(recorder.history(), name))
    assert (finding.outcome, "cannot be decided in full" in finding.summary) == (outcome, outcome == "unknown")


@pytest.mark.parametrize(
    ("median", "most", "delays", "outcomes"),
    [
        (0.399, 0.599, (0.1, 0.1, 0.1), ["ok", "ok"]),
        (0.4, 0.6, (), ["violated", "violated"]),
        (0.42, 0.65, (0.001, 0.002, 0.09), ["violated", "unknown"]),
        (0.42, 0.7, (0.001, 0.05, 0.09), ["unknown", "violated"]),
    ],
)
def test_a_bar_that_is_missed_by_less_than_the_delays_of_the_machine_is_unknown(median, most, delays, outcomes):
    figures = {"msgs-per-op": 29.9, "stable-median": median, "stable-max": most}
    findings = check_bars(settings_of((), CHALLENGES["3d"].parts[0]), (), figures, delays)
    assert [finding.outcome for finding in findings] == ["ok", *outcomes]
