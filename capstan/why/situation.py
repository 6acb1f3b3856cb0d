"""How a subject is at a moment, as values that can be compared between a run and its replay.

A replay draws other names for its pods, and its clients make other operations. So a question also says how to find
its subject again.
"""

from collections.abc import Sequence
from dataclasses import astuple
from typing import Any, NamedTuple

from capstan.history.record import Operation
from capstan.why.answer import Answer, Root
from capstan.why.chain import State
from capstan.why.indexes.changes import ChangeIndex, ObjectHistory, kind_of
from capstan.why.indexes.index import Indexes
from capstan.why.obstacles import BRIEF

_RIGHT = "a prompt and right answer"
_SAME_MOMENT = 1.0
"""Seconds by which the same event may be earlier or later in a replay."""
_SAME_BIRTH = 5.0
"""A pod that is created within so many seconds of another run's pod may be its counterpart."""


class Shortfall(NamedTuple):
    """A difference without its roots."""

    wants: str
    has: str
    amount: int


class Situation(NamedTuple):
    """A situation says how a subject is at one moment, in values that two runs can compare.

    `text` is the first half of a sentence. Without `shortfalls`, it has come about by the changes at `times`.

    Two states are the same if they have the same `key`. `began` is the time of the first fault behind the state, or
    else of its last change. `roots` are those of the shortfalls."""

    text: str
    key: str = ""
    shortfalls: Sequence[Shortfall] = ()
    times: Sequence[float] = ()
    roots: Sequence[Root] = ()
    exists: bool = True
    began: float = 0.0
    is_decision: bool = False
    """A user's host may repeat a decision again and again, so it matters only whether it makes one, and not when."""

    def as_row(self) -> tuple[Any, ...]:
        return tuple(
            list(map(astuple, self.roots)) if name == "roots" else getattr(self, name) for name in self._fields
        )

    @classmethod
    def of_row(cls, row: Sequence[Any]) -> Situation:
        text, key, shortfalls, times, roots, *rest = row
        return cls(text, key, [Shortfall(*each) for each in shortfalls], times, [Root(*each) for each in roots], *rest)

    @property
    def since(self) -> float:
        return max(self.times, default=0.0)

    def renamed(self, name: str, original: str) -> Situation:
        shortfalls = [each._replace(has=each.has.replace(name, original)) for each in self.shortfalls]
        text, key = self.text.replace(name, original), self.key.replace(name, original)
        return self._replace(text=text, key=key, shortfalls=shortfalls)

    def is_changed_in(self, replayed: Situation) -> bool:
        """Returns whether a part of the difference has gone, or without a difference whether the state is another."""
        if self.exists and not replayed.exists:
            return True
        if self.shortfalls:
            return _has_more(self.shortfalls, replayed.shortfalls)
        if self.is_decision:
            return self.key != replayed.key or replayed.since < self.began - _SAME_MOMENT
        shifts = (self.since - replayed.since, min(self.times, default=0.0) - min(replayed.times, default=0.0))
        return self.key != replayed.key or max(map(abs, shifts)) > _SAME_MOMENT

    def is_prevented_in(self, replayed: Situation) -> bool:
        """Returns whether it is changed, not merely in its time, and nothing else is wrong in its place."""
        if not self.shortfalls and self.key == replayed.key and replayed.since >= self.began - _SAME_MOMENT:
            return False
        is_worse = _has_more(replayed.shortfalls, self.shortfalls)
        return replayed.exists and self.is_changed_in(replayed) and not is_worse

    def is_repeated_in(self, replayed: Situation) -> bool:
        return not self.is_changed_in(replayed) and not replayed.is_changed_in(self)


def situation_of(state: State, answer: Answer) -> Situation:
    shortfalls = [Shortfall(each.wants, each.has, each.count) for each in answer.differences]
    roots = list(dict.fromkeys(root for each in answer.differences for root in each.roots))
    own = state.own_decision  # its facts may be counters, which any input shifts
    key = state.text if own is None else f"{own.decision.rule} {own.decision.subject}"
    times = [link.step.time for link in state.history]
    began = min((step.time for step in answer.steps if step.rule == "fault"), default=max(times, default=0.0))
    return Situation(state.text, key, shortfalls, times, roots, began=began, is_decision=own is not None)


def _has_more(one: Sequence[Shortfall], other: Sequence[Shortfall]) -> bool:
    def amount(shortfalls: Sequence[Shortfall], like: Shortfall) -> int:
        return sum(each.amount for each in shortfalls if (each.wants, each.has) == (like.wants, like.has))

    return any(amount(one, each) > amount(other, each) for each in one)


class Sibling(NamedTuple):
    """An object that a controller has made for a workload."""

    subject: str
    born: float
    node: str


