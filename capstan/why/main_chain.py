"""Chooses the one answer that tells most about a run. Pure."""

from bisect import bisect_left
from collections.abc import Iterable, Iterator
from itertools import islice
from operator import itemgetter
from typing import NamedTuple

from capstan.checkers.checker import Finding, Verdict
from capstan.history.run import EVENT_SPOOLING, Run, TimelineEvent
from capstan.why.answer import Answer
from capstan.why.explainer import Explainer
from cluster.base.errors import UsageError
from cluster.journal.decisions.own_words import PREFIX
from cluster.journal.decisions.values import subject_of

MAX_TRIED = 12
"""Subjects of each sort that are explained. A long run has thousands, and its report must not wait for them."""
_AFTER_FAULT = 4
_TELLING = ("replaced pod", "new leader", "marked node")
"""The kinds of reactions, those first whose chains pass through the most components."""


class Question(NamedTuple):
    """A subject as it was at a time, or else at the end of the run."""

    subject: str
    at: float | None = None


def main_chain(explainer: Explainer, run: Run, verdict: Verdict) -> Answer | None:
    """Returns the answer about what a failed check or condition names, or else the most telling reaction to a fault."""
    return failure_chain(explainer, run, verdict) or _own_reaction(explainer, run) or _most_telling_reaction(explainer)


def failure_chain(explainer: Explainer, run: Run, verdict: Verdict) -> Answer | None:
    """Returns an answer about what has failed, if one leads to a fault, says what is awaited, or is about a decision
    that the user's own check has named."""
    of_failures = list(answers(explainer, _failures(explainer, run, verdict)))
    for answer in of_failures:
        if answer.faults:
            return answer
    for answer in of_failures:
        if answer.steps[-1].waits:
            return answer
    return next((answer for answer in of_failures if answer.steps[-1].rule.startswith(PREFIX)), None)


def answers(explainer: Explainer, questions: Iterable[Question]) -> Iterator[Answer]:
    """Yields the answers that have steps, to the first of these questions."""
    for question in islice(questions, MAX_TRIED):
        try:
            answer = explainer.explain(question.subject, at=question.at)
        except UsageError:
            continue  # a check may name an object about which nothing was decided
        if answer.steps:
            yield answer


def _failures(explainer: Explainer, run: Run, verdict: Verdict) -> Iterator[Question]:
    """Yields what the violated checks and conditions name. Violations that the scenario expects come last."""
    violated = [result for result in verdict.results if result.finding.outcome == "violated"]
    for result in violated:
        if not result.as_expected:
            yield from _named_by_check(explainer, run, result.finding)
    for moment in run.moments:
        if moment.outcome == "violated":
            yield from named_by_condition(moment)
    for result in violated:
        if result.as_expected:
            yield from _named_by_check(explainer, run, result.finding)


def _named_by_check(explainer: Explainer, run: Run, finding: Finding) -> Iterator[Question]:
    # The last object of a proof is the one that broke the rule.
    for kind, key, revision in reversed(finding.evidence.get("objects") or ()):
        subject = f"{kind}/{key}"
        yield Question(subject, _seen_at(run, kind, subject, str(revision)))
    for question, time in (finding.evidence.get("decisions") or ())[-1:]:
        yield Question(question, time)
    for number in finding.evidence.get("operations") or ():
        if number not in range(len(run.operations)):
            continue
        operation = run.operations[number]
        if operation.outcome != "ok" or number in explainer.anomalies or operation.workload in run.meta.called_hosts:
            yield Question(f"op/{number}")
    if finding.figures.get("lost") and not finding.evidence.get("operations"):
        # The check only counts the writes that the store has dropped in conflicts.
        yield from (Question(f"op/{number}") for number in explainer.anomalies.lost_writes)


def _seen_at(run: Run, kind: str, subject: str, revision: str) -> float | None:
    for event in EVENT_SPOOLING.select(run.events, (kind,)):
        if event.object["metadata"].get("resourceVersion") == revision and subject_of(kind, event.object) == subject:
            return event.time
    return None


def named_by_condition(moment: TimelineEvent) -> Iterator[Question]:
    if moment.condition is None or not moment.condition.name:
        return
    if moment.condition.subject == "object":
        yield Question(moment.condition.name, moment.time)  # it begins with the kind
        return
    kind = "Service" if moment.about == "EndpointSlice" else moment.about
    yield Question(f"{kind}/{moment.condition.name}", moment.time)


def own_reactions(explainer: Explainer, faults: Iterable[float]) -> list[Question]:
    """Returns the first decisions of the user's own hosts after each of these times at which a fault began."""
    decisions = explainer.own_decisions()
    firsts = (bisect_left(decisions, since, key=itemgetter(1)) for since in faults)
    return list(dict.fromkeys(Question(*each) for first in firsts for each in decisions[first : first + _AFTER_FAULT]))


def _own_reaction(explainer: Explainer, run: Run) -> Answer | None:
    questions = own_reactions(explainer, (fault.since for fault in run.strikes))
    return next((answer for answer in answers(explainer, questions) if answer.faults), None)


def _most_telling_reaction(explainer: Explainer) -> Answer | None:
    reactions = explainer.reactions()
    for kind in _TELLING:
        questions = [Question(each.subject, each.time) for each in reactions if each.kind == kind]
        questions.sort(key=_is_secondary)
        for answer in answers(explainer, questions):
            if answer.faults:
                return answer
    return None


def _is_secondary(question: Question) -> bool:
    """The user's own pods tell more than the cluster's, and the store's leader more than the holder of a Lease."""
    if question.subject.startswith("leader:"):
        return question.subject != "leader:store"
    return question.subject.startswith("Pod/kube-system/")
