"""Estimates the two errors of a grade in a lab of scenarios: a correct solution loses a point, or a wrong one none."""

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from random import Random

from capstan.course.labs.definition import Lab
from capstan.course.labs.grading import Played, Tally, Turn

_GRADES = 1000
"""So many grades are drawn. They can show a likelihood down to 0.1 %, and take a second or two."""
_DOUBT = 0.05
"""A bound is too low in at most this share of all measurements."""


@dataclass(frozen=True, slots=True)
class Likelihood:
    """What the sample suggests, and the `bound` that its size allows with a confidence of 95 %."""

    estimate: float
    bound: float


@dataclass(frozen=True, slots=True)
class ChanceLoss:
    """How likely a grade is to take a point from the reference. `check` is the one that loses most often, or ""."""

    likelihood: Likelihood
    check: str


def of_share(seen: int, among: int) -> Likelihood:
    """Returns the likelihood of what was `seen` in so many independent tries, with the bound of Clopper and Pearson."""
    low, high = seen / among, 1.0
    while high - low > 1e-6:
        middle = (low + high) / 2
        if _at_most(seen, among, middle) > _DOUBT:
            low = middle
        else:
            high = middle
    return Likelihood(seen / among, high)


def _at_most(seen: int, among: int, chance: float) -> float:
    """The binomial distribution, in logarithms because its coefficients outgrow a float."""
    return sum(
        math.exp(math.log(math.comb(among, hits)) + hits * math.log(chance) + (among - hits) * math.log1p(-chance))
        for hits in range(seen + 1)
    )


def chance_loss(lab: Lab, sample: Sequence[Sequence[Played]]) -> ChanceLoss:
    """Takes the trials of each seed that the reference has played, none of which has ended in an error.

    It grades sets of seeds that are drawn from those, by the grader's own rules for shares and for further seeds."""
    seeds = [{played.trial: played for played in trials} for trials in sample]
    random = Random(0)
    losses = [lost for _ in range(_GRADES) if (lost := _lost_in_a_grade(lab, seeds, random))]
    estimate = len(losses) / _GRADES
    # Drawing from the sample cannot show a failure that the sample has missed, so the bound comes from its size.
    failing = sum(any(_breaks_a_strict_check(lab, played) for played in trials) for trials in sample)
    if_seen = 1 - (1 - failing / len(sample)) ** lab.hidden
    if_unlucky = 1 - (1 - of_share(failing, len(sample)).bound) ** lab.hidden
    bound = min(1.0, if_unlucky + max(0.0, estimate - if_seen))
    counts = Counter(name for lost in losses for name in lost)
    return ChanceLoss(Likelihood(estimate, max(bound, estimate)), max(counts, key=counts.__getitem__, default=""))


def _breaks_a_strict_check(lab: Lab, played: Played) -> bool:
    return any(not lab.checks[rule].share for rule in played.failures)


def _lost_in_a_grade(lab: Lab, seeds: Sequence[Mapping[str, Played]], random: Random) -> list[str]:
    tally = Tally(lab)
    for number in range(lab.hidden):
        for played in random.choice(seeds).values():
            tally.add(replace(played, seed=number))

    def add_turns(turns: Sequence[Turn]) -> None:
        for seed, trial in turns:
            tally.add(replace(random.choice(seeds)[trial], seed=seed))

    tally.add_further(range(lab.hidden), add_turns)
    lost = [score for score in tally.scores(hidden=True) if not score.passed]
    # A check may be unknown only because another one is broken, and then that one is to be mended.
    return [score.name for score in lost if not score.unknown] or [score.name for score in lost]


def percent(share: float) -> str:
    return f"{100 * share:.2g} %" if share < 0.995 else "100 %"
