"""The comparison itself tells a wrong cell, and a wrong order, from a right one."""

import pytest

from capstan.history.run import ObjectEvent
from tests.capstan.survival.applications import application
from tests.capstan.survival.test_mends import PATCHED
from tests.fidelity import cells
from tests.fidelity.applications import draw
from tests.fidelity.cells import Comparison, Measured
from tests.fidelity.flaws import FLAWS
from tests.fidelity.orders import reversed_pairs, stories


def cell(outcome, seconds, recovered=True):
    return Measured("app-00", "kill", outcome, seconds, recovered)


@pytest.mark.parametrize(
    ("ours", "real", "verdicts"),
    [
        (cell("degraded", 1), [cell("degraded", 2.9)], (True, True, False)),
        (cell("degraded", 1), [cell("degraded", 3.1)], (True, False, False)),
        (cell("down", 50), [cell("down", 40), cell("down", 41), cell("down", 300)], (True, True, False)),
        (cell("degraded", 9), [cell("down", 11), cell("degraded", 9.5)], (True, True, False)),
        (cell("degraded", 9), [cell("down", 10.5), cell("down", 11)], (False, False, True)),
        (cell("down", 12, recovered=False), [cell("down", 12)], (True, False, False)),
        (cell("down", 12, recovered=False), [cell("down", 400, recovered=False)], (True, True, False)),
    ],
)
def test_a_cell_is_held_against_all_real_runs(ours, real, verdicts):
    compared = Comparison(ours, real)
    assert (compared.has_class, compared.has_duration, compared.misses_an_outage) == verdicts


def run_with(ready, started):
    pod = {"metadata": {"uid": "1", "labels": {"app": "web"}}, "spec": {}}
    pod["status"] = {"conditions": [{"type": "Ready", "status": "True"}]}
    event = {"reason": "Started", "involvedObject": {"kind": "Pod", "name": "web-0", "uid": "1"}}
    changes = [ObjectEvent(ready, "Pod", "MODIFIED", pod), ObjectEvent(started, "Event", "ADDED", event)]
    return stories(sorted(changes, key=lambda change: change.time), "web", 0)


def test_an_order_differs_if_it_is_no_race_and_no_real_run_has_it():
    real = [run_with(ready=2, started=1)]
    assert reversed_pairs(real, run_with(ready=1, started=2)) == {("pod ready", "Event Started")}
    assert not reversed_pairs(real, run_with(ready=1, started=1.1))
    assert not reversed_pairs([*real, run_with(ready=1, started=1.1)], run_with(ready=1, started=2))


def test_drawn_applications_are_valid(seed):
    drawn = draw(seed, 40)
    assert len(application(*(obj for each in drawn for obj in each.objects)).workloads) == 40
    assert draw(seed, 5) == drawn[:5]


def test_runs_of_other_applications_are_refused(tmp_path):
    file = tmp_path / "runs.jsonl"
    cells.append(file, [cell("down", 12)], draw(1, 1))
    assert cells.load(file, draw(1, 1)) == [cell("down", 12)]
    with pytest.raises(AssertionError, match="measure again"):
        cells.load(file, draw(2, 1))


def test_each_kind_of_patch_has_an_application_for_the_real_cluster():
    assert {flaw.cause for flaw in FLAWS if flaw.patches()} == {kind for kind, _ in PATCHED}
