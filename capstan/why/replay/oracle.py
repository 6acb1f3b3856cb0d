"""Asks questions of replays. One replay answers all of them, and none is made twice."""

from collections.abc import Sequence
from typing import NamedTuple, Protocol

from capstan.why.evidence import Evidence
from capstan.why.explainer import Explainer
from capstan.why.replay.inputs import Input, Inputs
from capstan.why.replay.omissions import Omission
from capstan.why.situation import Question, Situation

HINDSIGHT = 5.0
"""A replay goes on for so many seconds after an earlier moment, since a wait is noted only when it has lasted."""


class Undecided(Exception):
    """A replay cannot be made. The message is a clause that says why."""


class Replayed(NamedTuple):
    """The situation for each question, and a clause for each input that could not be repeated."""

    situations: Sequence[Situation]
    failed: Sequence[str]


class Outcome(NamedTuple):
    """What one replay says about one question."""

    situation: Situation
    failed: Sequence[str]


class Recording(Protocol):
    """A simulated cluster or run, as far as replays need it."""

    @property
    def inputs(self) -> Inputs: ...

    def beginning_for(self, number: int, until: float) -> int:
        """Returns the number of the first input that a replay has to repeat, if it is to differ at this one."""

    def is_exact(self, first: int, omission: Omission) -> bool:
        """Returns whether a replay from that input on has nothing to repeat beside what it leaves out."""

    def replay(self, first: int, omission: Omission, questions: Sequence[Question]) -> Replayed:
        """Raises Undecided."""


def situations_in(evidence: Evidence, questions: Sequence[Question], late: float = 0.0) -> list[Situation]:
    """Answers the questions from a replay's record. All has happened there `late` seconds after the original."""
    explainer, found = Explainer(evidence), []
    for question in questions:
        siblings = [each._replace(born=each.born + late) for each in question.siblings]
        situation = explainer.situation_in_replay(question._replace(at=question.at + late, siblings=siblings))
        found.append(situation._replace(times=[time - late for time in situation.times]))
    return found


def end_for(questions: Sequence[Question], now: float) -> float:
    """Only the whole history shows that a write was lost."""
    if any(question.client for question in questions):
        return now
    return min(now, max(question.at for question in questions) + HINDSIGHT)


class Oracle:
    def __init__(self, recording: Recording, questions: Sequence[Question]) -> None:
        self._recording = recording
        self._questions = questions
        self._until = max(question.at for question in questions)
        self._replays: dict[tuple[int, Omission], Replayed] = {}

    def inputs_until(self, time: float) -> list[Input]:
        return [each for each in self._recording.inputs.all if each.time <= time]

    def without(self, omission: Omission, question: Question) -> Outcome:
        """Raises Undecided."""
        return self._outcome(self._beginning(omission), omission, question)

    def control(self, omission: Omission, question: Question) -> Outcome | None:
        """Returns the outcome of a replay that leaves nothing out. Raises Undecided.

        It tests how the other inputs are repeated, so it begins with the first of those. Returns None if there is
        nothing to repeat."""
        first = self._beginning(omission)
        if self._recording.is_exact(first, omission):
            return None
        others = (number for number in range(first, len(self._recording.inputs.all)) if number not in omission.numbers)
        beginning = self._recording.beginning_for(next(others, first), self._until + HINDSIGHT)
        return self._outcome(beginning, Omission(), question)

    def _beginning(self, omission: Omission) -> int:
        return self._recording.beginning_for(omission.first, self._until + HINDSIGHT)

    def _outcome(self, first: int, omission: Omission, question: Question) -> Outcome:
        if (first, omission) not in self._replays:
            self._replays[first, omission] = self._recording.replay(first, omission, self._questions)
        situations, failed = self._replays[first, omission]
        return Outcome(situations[self._questions.index(question)], failed)
