"""Plays cases in the places, and finds those whose effects differ."""

import traceback
from dataclasses import dataclass
from itertools import pairwise

from capstan.scenario.actions import ACTIONS
from tests.conformance.worlds.places import PLACES
from tests.conformance.worlds.script import Outcome, Script, differences
from tests.proc.harness import PATIENCE

FIRST = next(iter(PLACES))


@dataclass(frozen=True)
class Row:
    """The result of a case. `words` has the places that refused it, or said which containers it missed."""

    name: str
    differences: list
    words: dict

    def __str__(self):
        return "\n    ".join([self.name, *self.differences, *(f"{at}: {text}" for at, text in self.words.items())])


def batches(cases, size):
    """Divides cases into those that can follow one another in one cluster."""
    shared = [case for case in cases if not case.is_alone]
    return [shared[at : at + size] for at in range(0, len(shared), size)] + [[case] for case in cases if case.is_alone]


def _outcomes(place, cases, expected, patience):
    world, play = PLACES[place]
    possible = [case for case in cases if all(world in ACTIONS[action].worlds for action in case.actions)]
    scripts = {case.name: Script(case, expected.get(case.name), patience) for case in possible}
    if scripts:
        play([step for script in scripts.values() for step in script.steps()], 3 if cases[0].is_alone else 1)
    refused = Outcome(words=["this world refuses the action"], is_refused=True)
    return {case.name: scripts[case.name].outcome if case.name in scripts else refused for case in cases}


def _differences(outcomes):
    """Holds each place against the one before it, so that the two of one world meet even if the other world refuses."""
    accepting = [place for place, outcome in outcomes.items() if not outcome.is_refused]
    for first, second in pairwise(accepting):
        for moment in outcomes[first].views:
            for what, ours, theirs in differences(moment, outcomes[first], outcomes[second]):
                yield f"{moment}, {what}: {ours} in {first}, and {theirs} in {second}"


def compare(cases, places=tuple(PLACES), patience=PATIENCE):
    """Returns a row for each case of one batch."""
    found = {}
    for place in places:
        found[place] = _outcomes(place, cases, found.get(FIRST, {}), patience)
    rows = []
    for case in cases:
        outcomes = {place: found[place][case.name] for place in places}
        words = {place: outcome.words[0] for place, outcome in outcomes.items() if outcome.words}
        rows.append(Row(case.name, list(_differences(outcomes)), words))
    return rows


def compare_or_fail(cases, **options):
    """Does what `compare` does, but takes an error for a difference, so that the other batches are still played."""
    try:
        return compare(cases, **options)
    except Exception:
        names = "; ".join(case.name for case in cases)
        return [Row(names, [f"this batch has failed: {traceback.format_exc(-6)}"], {})]
