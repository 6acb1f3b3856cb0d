"""Lists the questions that are worth asking about a cluster or a run. Pure."""

from __future__ import annotations

from itertools import islice
from typing import NamedTuple

from cluster._experiments.why.answer import Answer
from cluster._experiments.why.evidence import Evidence
from cluster._experiments.why.explainer import Explainer
from cluster._experiments.why.main_chain import Question, answers
from cluster._experiments.why.subjects import as_typed

REACTIONS, WAITS, OPERATIONS = 10, 6, 3
"""So many of each are listed, which fills twenty lines. Waits also take the room that reactions leave."""


class Suggestion(NamedTuple):
    """`subject` is written as a user types it. `at` is None unless the subject has another chain by now."""

    subject: str
    at: float | None
    headline: str


def suggestions(evidence: Evidence) -> list[Suggestion]:
    """Returns the latest reactions, what still waits, and the first failed operation of each function."""
    explainer = Explainer(evidence)
    failed: dict[str, int] = {}
    for number, operation in enumerate(evidence.operations):
        if operation.outcome != "ok":
            failed.setdefault(operation.function, number)
    questions = [Question(each.subject, each.time) for each in explainer.reactions()[-REACTIONS:]]
    waiting = sorted(explainer.waiting(), key=lambda subject: not subject.startswith(("leader:", "Node/", "Pod/")))
    questions += map(Question, waiting[: REACTIONS + WAITS - len(questions)])
    questions += (Question(f"op/{number}") for number in islice(failed.values(), OPERATIONS))
    found = [
        _suggestion(explainer, question, answer) for question in questions for answer in answers(explainer, [question])
    ]
    return list(dict.fromkeys(found))


def _suggestion(explainer: Explainer, question: Question, then: Answer) -> Suggestion:
    now = then if question.at is None else explainer.explain(question.subject)
    current = {(step.time, step.rule) for step in now.steps}
    if all((step.time, step.rule) in current for step in then.steps if not step.waits):
        return Suggestion(as_typed(question.subject), None, now.headline)
    return Suggestion(as_typed(question.subject), question.at, then.headline)
