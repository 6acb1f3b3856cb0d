"""Lists the questions that are worth asking about a cluster or a run. Pure."""

import math
from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator
from itertools import chain, islice
from operator import attrgetter, itemgetter
from typing import NamedTuple

from capstan.why.answer import Answer
from capstan.why.evidence import Evidence, Fault
from capstan.why.explainer import Explainer
from capstan.why.main_chain import MAX_TRIED, Question, answers, own_reactions
from capstan.why.states.exhaustion import is_exhaustion
from capstan.why.subjects import as_typed
from cluster.journal.decisions.values import DECISION

REACTIONS, WAITS, OPERATIONS = 10, 6, 5
"""So many of each are listed, which fills a screen. Waits also take the room that reactions leave."""
_DECISIONS, _FUNCTIONS = 20, 3


class Suggestion(NamedTuple):
    """A question that is worth asking, with the headline of its answer.

    `subject` is written as a user types it. `at` is None if the end of the record has the same chain."""

    subject: str
    at: float | None
    headline: str


def suggestions(evidence: Evidence, at: float | None = None) -> list[Suggestion]:
    """Returns the latest reactions, what still waits, and operations that went wrong, up to the time `at`.

    A pod that has failed for lack of a resource comes first.
    For a fault that none of these leads to, it adds a pod or an operation that does."""
    explainer, until = Explainer(evidence), math.inf if at is None else at
    faults = [fault for fault in evidence.faults if fault.since <= until][-REACTIONS:]
    questions = _failure_by_exhaustion(explainer, evidence, until)
    own = own_reactions(explainer, (fault.since for fault in faults))
    questions += [question for question in own if (question.at or 0.0) <= until][-REACTIONS:]
    questions += _reactions(explainer, until)
    waiting = sorted(explainer.waiting(at), key=lambda subject: not subject.startswith(("leader:", "Node/", "Pod/")))
    waiting += explainer.blocked_hosts(at)
    questions += (Question(subject, at) for subject in waiting[: max(0, REACTIONS + WAITS - len(questions))])
    found, named = [], set[str]()
    for question in questions:
        for answer in filter(_is_worth_asking, answers(explainer, [question])):
            found.append(_suggestion(explainer, question, answer, at))
            named.update(answer.faults)
    found = list(dict.fromkeys(found))[: REACTIONS + WAITS]
    for answer in _operations(explainer, evidence, until):
        found.append(Suggestion(answer.subject, None, answer.headline))
        named.update(answer.faults)
    for fault in faults:
        if fault.id not in named:
            pods = _pods_affected(explainer, evidence, fault, at)
            found += islice(chain(pods, _operations_affected(explainer, evidence, fault, until)), 1)
    return list(dict.fromkeys(found))[: REACTIONS + WAITS + OPERATIONS]


def _is_worth_asking(answer: Answer) -> bool:
    """A pod that has merely taken the place of another one, as in a rollout or a Job, is not."""
    return not answer.subject.startswith("Pod/") or bool(
        answer.differences or answer.roots or answer.origin != "request"
    )


def _reactions(explainer: Explainer, until: float) -> list[Question]:
    """Returns the latest reactions. A role that has changed hands again and again is listed once for each cause."""
    found: list[Question] = []
    tried: Counter[str] = Counter()
    listed = set()
    for reaction in reversed(explainer.reactions()):
        if len(found) == REACTIONS:
            break
        if reaction.time > until:
            continue
        if reaction.kind == "new leader":
            tried[reaction.subject] += 1
            if tried[reaction.subject] > MAX_TRIED:
                continue
            cause = reaction.subject, explainer.explain(reaction.subject, reaction.time).faults
            if cause in listed:
                continue
            listed.add(cause)
        found.append(Question(reaction.subject, reaction.time))
    return found[::-1]


def _operations(explainer: Explainer, evidence: Evidence, until: float) -> list[Answer]:
    """Returns a lost write, the stalest read if a fault lies behind it, and the first failure of each function."""
    operations, anomalies = evidence.operations, explainer.anomalies
    lost = [number for number in anomalies.lost_writes if operations[number].start <= until]
    found = list(answers(explainer, (Question(f"op/{number}") for number in lost[:1])))
    stale = [read for read in anomalies.stale_reads.values() if operations[read.number].start <= until]
    if stalest := max(stale, key=attrgetter("seconds"), default=None):
        found += (answer for answer in answers(explainer, [Question(f"op/{stalest.number}")]) if answer.faults)
    failed: dict[str, int] = {}
    for number, operation in enumerate(operations):
        if operation.outcome != "ok" and operation.start <= until:
            failed.setdefault(operation.function, number)
    return [*found, *answers(explainer, (Question(f"op/{number}") for number in islice(failed.values(), _FUNCTIONS)))]


def _failure_by_exhaustion(explainer: Explainer, evidence: Evidence, until: float) -> list[Question]:
    """Such a pod restarts in its place, so it is no reaction, and at the end it may wait for nothing."""
    decisions = (note for note in reversed(evidence.notes) if note[4] == DECISION and note[0] <= until)
    lapses = (note for note in decisions if note[5]["rule"] in ("pod-not-ready", "pod-probe-failed"))
    without_fault: list[Question] = []
    for note in islice(lapses, _DECISIONS):
        question = Question(note[5]["subject"], note[0])
        for answer in answers(explainer, [question]):
            if not any(map(is_exhaustion, answer.steps)):
                continue
            if answer.faults:
                return [question]
            without_fault.append(question)
    return without_fault[:1]


def _pods_affected(explainer: Explainer, evidence: Evidence, fault: Fault, at: float | None) -> Iterator[Suggestion]:
    """Yields the pods whose chains lead to the fault, among those of the first decisions after it."""
    first = bisect_left(evidence.notes, fault.since, key=itemgetter(0))
    subjects = (note[5]["subject"] for note in evidence.notes[first:] if note[4] == DECISION)
    pods = (subject for subject in subjects if subject.startswith("Pod/"))
    for pod in dict.fromkeys(islice(pods, _DECISIONS)):
        answer = explainer.explain(pod, at)
        if fault.id in answer.faults:
            yield Suggestion(as_typed(pod), at, answer.headline)


def _operations_affected(explainer: Explainer, evidence: Evidence, fault: Fault, until: float) -> Iterator[Suggestion]:
    """Yields the operations whose chains lead to the fault, among the first that failed after it."""
    failed = (
        Question(f"op/{number}")
        for number, operation in enumerate(evidence.operations)
        if operation.outcome != "ok" and fault.since <= operation.start <= until
    )
    for answer in answers(explainer, failed):
        if fault.id in answer.faults:
            yield Suggestion(answer.subject, None, answer.headline)


def _suggestion(explainer: Explainer, question: Question, then: Answer, at: float | None) -> Suggestion:
    now = then if question.at == at else explainer.explain(question.subject, at)
    current = {(step.time, step.rule) for step in now.steps}
    if all((step.time, step.rule) in current for step in then.steps if not step.waits):
        return Suggestion(as_typed(question.subject), at, now.headline)
    return Suggestion(as_typed(question.subject), question.at, then.headline)