class Question(NamedTuple):
    """A question names a subject and a moment, with what finds that subject again in a replay.

    `siblings` are the objects of the subject's kind that its `workload` has had, the subject among them.

    An operation is known by its `client`, its `function` and its `trouble`, and `at` is the time at which it began."""

    subject: str
    at: float
    workload: str = ""
    siblings: Sequence[Sibling] = ()
    client: str = ""
    function: str = ""
    trouble: str = ""

    @classmethod
    def of_row(cls, row: Sequence[Any]) -> Question:
        subject, at, workload, siblings, *of_operation = row
        return cls(subject, at, workload, [Sibling(*each) for each in siblings], *of_operation)


# ── objects ──────────────────────────────────────────────────────────────────────────────────────────────────


def question_about(changes: ChangeIndex, subject: str, at: float) -> Question:
    history = changes.named(subject, at)
    workload = _workload_of(changes, history) if history else ""
    return Question(subject, at, workload, _siblings(changes, workload, kind_of(subject), at) if workload else ())


def counterpart(changes: ChangeIndex, question: Question) -> str:
    """Returns the name that the question's subject has in this record, or "" if nothing stands in its place.

    If the workload has had as many pods here as there, their order decides. Otherwise it is a pod that the original
    does not have, and that was created at about the same time."""
    if not question.workload:
        return question.subject
    place = max(number for number, each in enumerate(question.siblings) if each.subject == question.subject)
    own, known = question.siblings[place], {each.subject for each in question.siblings}
    siblings = _siblings(changes, question.workload, kind_of(own.subject), question.at)
    if any(each.subject == own.subject for each in siblings):
        return own.subject
    unknown = [each for each in siblings if each.subject not in known]
    near = [each for each in unknown if abs(each.born - own.born) <= _SAME_BIRTH]
    if on_same_node := [each for each in near if each.node == own.node]:
        return min(on_same_node, key=lambda each: abs(each.born - own.born)).subject
    if len(siblings) == len(question.siblings) and siblings[place] in unknown:
        return siblings[place].subject
    return near[0].subject if near else ""


def _workload_of(changes: ChangeIndex, history: ObjectHistory) -> str:
    """A pod's ReplicaSet has another name if a replay has changed the template, so its Deployment stands for it."""
    first = history.writes[0]
    owner = changes.named(first.change.owner, first.time)
    if owner is None or kind_of(owner.subject) != "ReplicaSet":
        return first.change.owner
    return owner.writes[0].change.owner or owner.subject


def _siblings(changes: ChangeIndex, workload: str, kind: str, at: float) -> list[Sibling]:
    creations = (write for write in changes.writes if "created" in write.change.aspects and write.time <= at)
    histories = (changes.history_of(write) for write in creations if kind_of(write.change.subject) == kind)
    owned = (history for history in histories if _workload_of(changes, history) == workload)
    return [Sibling(each.subject, each.writes[0].time, each.latest(at).change.node) for each in owned]


# ── operations ───────────────────────────────────────────────────────────────────────────────────────────────


def question_of_operation(indexes: Indexes, number: int) -> Question:
    operation = indexes.evidence.operations[number]
    question = Question(f"op/{number}", operation.start, client=_client_of(operation), function=operation.function)
    return question._replace(trouble=_trouble(indexes, number))


def situation_of_operation(indexes: Indexes, number: int, text: str) -> Situation:
    return _with_trouble(text, _trouble(indexes, number))


def situation_of_client(indexes: Indexes, question: Question) -> Situation:
    """Returns whether an operation of the same client and function that began within a second has the same trouble.

    A client that was held up for longer has none. Then its nearest operation of any function stands for it."""
    operations = enumerate(indexes.evidence.operations)
    own = {number: each for number, each in operations if _client_of(each) == question.client}
    by_distance = sorted(own, key=lambda number: abs(own[number].start - question.at))
    near = [number for number in by_distance if abs(own[number].start - question.at) <= _SAME_MOMENT]
    alike = [number for number in near if own[number].function == question.function] or by_distance[:1]
    if not alike:
        return Situation(f"{question.client} makes no operation", exists=False)
    troubles = [_trouble(indexes, number) for number in alike]
    trouble = question.trouble if question.trouble in troubles else troubles[0]
    return _with_trouble(f"the operation of {question.client} at that time has {trouble or _RIGHT}", trouble)


def _with_trouble(text: str, trouble: str) -> Situation:
    return Situation(text, trouble, [Shortfall(_RIGHT, trouble, 1)] if trouble else [])


def _client_of(operation: Operation) -> str:
    """The requests of a client that are open together are named CLIENT.N."""
    name, _, number = operation.client.rpartition(".")
    return name if name and number.isdecimal() else operation.client


def _trouble(indexes: Indexes, number: int) -> str:
    operation = indexes.evidence.operations[number]
    if operation.outcome != "ok":
        return "no success"
    if read := indexes.anomalies.stale_reads.get(number):
        return "a stale answer" if read.seconds > BRIEF else "an answer that is stale by a moment"
    if number in indexes.anomalies.lost_writes:
        return "a lost write"
    return "a late answer" if operation.end - operation.start > BRIEF else ""
