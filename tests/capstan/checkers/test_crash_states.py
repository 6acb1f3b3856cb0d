"""The verdict on crash states says what a sweep has assumed, and what it has left undone."""

from dataclasses import asdict, replace

import pytest

from capstan.history.crash_states import FINALS, NO_WRITE, CrashFinding, Sweep
from tests.capstan.checkers.runs import run, run_check


def judged(**fields):
    sweep = Sweep("default/db", "", **{"states": 5, "ending": "states", **fields})
    return run_check("crash-states", run(finals={FINALS: [asdict(sweep)]}))


@pytest.mark.parametrize(
    ("count", "named"), [(0, ""), (1, "/data/log from before"), (3, "/data/log and 2 other files from before")]
)
def test_a_green_sweep_names_what_it_has_taken_as_durable(count, named):
    finding = judged(taken_as_durable=count, example_of_taken="/data/log")
    assert finding.outcome == "ok"
    assert named in finding.summary
    assert ("never synced" in finding.summary) == bool(count)


FOUND = CrashFinding("it no longer starts", "the power fails early", ext4=True, tears_page=False, bundle="b")


@pytest.mark.parametrize(
    ("fields", "last_line"),
    [
        ({}, "b stands for 1 of 5 states"),
        ({"ending": ""}, "has ended early: the run was interrupted"),
        ({"ending": "", "problem": "the disk is full"}, "has ended early: the disk is full"),
        ({"is_replay": True}, "also in its recovery, needs a new record"),
    ],
)
def test_a_finding_says_how_far_it_can_be_trusted(fields, last_line):
    finding = judged(findings=[FOUND], **fields)
    assert finding.outcome == "violated"
    assert finding.because[-1].endswith(last_line)


def test_the_first_line_is_short_and_the_cause_follows():
    finding = judged(findings=[replace(FOUND, kind=NO_WRITE)])
    assert finding.summary == "after a power cut, pod default/db takes no more writes"
    assert finding.because[1] == "this happens if the power fails early; ext4 can leave this state"


@pytest.mark.parametrize(
    ("fields", "keys"),
    [
        ({"written": 5}, []),
        ({}, ["states-only-read"]),
        ({"written": 5, "without_write": ["seats"]}, ["states-only-read"]),
        ({"written": 5, "may_lose": ["register"]}, ["next-write-may-be-lost"]),
    ],
)
def test_a_green_sweep_says_where_no_write_had_to_be_kept(fields, keys):
    assert [each.key for each in judged(workloads=["set"], **fields).details] == keys
