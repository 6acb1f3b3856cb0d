"""Judges what answers say of the present by what the simulator had then, and their roots by the earlier moments."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from capstan.why.answer import Answer, Claim
from tests.capstan.why.drawn.episodes import FAULTS_TAINT
from tests.capstan.why.drawn.truth import Moment


class Outdated(NamedTuple):
    """An answer with its refuted `claims`, and with the faults that it blames although they were `replaced`."""

    time: float
    answer: Answer
    claims: list[Claim]
    replaced: set[str]

    @property
    def remarks(self) -> list[str]:
        refuted = [f"It is not so that {each.subject} is {each.condition} {each.taint}" for each in self.claims]
        return [*refuted, *(f"{id} has ended, and a later cause has replaced it" for id in sorted(self.replaced))]


def outdated(answers: Sequence[tuple[Moment, Answer]]) -> Iterator[Outdated]:
    """The answers are in the order of their moments."""
    overcome: dict[str, frozenset[str]] = {}
    for moment, answer in answers:
        claims = [claim for claim in answer.claims if truth_of(claim, moment) is False]
        blamed = {root.fault for difference in answer.differences for root in difference.roots}
        replaced = blamed & overcome.get(answer.subject, frozenset())
        if _is_held(answer.subject, moment):
            replaced |= ({root.fault for root in answer.roots} & moment.ended) - _spent(answer)
        if claims or replaced:
            yield Outdated(moment.time, answer, claims, replaced)
        if not answer.differences and answer.subject not in moment.troubled:
            overcome[answer.subject] = moment.ended


def _spent(answer: Answer) -> set[str]:
    """Returns the faults that end with their kill, and leave the host down without any later cause."""
    return {step.facts["id"] for step in answer.steps if step.rule == "fault" and step.facts["action"] == "killAfter"}


def _is_held(subject: str, moment: Moment) -> bool:
    """Returns whether a host or a node is as only a fault in force can keep it."""
    conditions = moment.conditions.get(subject, {})
    if subject.startswith("Node/"):
        is_closed = conditions.get("cordoned") or FAULTS_TAINT in moment.taints.get(subject, ())
        return bool(
            moment.conditions.get(subject.removeprefix("Node/"), {}).get("off")
            or (is_closed and conditions.get("ready"))
        )
    return subject.startswith(("kubelet-", "proxy-")) and bool(conditions.get("not running"))


def truth_of(claim: Claim, moment: Moment) -> bool | None:
    """Returns None where the simulator does not show it."""
    if claim.condition == "in force":
        return claim.subject not in moment.ended
    conditions = moment.conditions.get(claim.subject, {})
    if claim.taint and "tainted" in conditions:
        # A key is masked where it has the value of a Secret.
        return None if "*" in claim.taint else claim.taint in moment.taints[claim.subject]
    return conditions.get(claim.condition)
