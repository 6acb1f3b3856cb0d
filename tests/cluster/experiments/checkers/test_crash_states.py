"""The verdict on crash states says what a sweep has assumed, and what it has left undone."""

from dataclasses import asdict

import pytest

from cluster._experiments.history.crash_states import FINALS, Sweep
from tests.cluster.experiments.checkers.runs import run, run_check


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
