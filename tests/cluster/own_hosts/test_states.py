"""What `Host.show` records, and what is read back from that."""

import copy
import json
import pickle

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import capstan
from capstan.history.host_states import states_at
from cluster.bus import wire
from cluster.journal.shown_states import STATE, ShownStates
from cluster.journal.state_words import brief_state
from cluster.own_hosts.showing import OwnState
from tests.cluster.own_hosts.programs import run

SCALARS = st.none() | st.integers(-2, 300) | st.sampled_from(["a", "at", b"\x91"])
KEYS = st.sampled_from(["at", "set", "a", 1])
VALUES = st.recursive(SCALARS, lambda inner: st.lists(inner, max_size=4) | st.dictionaries(KEYS, inner), max_leaves=6)


def note(event, data=None, host="node-0", boot=1):
    return (0.0, 1, host, boot, event, wire.unpack(wire.pack(data or {})))


@settings(max_examples=25, deadline=None)
@given(st.lists(st.dictionaries(st.sampled_from(["x", "y"]), VALUES), max_size=6))
def test_the_differences_add_up_to_what_was_shown_and_leave_earlier_states_alone(calls):
    own, states, expected, earlier = OwnState(), ShownStates(), {}, []
    for values in calls:
        before, expected = expected, {"up": True, **expected, **values}
        difference = own.update(values)
        assert (difference is None) == (before == expected)
        if difference is not None:
            changed = states.apply(note(STATE, difference))
            assert set(changed) == {name for name in expected if name not in before or before[name] != expected[name]}
        earlier.append((states.latest["node-0"], expected))
    assert all(kept == wanted for kept, wanted in earlier)


@pytest.mark.parametrize(
    "state_at",
    [
        lambda n: list(range(n)),
        lambda n: {key: "value" for key in range(n)},
        lambda n: {"logs": {"a": [[1, "entry"]] * n}},
        lambda n: {number * 37 % 101 for number in range(n)},
        lambda n: list(range(n, 100)),
        lambda n: ["chosen"] * n + [None] * (100 - n),
    ],
    ids=["list", "dict", "nested", "set", "compacted", "slots"],
)
def test_a_small_change_of_a_large_value_makes_a_small_note(state_at):
    own, states = OwnState(), ShownStates()
    states.apply(note(STATE, own.update({"value": state_at(1)})))
    for n in range(2, 100):
        value = state_at(n)
        difference = own.update({"value": value})
        assert len(wire.pack(difference)) < 70
        states.apply(note(STATE, difference))
        assert states.latest["node-0"]["value"] == (sorted(value) if isinstance(value, set) else value)


@pytest.mark.parametrize("end", ["crash", "exit", "exited", "poweroff"])
def test_a_host_is_down_from_its_end_until_its_next_boot_shows_a_state(end):
    states = ShownStates()
    assert states.apply(note(end)) == {} == states.latest
    states.apply(note(STATE, {"set": {"term": 1, "role": "leader"}}))
    assert states.apply(note("pause")) == {}
    assert states.apply(note(end)) == {"up": (True, False)}
    assert states.apply(note("crash")) == {} == states.apply(note("boot", boot=2))
    assert states.latest == {"node-0": {"up": False, "term": 1, "role": "leader"}}
    assert states.apply(note(STATE, {"set": {"term": 1}}, boot=2)) == {"up": (False, True), "role": ("leader", None)}
    assert states.apply(note(end)) == {}, "the supervisor may record the end of a boot late"
    assert states.latest == {"node-0": {"up": True, "term": 1}}


def test_states_are_in_the_order_of_numbers_and_only_their_copies_can_be_changed():
    states = ShownStates()
    for host in ("node-10", "node-2", "client-3"):
        states.apply(note(STATE, {"set": {"log": [{"a": [1]}]}}, host))
    assert list(states.latest) == ["client-3", "node-2", "node-10"]
    state = states.latest["node-2"]
    for change in (state.clear, state["log"].pop, state["log"][0].popitem, state["log"][0]["a"].sort):
        with pytest.raises(TypeError, match="cannot be changed"):
            change()
    for copied in (copy.deepcopy(state), pickle.loads(pickle.dumps(state))):
        copied["log"][0]["a"].append(2)
    assert state == {"up": True, "log": [{"a": [1]}]}


