"""When the entries of a timeline begin, how often they are repeated, and the outcome of `await`."""

import asyncio

import pytest

from capstan.checkers.object_checks import journal_events
from capstan.execution.runner import simulate
from capstan.nemesis.targets import TargetResolver
from capstan.scenario.conditions.condition import parse as condition
from capstan.scenario.model import SteadyState
from cluster.base.errors import UsageError
from tests.capstan.execution.scenarios import STORE, make_scenario, simulated, step, strikes


def test_entries_begin_in_order_and_at_their_time() -> None:
    run = simulated(
        make_scenario(
            step("say", {"text": "one"}, at=1.0),
            step("say", {"text": "two"}, after=0.5),
            step("wait", {"for": 1.0}),
            step("say", {"text": "three"}),
            step("say", {"text": "four"}, at=2.0),
            seconds=6.0,
        )
    )
    began = run.meta.phases["timeline"][0]
    said = [(m.text, round(m.time - began, 3)) for m in run.moments if m.text in ("one", "two", "three", "four")]
    assert said == [("one", 1.0), ("two", 1.5), ("three", 2.5), ("four", 2.5)]
    assert run.meta.phases["timeline"][1] - began == pytest.approx(6.0, abs=0.01)


@pytest.mark.slow
def test_an_entry_is_repeated_by_count_until_a_condition_holds_or_to_the_end() -> None:
    counted = simulated(make_scenario(step("restart", {"targets": "store-1"}, every=0.5, repeat=4), seconds=1.0))
    assert len(strikes(counted, "restart")) == 4
    until = simulated(
        make_scenario(step("restart", {"targets": "store-1"}, every=0.7, until="operations >= 40"), seconds=1.0)
    )
    assert 1 <= len(strikes(until, "restart")) <= 4
    over = simulated(make_scenario(step("restart", {"targets": "store-1"}, every=1.0), seconds=3.5))
    assert len(strikes(over, "restart")) == 4


def test_await_is_violated_by_a_condition_that_does_not_hold_or_never_should() -> None:
    run = simulated(
        make_scenario(
            step("restart", {"targets": "store-2"}),  # before the first fault, a failed await would end the run
            step("await", {"condition": "store-1 is down"}, within=0.5),
            step("await", {"condition": "store-1 is down", "expect": "never"}, within=0.5),
            step("kill", {"targets": "store-1"}),
            step("await", {"condition": "store-1 is down", "expect": "never"}, within=0.5),
        )
    )
    assert [m.outcome for m in run.moments if m.text.startswith("await")] == ["violated", "ok", "violated"]


def test_an_entry_waits_for_when_and_is_left_out_after_within() -> None:
    run = simulated(
        make_scenario(
            step("kill", {"targets": "store-1"}, after=1.0, lasting=1.0),
            step("say", {"text": "it is down"}, when="store-1 is down"),
            step("say", {"text": "it is up"}, when="store-1 is running", within=3.0),
            step("say", {"text": "never"}, when="store-1 is paused", within=0.5),
        )
    )
    texts = {m.text: m for m in run.moments}
    (kill,) = run.strikes
    assert kill.until is not None
    assert texts["it is up"].time == pytest.approx(kill.until, abs=0.1)
    assert "never" not in texts
    assert [m.outcome for m in run.moments if "left out" in m.text] == ["unknown"]


def test_parallel_branches_begin_together_and_a_sequence_in_order() -> None:
    run = simulated(
        make_scenario(
            step(
                "parallel",
                steps=(
                    step("sequence", steps=(step("wait", {"for": 1.0}), step("say", {"text": "slow"}))),
                    step("say", {"text": "fast"}),
                ),
            ),
            step("say", {"text": "after"}),
        )
    )
    assert [m.text for m in run.moments if m.text in ("slow", "fast", "after")] == ["fast", "slow", "after"]


def test_heal_undoes_a_named_fault_or_all() -> None:
    run = simulated(
        make_scenario(
            step("pause", {"targets": "store-1"}, name="nap"),
            step("loss", {"probability": 0.1}, name="noise"),
            step("heal", {"name": "nap"}, after=1.0),
            step("heal", {"name": "unknown"}, after=0.5),
            step("heal", {}, after=0.5),
        )
    )
    began = run.meta.phases["timeline"][0]
    ends = {s.name: round((s.until or 0.0) - began, 2) for s in run.strikes}
    assert ends == {"nap": 1.0, "noise": 2.0}
    assert [m.outcome for m in run.moments if "heal unknown" in m.text] == ["unknown"]


@pytest.mark.slow
@pytest.mark.parametrize("second", ["kill", "poweroff"])
@pytest.mark.parametrize("first", ["kill", "poweroff"])
@pytest.mark.parametrize(("lasting", "end"), [(0.5, 2.0), (2.0, 3.0)])
def test_a_host_stays_down_until_the_last_of_overlapping_faults_ends(first, second, lasting, end):
    faults = (
        step(first, {"targets": "store-1"}, lasting=2.0),
        step(second, {"targets": "store-1"}, after=1.0, lasting=lasting),
    )
    run = simulated(make_scenario(*faults, step("wait", {"for": 3.0})))
    began = run.meta.phases["timeline"][0]
    boots = [time - began for time, host, _, _ in journal_events(run, "boot") if host == "store-1"]
    assert boots[1:] == [pytest.approx(end, abs=0.01)]


def test_a_fault_lasts_as_long_as_written_though_its_target_is_slow_to_find(monkeypatch):
    resolve = TargetResolver.resolve

    async def slowly(*args, **options):
        await asyncio.sleep(0.25)
        return await resolve(*args, **options)

    monkeypatch.setattr(TargetResolver, "resolve", slowly)
    run = simulated(make_scenario(step("pause", {"targets": "store-1"}, lasting=0.3), step("wait", {"for": 1.0})))
    assert run.strikes[0].until - run.strikes[0].since == pytest.approx(0.3)


@pytest.mark.slow
def test_the_seed_determines_what_is_left_out_by_chance() -> None:
    scenario = make_scenario(*(step("restart", {"targets": "store-1"}, chance=0.5, after=0.2) for _ in range(12)))
    one, again, other = simulated(scenario, 1), simulated(scenario, 1), simulated(scenario, 2)
    assert 0 < len(one.strikes) < 12
    assert [s.since for s in one.strikes] == [s.since for s in again.strikes]
    assert [s.since for s in one.strikes] != [s.since for s in other.strikes]


def test_without_a_steady_state_the_run_ends_incomplete() -> None:
    scenario = make_scenario(
        step("kill", {"targets": "store-1"}), steady=SteadyState((condition("store members = 5"),), 1.0)
    )
    run = simulate(scenario, 1)
    assert not run.meta.complete
    assert "store members = 5" in run.meta.problem
    assert not run.strikes


def test_impossible_scenarios_are_refused_before_anything_starts() -> None:
    with pytest.raises(UsageError) as caught:
        simulate(make_scenario(step("drain", {"targets": "worker-0"}), shape=STORE), 1)
    assert "whole cluster" in str(caught.value)
    assert "scenario:drain" in str(caught.value)
    with pytest.raises(UsageError, match="http needs apiservers"):
        simulate(make_scenario(shape=STORE, workload="http"), 1)
    with pytest.raises(UsageError, match="no workload .registers.; did you mean 'register'"):
        simulate(make_scenario(workload="registers"), 1)
