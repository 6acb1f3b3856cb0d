"""Replays judge every answer about drawn sequences of faults and edits, and would refute an explainer that guesses."""

from collections import Counter
from dataclasses import replace

import pytest

from capstan.why.answer import Root
from capstan.why.explainer import Explainer
from tests.capstan.why.drawn import judge
from tests.capstan.why.drawn.episodes import RETURNS

pytestmark = [pytest.mark.slow, pytest.mark.costly]
SOAKED = [range(1000, 1080)]
"""One false cause shows in many answers of its seed, so a share says something only about many seeds."""
OUTDATED = {1071: 2}
"""The answers of this seed describe pods by writes that the store has lost, which the manual lists as a limit."""


@pytest.mark.soak(numbers=SOAKED)
@pytest.mark.timeout(4 * 3600)  # the seeds of the soak keep one core busy for more than an hour
@pytest.mark.parametrize("numbers", [range(7, 8), range(17, 18), *SOAKED], ids=lambda each: str(each[0]))
def test_few_answers_are_false_or_incomplete_and_harmless_roots_are_rejected(numbers):
    judged = [judge.judge(seed) for seed in numbers]
    assert_meets_the_bar(judged, outdated=sum(OUTDATED.get(seed, 0) for seed in numbers))


@pytest.mark.soak
@pytest.mark.timeout(3600)
def test_so_it_is_in_episodes_in_which_one_of_two_targets_returns():
    assert_meets_the_bar([judge.judge(0, episode) for episode in RETURNS])


def assert_meets_the_bar(judged, outdated=0):
    counts = sum((each.counts for each in judged), Counter())
    findings = "\n".join(f"{verdict}: {text}" for each in judged for verdict, text in each.findings)
    assert counts["telling"]
    assert counts["outdated"] == outdated, findings
    assert counts["false"] <= 0.01 * counts["telling"], findings
    assert counts["incomplete"] <= 0.05 * counts["telling"], findings
    assert counts["rejected"] >= 0.95 * counts["swaps"] > 0, findings


def test_an_explainer_that_blames_the_first_fault_is_false_and_incomplete(monkeypatch):
    class Guesser(Explainer):
        def explain(self, subject, at=None):
            answer, first = super().explain(subject, at), self._evidence.faults[0]
            roots = (Root("fault", "of a guess", first.id),) if answer.differences and first.since < at else ()
            differences = tuple(replace(each, roots=roots) for each in answer.differences)
            return replace(answer, roots=roots, differences=differences, steps=(), faults=())

    monkeypatch.setattr(judge, "Explainer", Guesser)
    counts = judge.judge(3).counts
    assert counts["false"] > 0.01 * counts["telling"]
    assert counts["incomplete"] > 0.05 * counts["telling"]
