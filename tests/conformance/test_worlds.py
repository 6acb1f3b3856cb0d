"""A fault does the same in a run of each world, in a cluster of `up` and in `Cluster.simulated` (see `worlds`)."""

import pytest

from capstan.nemesis.actions.registry import ACTION_FUNCTIONS
from capstan.scenario.actions import ACTIONS
from tests.conformance.worlds import cases, messages
from tests.conformance.worlds.comparison import batches, compare

TABLE = {case.name: case for case in cases.table()}
SAMPLE = ("restart keep on worker", "pause on worker", "restart wipe on kubelet", "kill keep on pod")
OVERLAPS = (
    ("pause on kubelet", "pause on worker", (0, 1)),
    ("pause on worker", "poweroff abrupt on worker", (1, 0)),
    ("kill keep on kubelet", "pause on worker", (0, 1)),
    ("clockJump on worker", "clockStrobe on worker", (1, 0)),
)
PAIRS = [cases.Case(f"{a}, then {b}", (*TABLE[a].entries, *TABLE[b].entries), ends) for a, b, ends in OVERLAPS]


def assert_same(batch):
    rows = compare(batch)
    assert not [str(row) for row in rows if row.differences]
    return rows


def name_of(batch):
    return batch[0].name


def test_every_action_has_a_case():
    carried_out_by_the_timeline = {name for name, spec in ACTIONS.items() if spec.group == "control"}
    tried = {action for case in TABLE.values() for action in case.actions}
    assert tried == ACTION_FUNCTIONS.keys() == ACTIONS.keys() - carried_out_by_the_timeline


@pytest.mark.proc
def test_faults_of_a_worker_and_overlapping_faults_do_the_same_in_all_places():
    rows = assert_same([*(TABLE[name] for name in SAMPLE), *PAIRS])
    assert [row.words for row in rows] == [{}] * len(rows)


def test_every_fault_of_messages_has_a_case_in_each_of_its_variants():
    for action, spec in messages.actions_on_messages().items():
        tried = [case.faults[action] for case in messages.CASES if action in case.faults]
        assert tried, action
        for name in spec.fields.keys() - {"shape"}:  # a shape only chooses the links
            assert set(spec.fields[name].choices) <= {fields.get(name) for fields in tried if spec.fields[name].choices}


@pytest.mark.parametrize(
    "place",
    [
        pytest.param("a simulated run", marks=pytest.mark.slow),
        pytest.param("Cluster.simulated", marks=pytest.mark.slow),
        pytest.param("a run on processes", marks=pytest.mark.proc),
        pytest.param("a cluster of up", marks=[pytest.mark.proc, pytest.mark.soak]),
    ],
)
def test_the_same_messages_arrive_as_often_and_in_the_same_order(place):
    assert messages.differences(place) == []


@pytest.mark.proc
@pytest.mark.soak
@pytest.mark.parametrize("batch", batches(TABLE.values(), 10), ids=name_of)
def test_the_whole_table(batch):
    assert_same(batch)


@pytest.mark.proc
@pytest.mark.soak
@pytest.mark.parametrize("batch", batches(cases.pairs(0, 200), 10), ids=name_of)
def test_drawn_pairs(batch):
    assert_same(batch)
