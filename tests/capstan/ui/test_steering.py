"""What the page makes of a user's choices: faults with sides, and stale reads."""

import pytest

from capstan.simulation.stale_requests import missed_writes, stale_reads
from capstan.ui import steering
from capstan.ui.view import network
from cluster.bus.wire import pack, unpack
from cluster.world.choices import TIME, Choice, Messages, Moment


def row_of(action, **fields):
    return unpack(pack(Choice(action, Moment(TIME), **fields)))


def write(text, began, ended, outcome="ok"):
    return {"choice": row_of("write", request=text), "began": began, "ended": ended, "outcome": outcome, "value": None}


def read(value, began, key="x"):
    return {"choice": row_of("read", request=key), "began": began, "ended": began + 1, "outcome": "ok", "value": value}


@pytest.mark.parametrize(
    ("requests", "is_stale"),
    [
        ([write("x=1", 0, 1), write("x=2", 2, 3), read(1, 4)], True),
        ([write("x=1", 0, 1), read(None, 4)], True),
        ([write("x=1", 0, 1), write("x=2", 2, 3), read(2, 4)], False),
        ([write("x=1", 0, 1), write("y=2", 2, 3), read(1, 4)], False),
        ([write("x=1", 0, 1), write("x=2", 2, 4.5), read(1, 4)], False),
        ([write("x=1", 0, 2.5), write("x=2", 2, 3), read(1, 4)], False),
        ([write("x=1", 0, 1), write("x=2", 2, 3, "unknown"), read(1, 4)], False),
        ([write("x=1", 0, 1), write("x=2", 2, 3), write("x=1", 3.5, None, "open"), read(1, 4)], False),
        ([write("x=1", 0, 1), write("x=2", 2, 3), write("x=1", 3.5, 3.6, "fail"), read(1, 4)], True),
    ],
)
def test_a_read_is_stale_only_if_its_value_had_certainly_been_overwritten(requests, is_stale):
    numbered = [each | {"number": number} for number, each in enumerate(requests, 1)]
    assert stale_reads(numbered) == ({len(requests)} if is_stale else set())


@pytest.mark.parametrize(
    ("requests", "missed"),
    [
        ([write("x=1", 0, 1), write("y=1", 2, 3), read(None, 4)], {1}),
        ([write("x=1", 0, 1), write("x=2", 2, 3), write("x=3", 4, 5), read(2, 6), write("x=4", 8, 9)], {3}),
        ([write("x=1", 0, 1), write("x=2", 2, 3), read(2, 4)], set()),
        ([write("x=1", 0, 1, "unknown"), read(None, 4)], set()),
        ([write("x=1", 0, 1), read(None, 4) | {"choice": row_of("read", request="x", may_be_stale=True)}], set()),
    ],
)
def test_a_write_is_missed_only_by_a_later_read_that_had_to_see_it(requests, missed):
    assert missed_writes([each | {"number": number} for number, each in enumerate(requests, 1)]) == missed


def test_a_chosen_cut_makes_sides_and_holding_all_is_no_fault():
    machine_of = {f"store-{n}": f"master-{n}" for n in range(3)}
    chosen = (row_of("hold", messages=Messages()), row_of("isolate", hosts=("store-1",)))
    status = {
        "hosts": {name: {"machine": machine} for name, machine in machine_of.items()},
        "choices": [{"id": f"c{n}", "choice": row, "since": 1.0} for n, row in enumerate(chosen)],
    }
    faults = steering.faults_of(status)
    assert [fault.id for fault in faults] == ["choice:c1"]
    sides = network.sides(machine_of, list(machine_of), faults)
    assert [side.machines for side in sides] == [("master-1",), ("master-0", "master-2")]
    assert network.link_states(machine_of, faults)["master-0 master-1"] == "cut"