def test_a_brief_state_keeps_the_end_of_a_log():
    state = {"up": False, "role": "leader", "vote": None, "id": "7", "log": list(range(1000)), "text": "x " * 99}
    assert brief_state(state).startswith(
        "(down) role=leader vote=None id='7' log=[(995 more), 995, 996, 997, 998, 999]"
    )
    assert len(brief_state(state)) < 140


@pytest.mark.parametrize(
    ("call", "problem"),
    [
        ("x=object()", "x cannot be shown: it has a value of the type object"),
        ("x={(1, 2): 3}", "x cannot be shown: a dict has a tuple or a set as a key"),
        ("log=[1, {(1, 2): 3}]", "log cannot be shown: a dict has a tuple or a set as a key"),
        ("x=2**70", "x cannot be shown: a number has more than 64 bits"),
        ("x=loop", "x cannot be shown: recursion limit exceeded"),
        ("x=eval('[' * 40 + ']' * 40)", "x has more than 32 levels"),
        ("x=bytes(600_000), y=bytes(700_000)", "this state has 1,300,017 bytes"),
        ("up=False", "`up` is set by Capstan"),
        ("**{'a b': 1}", "'a b' is no name for a shown value"),
    ],
)
def test_a_wrong_state_is_reported_at_its_line(tmp_path, call, problem):
    code = f"async def run(host):\n    host.show(log=[1]); loop = []; loop.append(loop)\n    host.show({call})"
    assert f"node.py:5: {problem}" in run(tmp_path, code, checks=["faults-hit"]).reason


GROWING = """
async def run(host):
    log = []
    for number in range(150):
        log.append(number)
        for _ in range(3):
            host.show(log=log, votes={"b", "a"}, raw={1: b"\\xff"})
"""


def test_only_changes_become_rows_and_a_long_log_is_not_repeated(tmp_path):
    result = run(tmp_path, GROWING, add={"node": "node.py"}, checks=["faults-hit"], out=tmp_path / "out")
    rows = capstan.load(tmp_path / "out").rows("states")
    assert rows == result.rows("states")
    first = {row["name"]: row["value"] for row in rows[:4]}
    assert first == {"up": True, "log": "[0]", "votes": '["a", "b"]', "raw": '{"1": "\\\\xff"}'}
    logs = [row for row in rows if row["name"] == "log"]
    assert [row["length"] for row in logs] == list(range(1, 151))
    assert json.loads(logs[99]["value"]) == list(range(100))
    assert (logs[100]["value"], json.loads(logs[100]["difference"])) == (None, {"at": 100, "cut": 0, "put": [100]})
    assert states_at(result.run)["node-0"]["log"] == list(range(150))


def test_an_own_check_gets_the_changes_and_the_last_states(tmp_path):
    (tmp_path / "check.py").write_text(
        "def judge(run):\n"
        "    last, changes = run['final']['states']['node-0'], run['states']\n"
        "    return {'verdict': 'ok', 'reason': f\"{len(last['log'])} {last['votes']} {changes[-1]['length']}\"}\n"
    )
    result = run(tmp_path, GROWING, add={"node": "node.py"})
    assert result, result.reason
    assert result.reason.endswith("150 ['a', 'b'] 150")


def test_secret_values_are_masked_everywhere_but_in_the_rule(tmp_path):
    code = """
    async def run(host):
        secret = "hunter2" * 9 + host.name
        host.show(password=secret, log=["x"], raw=secret.encode())
        host.show(log=["x", secret], by={secret: 1})

    def same(states):
        passwords = {state["password"] for state in states.values()}
        assert len(passwords) == 1, sorted(passwords)
    """
    result = run(tmp_path, code, checks=[{"invariant": {"run": "node.py:same"}}], out=tmp_path / "out")
    assert result.outcome == "violated"
    loaded = capstan.load(tmp_path / "out")
    shown = [result.reason, result.checks, loaded.checks, loaded.rows("states"), list(loaded.run.for_showing().records)]
    assert "node-0: password=" in str(shown)
    assert "hunter2" not in str(shown)
    assert "hunter2" not in (tmp_path / "out" / "report.html").read_text()
