"""Where going back cuts the log of inputs."""

import pytest

from capstan.simulation.commands import Cut, cut_after, cut_before, latest_commands
from capstan.simulation.input_log import Input
from capstan.simulation.server.own_code import Loaded, changes
from capstan.simulation.server.simulation import Simulation

UP = "0 up spec", "0 up start", "0.5 up action"
MESSAGES = {"read": {"op": "send", "kind": "pod.list"}, "write": {"op": "send", "kind": "pod.create"}}
MESSAGES |= {op: {"op": op, "key": "k", "fault": {"key": "k"}} for op in ("join", "keep", "end")}


def log(*rows):
    """A row has a time, a command or "-", an operation, and for an action the time at which it began."""
    inputs = []
    for time, command, op, *since in map(str.split, (*UP, *rows)):
        message = {**MESSAGES.get(op, {"op": op}), **({} if command == "-" else {"command": command})}
        if op == "action":
            message["action"] = dict.fromkeys(("since", "began"), float(since[0] if since else time))
        inputs.append(Input(float(time), 1, message, ""))
    return inputs


def cut_at(row, time):
    return Cut(len(UP) + row, time)


@pytest.mark.parametrize(
    ("rows", "cut", "count"),
    [
        (["1 a write", "2 a action 1", "2 b join", "2 b poweroff", "2 b action"], (2, 2), 1),
        (["1 a poweroff", "1 a action", "1 b join", "1 b heal"], (2, 1), 1),
        (["1 a read", "2 a write", "3 a action 2", "3 a write", "4 a action 3", "4 b read"], (0, 1), 1),
        pytest.param(["1 a crash", "1 a action", "2 b write"], (0, 1), 1, id="a refused write"),
        pytest.param(["1 a crash", "1 b join", "1 b end"], (0, 1), 1, id="a refused fault"),
        pytest.param(["1 a keep", "1 b end"], (1, 1), 1, id="the end of a loop"),
        pytest.param(["1 a read", "2 b crash", "3 a write", "4 a action 3"], (2, 3), 1, id="kubectl edit"),
        pytest.param(["1 a crash", "1 a action", "2 b pause", "3 a restart", "4 - heal"], (2, 2), 1, id="--for"),
        pytest.param(["1 a write", "2 b crash", "2 b action", "3 a action 1"], (0, 1), 2, id="a slow answer"),
        pytest.param(["1 z crash", "1 a action", "2 b action", "3 a action", "4 b action"], (1, 1), 2, id="in turns"),
        pytest.param(["1 a crash", "1 - crash", "1 - action"], (1, 1), 1, id="a lesson"),
    ],
)
def test_an_undo_takes_back_whole_commands_and_as_few_as_it_can(rows, cut, count):
    undone = latest_commands(log(*rows))
    assert (undone[0].before, len(undone)) == (cut_at(*cut), count)


def test_up_is_not_undone():
    assert latest_commands(log("1 a join", "1 a read", "1 a closed")) == []


def test_only_the_known_operations_are_no_change():
    """An operation that is added to the simulation fails here, so that its author decides."""
    simulation = Simulation(0)
    simulation.world.close()
    quiet = {op for op in simulation.world.held.operations if not latest_commands(log(f"1 a {op}"))}
    assert quiet == {"attend", "end", "own", "release", "processes"}


def test_a_time_never_parts_a_write_from_its_answer_in_that_instant():
    inputs = log("6.035 a write", "6.0394 a action 6.035", "6.0394 b crash", "6.0394 b action", "9 c crash")
    assert cut_before(inputs, 6.0394) == cut_before(inputs, 6.039) == cut_at(2, 6.0394)
    assert cut_before(inputs, 6.035) == cut_at(0, 6.035)
    assert cut_before(inputs, 0) == Cut(2, 0)
    for step in (0.1, 2, 600):
        assert cut_after(inputs, 6.0394 + step - step).position == len(UP) + 4


def test_code_that_has_changed_is_either_run_again_or_stale(tmp_path):
    (file := tmp_path / "a.py").write_text("third")
    first, second = Loaded(1, str(file), "first"), Loaded(9, str(file), "second")
    assert changes([first, second], [first], 5) == ([], [str(file)])
    assert changes([first, second], [first], 12) == ([str(file)], [])
    assert changes([first], [first._replace(version="second")], 5) == ([str(file)], [])
