"""Each sentence of the shipped lessons on Raft is true at the moment at which it is said."""

import pytest

from capstan.history.host_states import state_changes
from capstan.scenario.semantics import walk_steps
from tests.scenarios.test_shipped_scenarios import load, play

pytestmark = pytest.mark.slow


def stops(name, seed):
    """Returns the members' states, in the order of their numbers, at each `say`."""
    scenario = load(name)
    run, verdict = play(scenario, seed)
    assert verdict.outcome == "holds", verdict.reason
    changes = list(state_changes(run))
    found = []
    for step in (each for each in walk_steps(scenario.timeline) if each.action == "say"):
        (said,) = (moment.time for moment in run.moments if step.args["text"] in moment.text)
        latest = {change.host: change.values for change in changes if change.time <= said}
        found.append([latest[host] for host in sorted(latest)])
    return found


def each(members, name):
    return [member[name] for member in members]


def logs(members):
    return ["".join(str(entry["term"]) for entry in member["log"]) for member in members]


def leaders(members):
    return {number: one["term"] for number, one in enumerate(members) if one["role"] == "leader" and one["up"]}


def holders(members):
    return [number for number, member in enumerate(members) if {"term": 2, "entry": "x=2"} in member["log"]]


@pytest.mark.parametrize("rng", range(3))
def test_figure_7(rng):
    given, asking, elected, refused, backed_up, filled, repaired = stops("lesson-figure-7", rng)
    assert asking == given
    figure = ["1114455666", "111445566", "1114", "11144556666", "111445566677", "1114444", "11122233333"]
    assert (logs(given), leaders(given)) == (figure, {})
    assert leaders(elected) == {0: 8}
    assert logs(elected) == ["11144556668", *figure[1:]]
    assert elected[0]["log"][10] == {"term": 8, "entry": "no-op"}
    assert each(elected, "voted_for") == ["store-0"] * 3 + [None] * 2 + ["store-0"] * 2
    assert logs(refused) == logs(backed_up) == ["11144556668"] * 2 + figure[2:]
    assert logs(filled) == ["11144556668"] * 3 + figure[3:]
    assert (logs(repaired), each(repaired, "commit")) == (["11144556668"] * 7, [11] * 7)


@pytest.mark.parametrize("rng", range(3))
@pytest.mark.parametrize(("name", "commit"), [("lesson-figure-8", 2), ("lesson-figure-8-kept", 0)])
def test_figure_8(name, commit, rng):
    a, b, c, counted, d, end = stops(name, rng)
    assert (logs(a), holders(a)) == (["12", "12", "1", "1", "1"], [0, 1])
    assert (logs(b), leaders(b)) == (["12", "12", "1", "1", "13"], {4: 3})
    assert each(b, "voted_for")[1:4] == [None, "store-4", "store-4"]
    assert (logs(c), leaders(c), holders(c)) == (["124", "12", "12", "1", "13"], {0: 4}, [0, 1, 2])
    assert each(c, "commit") == [0] * 5
    assert (logs(counted), counted[0]["commit"]) == (logs(c), commit)
    assert (logs(d), leaders(d), holders(d)) == (["124", "135", "135", "135", "135"], {4: 5}, [0])
    assert (d[0]["up"], d[0]["commit"]) == (False, commit)
    assert (logs(end), each(end, "up")) == (["135"] * 5, [True] * 5)


def test_both_lessons_on_figure_8_have_the_same_faults():
    assert list(load("lesson-figure-8").choices) == list(load("lesson-figure-8-kept").choices)


@pytest.mark.parametrize("rng", range(3))
def test_split_vote(rng):
    before, asking, split, after = stops("lesson-split-vote", rng)
    assert (each(before, "up"), leaders(before)) == ([True] * 4 + [False], {})
    assert each(asking, "voted_for") == ["store-0", "store-1", None, None, None]
    assert each(asking, "term")[:2] == [2, 2]
    assert each(asking, "role")[:2] == each(split, "role")[:2] == ["candidate"] * 2
    assert (each(split, "voted_for")[:4], leaders(split)) == (["store-0", "store-1"] * 2, {})
    assert leaders(after) == {1: 3}


def entries(member):
    return [each["entry"] for each in member["log"] if each["entry"].startswith("x=")]


@pytest.mark.fast
def test_partition():
    elected, written, waiting, two_leaders, healed = stops("lesson-partition", load("lesson-partition").seed)
    assert (leaders(elected), each(elected, "role")[1:]) == ({0: 2}, ["follower"] * 2)
    assert (list(map(entries, written)), each(written, "commit")) == ([["x=1"]] * 3, [3] * 3)
    assert (list(map(entries, waiting)), each(waiting, "commit")) == ([["x=1", "x=2"], ["x=1"], ["x=1"]], [3] * 3)
    assert (leaders(two_leaders), each(two_leaders, "voted_for")) == ({0: 2, 1: 3}, ["store-0", "store-1", "store-1"])
    assert (entries(two_leaders[1]), two_leaders[1]["commit"]) == (["x=1", "x=3"], len(two_leaders[1]["log"]))
    assert (leaders(healed), healed[0]["role"]) == ({1: 3}, "follower")
    assert list(map(entries, healed)) == [["x=1", "x=3"]] * 3
