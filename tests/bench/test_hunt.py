"""`bench hunt`: which bugs it takes, what its baseline plays, and how it counts. Nothing here says how fast."""

import json
from itertools import count, islice
from types import SimpleNamespace

import pytest

from bench.hunt import SYSTEMS, Search, rows_of
from capstan.cli.main import main
from capstan.scenario import files
from tests.store.bugs import ALL
from tests.zoo import timed_search
from tests.zoo.bugs import ALL as ZOO
from tests.zoo.timed_search import choose_bugs, fixed_plan, measure, search


def test_every_third_bug_is_kept_out_and_the_others_are_for_tuning():
    assert list(choose_bugs("store", ["kept-out"])) == sorted(ALL)[2::3]
    assert sorted([*choose_bugs("store", ["kept-out"]), *choose_bugs("store", ["tuning"])]) == sorted(ALL)
    others = sorted(name for name, bug in ZOO.items() if bug.component != "store")
    of_federations = choose_bugs("federation", ["kept-out"])
    assert sorted([*choose_bugs("cluster", ["kept-out"]), *of_federations]) == others[2::3]
    assert {bug.component for bug in of_federations.values()} == {"federation"}


def test_an_unknown_bug_is_refused_with_a_suggestion():
    answer = measure("store", ["no-synk"], 1, 1.0)
    assert answer["refused"] == "'no-synk' is no planted bug of a store"
    assert "no-sync" in answer["remedy"]


@pytest.mark.parametrize("system", SYSTEMS)
def test_the_baseline_repeats_one_plan_without_ambushes_under_other_seeds(system):
    first, second = islice(fixed_plan(files.load(f"hunt/{system}"), 40), 2)
    assert (first.seed, second.seed) == (40, 41)
    assert first.text == second.text
    assert "kill" in first.text
    assert "partition" in first.text
    assert "ambush" not in first.text


def searched(monkeypatch, with_bug, without_bug):
    """Searches with runs that take a second each, and that are violated under the given seeds."""
    state = SimpleNamespace(violated=without_bug, now=0.0)

    def is_violated(scenario):
        state.now += 1
        return scenario.seed in state.violated

    def method(scenario, first):
        return (SimpleNamespace(seed=seed, text=f"seed: {first}") for seed in count(first))

    monkeypatch.setattr(timed_search, "_is_violated", is_violated)
    monkeypatch.setattr(timed_search, "time", SimpleNamespace(process_time=lambda: state.now))
    return search(method, None, SimpleNamespace(install=lambda patch: patch.setattr(state, "violated", with_bug)), 0, 9)


def test_a_search_ends_at_a_violation_that_needs_the_bug_or_at_its_cap(monkeypatch, capsys):
    assert searched(monkeypatch, {1, 4}, {1}) == Search(5, 5, 4, false_alarms=1)
    assert capsys.readouterr().err == "With --seed 1, this scenario is violated without any planted bug:\nseed: 0\n"
    assert searched(monkeypatch, {9}, set()) == Search(9, 9, None)


def test_capped_searches_count_with_their_seconds_and_are_named():
    pairs = {
        "a": [(Search(1, 10, 7), Search(30, 200, None))],
        "b": [(Search(2, 20, 8), Search(4, 25, 9))],
        "c": [(Search(6, 60, 9), Search(6, 40, 9))],
    }
    first, _, _, total, median = rows_of(pairs, "the bugs kept out", 30)
    assert first.detail == "runs 10; fixed plan: runs over 200"
    assert (total.value, total.peer, total.holds, median.value) == (9, 40, False, 0.5)
    assert total.detail == "0 of 3 hunts and 1 fixed plans gave up after 30 s"
    assert rows_of({"a": pairs["a"]}, "the bugs kept out", 30)[1].holds


@pytest.mark.soak
@pytest.mark.proc
def test_the_command_measures_a_named_bug_without_a_bar(capsys):
    assert main(["bench", "hunt", "--only", "answered-before-commit", "--seconds", "0.05", "-o", "json"]) == 0
    rows = json.loads(capsys.readouterr().out)
    assert [row["what"] for row in rows[:2]] == ["answered-before-commit", "CPU to find these bugs, sum"]
    assert all(row["value"] > 0 and row["holds"] is None for row in rows)
