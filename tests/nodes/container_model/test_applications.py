"""Small applications in the simulator: each has the verdict that it has on real processes, or unknown with a reason.

tests/proc/test_container_faults.py runs the same table on real processes.
"""

from dataclasses import replace
from functools import cache

import pytest

from capstan.checkers.registry import CHECKS, evaluate
from capstan.checkers.validity.grounds import Grounds
from capstan.execution.runner import simulate
from capstan.scenario.notes import notes
from capstan.scenario.reader import read
from tests.nodes.container_model.applications import (
    FOLLOWED,
    GUESSED,
    PLACEHOLDER,
    answers,
    right_answers,
    scenario,
)

pytestmark = pytest.mark.slow

TABLES = {"followed": FOLLOWED, "guessed": GUESSED, "placeholder": PLACEHOLDER}


@cache
def played(table):
    given = read(scenario(TABLES[table], 4), "s.yaml", None, CHECKS)
    run = simulate(given, 1)
    assert run.meta.complete, run.meta.problem
    return given, run


def said(run):
    events = {e.object["metadata"]["name"]: e.object for e in run.events if e.kind == "Event"}.values()
    return [event for event in events if event["reason"] == "SimulatorGuess"]


def test_what_the_simulator_follows_has_the_real_verdict():
    given, run = played("followed")
    assert answers(Grounds(run).run, FOLLOWED) == right_answers(FOLLOWED)
    assert (said(run), list(notes(given)), evaluate(run, given.checks).caveats) == ([], [], ())


@pytest.mark.parametrize("table", ["guessed", "placeholder"])
def test_a_guess_has_one_event_and_one_note_and_makes_the_verdict_unknown(table):
    (given, run), applications = played(table), TABLES[table]
    assert answers(Grounds(run).run, applications) == dict.fromkeys(applications, ["unknown"] * 2)
    assert evaluate(run, given.checks).outcome == "unknown"
    noted = [text for _, text in notes(given)]
    assert len(noted) == len(said(run)) == len(applications)
    for (name, application), note in zip(applications.items(), noted, strict=True):
        (event,) = [each for each in said(run) if each["involvedObject"]["name"].startswith(name)]
        assert (event["type"], event["count"]) == ("Warning", 1)
        assert application.guess in event["message"]
        assert f"/{name}, {event['message']}; " in note


@pytest.mark.fast
def test_a_container_that_has_to_end_ends_with_0():
    found = answers(played("guessed")[1], GUESSED)
    assert found["init"] == ["ok", "ok"]
    assert found["no-program"] == found["pipe"] == ["violated", "ok"]


@pytest.mark.fast
def test_the_verdict_names_the_image_even_if_the_event_is_lost():
    given, run = played("placeholder")
    for seen in (run, replace(run, events=tuple(e for e in run.events if e.kind != "Event"))):
        verdict = evaluate(seen, given.checks)
        assert (verdict.outcome, len(verdict.caveats)) == ("unknown", 1)
        assert "`standIns: [example.test/shop:1.4]`" in verdict.reason


@pytest.mark.fast
def test_stand_ins_accepts_the_image_that_was_guessed_and_not_its_neighbour():
    given, run = played("guessed")

    def unaccepted(*images):
        ground = Grounds(replace(run, meta=replace(run.meta, stand_ins=images))).run
        return answers(ground, GUESSED)["init"][0], len(list(notes(replace(given, stand_ins=images))))

    assert unaccepted("nginx") == ("unknown", 4)
    assert unaccepted("nginx", "busy*") == ("ok", 0)
