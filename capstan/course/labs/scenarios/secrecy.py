"""Keeps the hidden trials out of a grade. What they have found becomes remarks for the teacher alone.

A solution can put what it has seen of a trial into the text of an exception, so that text stays out too.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from capstan.course.labs.definition import Lab
from capstan.course.labs.search.world import Outcome
from capstan.course.labs.simulation import Failure

ERROR = "the solution was stopped in a hidden trial, and your teacher sees why"
DETAIL = "This trial is hidden, so only your teacher sees what has happened in it."


@dataclass(frozen=True, slots=True)
class Secret:
    """What a hidden trial has found, with the values that repeat it. An error has no `order`."""

    sentence: str
    seed: int
    rule: str
    order: str = ""


def is_hidden(lab: Lab, trial: str) -> bool:
    return lab.scenarios is not None and lab.scenarios.trials[trial].hidden


def of_failure(failure: Failure) -> Secret:
    return Secret(f"{failure.rule} ({failure.trial}): {failure.sentence}", failure.seed, failure.rule, failure.order)


def of_error(lab: Lab, trial: str, error: str, seed: int) -> Secret:
    assert lab.scenarios is not None
    return Secret(f"{trial}: {error}", seed, next(iter(lab.scenarios.trials[trial].rules.values())))


def public_part(lab: Lab, outcome: Outcome | None) -> Outcome | None:
    if outcome is None or outcome.runs is None:
        return outcome
    runs = {trial: made for trial, made in outcome.runs.items() if not is_hidden(lab, trial)}
    found: Sequence[Failure] = [each for each in outcome.failures if each.trial in runs]
    return replace(outcome, found=next(iter(found), None), others=found[1:], runs=runs) if runs else None
