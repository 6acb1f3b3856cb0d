"""Decides which roots of an answer hold, and looks among the other inputs if one does not.

A root holds if a replay without it changes the subject's difference. Two causes that are needed together pass this
test one by one. Of two causes that are each enough, neither does, so a root that fails is tried again together with
others. It holds if it belongs to a smallest set without which the difference changes.

Say that worker-1 loses power, and its kubelet is killed too. The node is NotReady without either fault, and Ready
without both. Both are then roots, and a delay that was also in force drops out of the set.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import reduce
from operator import or_
from typing import NamedTuple

from capstan.why.answer import Answer, Difference, Replay, Root, Verdict
from capstan.why.evidence import Evidence
from capstan.why.explainer import Explainer
from capstan.why.replay import words
from capstan.why.replay.inputs import Edit, Input, is_creation
from capstan.why.replay.omissions import Omission, omissions_for, without
from capstan.why.replay.oracle import Oracle, Recording, Undecided
from capstan.why.situation import Question, Situation
from cluster.base.errors import UsageError

MOST_OTHERS = 12
"""Only so many of the other inputs are tried, the latest ones."""
_MOST_HIDDEN = 3
"""One mistake may hide another. So many are uncovered one after the other."""
_PAUSE = 5.0
_Test = Callable[[Situation], bool]


def verified(answer: Answer, evidence: Evidence, recording: Recording, at: float | None) -> Answer:
    """Returns the answer with a replay for each root, and without the roots that have failed theirs."""
    if answer.origin == "no reasons":
        raise UsageError("no reasons were recorded, so there is no root to verify", status=1)
    explainer = Explainer(evidence)
    question, original = explainer.question(answer.subject, at), explainer.situation(answer.subject, at)
    found = Verifier(Oracle(recording, [question]), evidence, answer, question, original).verified()
    if found.in_force:
        named = {*found.faults, *(root.fault for root in found.roots)}
        found = replace(found, in_force=explainer.in_force(found.subject, at, named))
    secrets = evidence.secrets()
    return found if secrets is None else secrets.in_value(found)


class Suspect(NamedTuple):
    """A root, with one way to take it away. `phrase` can follow "without"."""

    root: Root
    omission: Omission
    phrase: str


class _Trial(NamedTuple):
    """A root that was tried alone. If nothing has changed, its `replay` is still open."""

    suspect: Suspect | None
    replay: Replay | None


class Verifier:
    """A verifier tests the roots of one answer against replays.

    `original` is the situation that `answer` explains."""

    def __init__(
        self, oracle: Oracle, evidence: Evidence, answer: Answer, question: Question, original: Situation
    ) -> None:
        self._oracle = oracle
        self._evidence = evidence
        self._answer = answer
        self._question = question
        self._original = original
        self._until = evidence.now if question.client else question.at
        self._inputs = oracle.inputs_until(self._until)

    def verified(self) -> Answer:
        """Returns the answer with its replays, and with the roots that these leave."""
        if any(restore.since <= self._until for restore in self._evidence.restores.all):
            reason = "a replay cannot repeat the run's restore of the store"
            return replace(self._answer, replays=tuple(_undecided(root, reason) for root in roots_of(self._answer)))
        replays = self.of_roots()
        has_failed = any(replay.verdict == "withdrawn" for replay in replays)
        needs_cause = bool(self._answer.differences or self._answer.faults)
        is_unexplained = needs_cause and all(map(self._lacks_input, roots_of(self._answer)))
        if not has_failed and not is_unexplained:
            return _corrected(self._answer, self._original, replays)
        answer = _corrected(self._answer, self._original, [*replays, *self.of_others().values()])
        return replace(answer, untried=len(self._others()[MOST_OTHERS:]))

    def _lacks_input(self, root: Root) -> bool:
        """A component may have made the change that a root names, as a kubelet reports a pressure."""
        return root.kind == "request" and not omissions_for(root, self._answer, self._evidence, self._inputs)

    # ── the answer's own roots ───────────────────────────────────────────────────────────────────────────────

    def of_roots(self) -> list[Replay]:
        results = {root: self._alone(root) for root in roots_of(self._answer)}
        suspects = [result.suspect for result in results.values() if result.suspect is not None]
        replays = []
        for suspect, replay in results.values():
            if replay is not None:
                replays.append(replay)
            elif suspect is not None:
                replays.append(self._with_others(suspect, suspects))
        return replays

    def _alone(self, root: Root) -> _Trial:
        reason, failed = words.cannot_take_away(root), None
        for omission in omissions_for(root, self._answer, self._evidence, self._inputs):
            suspect = Suspect(root, omission, self._phrase(root, omission))
            try:
                if self._is_blamed_again(suspect):
                    reason = "the field is wrong too with each other value that it has had, or without one"
                elif (changed := self._change(omission)) is not None:
                    text = words.confirmed(suspect.phrase, changed, self._original)
                    return _Trial(suspect, _replay([suspect], "confirmed", text, changed))
                else:
                    failed = suspect
            except Undecided as error:
                return _Trial(None, _undecided(root, str(error)))
        return _Trial(failed, None if failed else _undecided(root, reason))

    def _phrase(self, root: Root, omission: Omission) -> str:
        """A fault may consist of many writes."""
        texts = [fault.text for fault in self._evidence.faults if fault.id == root.fault]
        return words.of_fault(texts[0]) if texts else words.phrase(omission, self._inputs)

    def _is_blamed_again(self, suspect: Suspect) -> bool:
        """An earlier value of a field may have been a mistake too. Such a replay has not taken the root away."""
        replayed = self._oracle.without(suspect.omission, self._question).situation
        return bool(suspect.omission.fields) and _identity(suspect.root) in map(_identity, replayed.roots)

    def _next_in_way(self, suspect: Suspect) -> list[Suspect]:
        """Returns the fields that the explainer blames once the suspect is gone, and once those are gone too."""
        found = [suspect]
        for _ in range(_MOST_HIDDEN):
            roots = self._oracle.without(_union(found), self._question).situation.roots
            known = [_identity(each.root) for each in found]
            fields = (root for root in roots if root.kind in ("manifest", "program") and _identity(root) not in known)
            ways = ((root, omissions_for(root, self._answer, self._evidence, self._inputs)) for root in fields)
            found += [Suspect(root, way[-1], words.phrase(way[-1], self._inputs)) for root, way in ways if way]
        return found[1:]

    def _with_others(self, suspect: Suspect, roots: Sequence[Suspect]) -> Replay:
        try:
            together = next(filter(None, self._sets_with(suspect, roots)), [])
        except Undecided as error:
            return _undecided(suspect.root, str(error))
        alone = self._oracle.without(suspect.omission, self._question).situation
        if not together and self._original.is_decision and alone.text != self._original.text:
            return _undecided(suspect.root, words.other_facts(alone))
        if not together:
            return _replay([suspect], "withdrawn", words.withdrawn(suspect.phrase), self._original)
        changed = self._oracle.without(_union(together), self._question).situation
        text = words.redundant([each.phrase for each in together], changed, self._original)
        return _replay(together, "redundant", text, changed)

    def _sets_with(self, suspect: Suspect, roots: Sequence[Suspect]) -> Iterator[list[Suspect]]:
        """Other fields and roots come first, since that takes far fewer replays.

        A partner may change the difference a little by itself, and still prevent it only together with the suspect."""
        fellows = [each for each in roots if each is not suspect]
        others = [each for each in self._others()[:MOST_OTHERS] if not is_creation(self._inputs[each.omission.first])]
        known = {each.omission for each in fellows}
        hidden = [each for each in self._next_in_way(suspect) if each.omission not in known]
        for partners in ([*hidden, *fellows], [*others, *hidden, *fellows]):
            for is_effect in (self._original.is_changed_in, self._original.is_prevented_in):
                yield self._smallest_set(suspect, list(self._idle(partners, is_effect)), is_effect)

    def _smallest_set(self, suspect: Suspect, others: Sequence[Suspect], is_effect: _Test) -> list[Suspect]:
        """Returns a set with the suspect that has the effect if it is left out, and none if one of it is spared."""

        def has_effect(suspects: Sequence[Suspect]) -> bool:
            changed = self._change(_union(suspects))
            return changed is not None and is_effect(changed)

        if not others or not has_effect([suspect, *others]):
            return []
        kept = list(others)
        if has_effect(kept):  # some of them are a cause together, and would hide the suspect's part
            kept = []
            for other in others:
                kept += [] if has_effect([*kept, other]) else [other]
            if not kept or not has_effect([suspect, *kept]):
                return []
        for other in others:
            rest = [each for each in kept if each is not other]
            if rest and has_effect([suspect, *rest]):
                kept = rest
        return [] if has_effect(kept) else [suspect, *kept]

    def _change(self, omission: Omission) -> Situation | None:
        """Returns the situation in the replay if that is a change. Raises Undecided if the change proves nothing."""
        replayed = self._oracle.without(omission, self._question)
        if not self._original.is_changed_in(replayed.situation):
            return None
        control = self._oracle.control(omission, self._question)
        if control is not None and not self._original.is_repeated_in(control.situation):
            raise Undecided(words.not_repeated(control, self._original))
        if failed := [each for each in replayed.failed if control is None or each not in control.failed]:
            raise Undecided(f"in the replay {failed[0]}")
        return replayed.situation

    # ── the other inputs ─────────────────────────────────────────────────────────────────────────────────────

    def of_others(self) -> dict[int, Replay]:
        """Returns the other inputs that alone would have prevented the difference, or may have, by their numbers."""
        replays = {}
        for suspect in self._others()[:MOST_OTHERS]:
            number = suspect.omission.first
            try:
                replayed = self._oracle.without(suspect.omission, self._question).situation
                if self._original.is_prevented_in(replayed) and self._change(suspect.omission) is not None:
                    text = words.found(suspect.phrase, replayed, self._original)
                    replays[number] = _replay([suspect], "found", text, replayed)
            except Undecided as error:
                replays[number] = _undecided(suspect.root, str(error))
        return replays

    def _others(self) -> list[Suspect]:
        """Returns the inputs that no root stands for, the latest first.

        The creations that have installed the application do not count, and neither does the subject's own."""
        ways = (omissions_for(root, self._answer, self._evidence, self._inputs) for root in roots_of(self._answer))
        named = {number for way in ways for each in way[:1] for number in each.numbers}
        own = {self._question.subject, self._question.workload}
        others, installed = [], _installed(self._inputs)
        for number, each in reversed(list(enumerate(self._inputs))):
            is_given = is_creation(each) and (number < installed or getattr(each, "subject", "") in own)
            if number not in named and not is_given:
                root = words.root_of(number, self._inputs, self._evidence)
                others.append(Suspect(root, without(number), words.phrase(without(number), self._inputs)))
        return others

    def _idle(self, suspects: Sequence[Suspect], is_effect: _Test) -> Iterator[Suspect]:
        """Yields those that have no effect by themselves."""
        for suspect in suspects:
            try:
                if not is_effect(self._oracle.without(suspect.omission, self._question).situation):
                    yield suspect
            except Undecided:
                continue


def _installed(inputs: Sequence[Input]) -> int:
    """Returns the number of the first inputs that are writes without a pause."""
    for number, each in enumerate(inputs):
        if not isinstance(each, Edit) or each.time > inputs[max(number - 1, 0)].time + _PAUSE:
            return number
    return len(inputs)


def roots_of(answer: Answer) -> list[Root]:
    """Returns those of the headline, and then those of the lesser differences."""
    found: dict[Root, Root] = {}
    for root in (*answer.roots, *(root for difference in answer.differences for root in difference.roots)):
        found.setdefault(_identity(root), root)
    return list(found.values())


def _identity(root: Root) -> Root:
    """The text of one field's root differs between the pods that it concerns."""
    return replace(root, text="", other="") if root.field or root.fault else root


def _union(suspects: Sequence[Suspect]) -> Omission:
    return reduce(or_, (each.omission for each in suspects))


def _undecided(root: Root, reason: str) -> Replay:
    return Replay((root,), "undecided", words.undecided(root, reason))


def _replay(suspects: Sequence[Suspect], verdict: Verdict, text: str, situation: Situation) -> Replay:
    differences = tuple(Difference(*shortfall) for shortfall in situation.shortfalls)
    return Replay(tuple(each.root for each in suspects), verdict, text, differences)


def _corrected(answer: Answer, original: Situation, replays: Sequence[Replay]) -> Answer:
    withdrawn = {_identity(replay.roots[0]) for replay in replays if replay.verdict == "withdrawn"}
    known = set(map(_identity, roots_of(answer)))
    proven = (root for replay in replays if replay.verdict in ("found", "redundant") for root in replay.roots)
    added = tuple(dict.fromkeys(root for root in proven if _identity(root) not in known))

    def kept(roots: Sequence[Root]) -> tuple[Root, ...]:
        return tuple(root for root in roots if _identity(root) not in withdrawn)

    answer = replace(answer, replays=tuple(replays))
    if not withdrawn and not added:
        return answer
    differences = tuple(replace(each, roots=kept(each.roots) or added) for each in answer.differences)
    roots = (*kept(answer.roots), *added)
    # An answer without a root may still say what the subject waits for, which an input that was found does not.
    headline = words.headline(original, roots) if answer.roots or withdrawn else answer.headline
    return replace(answer, headline=headline, differences=differences, roots=roots)
