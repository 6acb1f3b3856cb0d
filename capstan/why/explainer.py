"""Answers questions about one run, or about a cluster up to one moment."""

import re
from collections.abc import Collection, Iterator
from dataclasses import replace
from functools import lru_cache
from operator import attrgetter

from capstan.why import situation
from capstan.why.answer import Answer, Reaction
from capstan.why.causes import Causes
from capstan.why.chain import State
from capstan.why.conclusion import answer_of
from capstan.why.differences.inquiry import Inquiry
from capstan.why.differences.kinds import compare, state_of
from capstan.why.dropped_records import cautious_answer
from capstan.why.evidence import Evidence, Fault
from capstan.why.indexes.changes import kind_of, name_of
from capstan.why.indexes.decisions import TAKEOVERS
from capstan.why.indexes.index import Indexes
from capstan.why.indexes.ledger import LOSSES
from capstan.why.indexes.objects import Objects
from capstan.why.indexes.own_decisions import question_of
from capstan.why.obstacles import instant
from capstan.why.precedents import Precedents
from capstan.why.situation import Question, Situation
from capstan.why.states.exhaustion import is_exhaustion
from capstan.why.states.hosts import decision_state, host_state, machine_state, role_state
from capstan.why.states.in_force import touching
from capstan.why.states.objects import object_state, with_consequences
from capstan.why.states.operations import operation_state
from capstan.why.states.restores import evidence_at, restored_state
from capstan.why.subjects import Subjects
from capstan.why.words import fault_claims, in_force_text, title
from cluster.base.errors import UsageError
from cluster.base.printable import printable
from cluster.journal.decisions.own_words import PREFIX

NO_REASONS = "No reasons were recorded. The record ends before the cluster had started, or is of an earlier release."
_LEADERS_LEASE = "Lease/kube-system/kube-"
_OPERATION = re.compile(r"(?:op|operation)s?/(.*)", re.DOTALL)


class Explainer:
    def __init__(self, evidence: Evidence) -> None:
        self._evidence = evidence
        self._has_reasons = evidence.has_reasons
        self._indexes = indexes = Indexes(evidence)
        self.anomalies = indexes.anomalies
        self._causes: Causes = Causes(indexes, lambda subject, at: object_state(self._causes, subject, at).links)
        self._precedents = Precedents(self._causes)
        self._between_restores: dict[int, Explainer] = {}
        self._inquiry_at = lru_cache(maxsize=2)(self._new_inquiry)
        components = filter(indexes.processes.of_component, ("store", "scheduler", "controller-manager"))
        decided = [subject for subject in indexes.decisions.by_subject if subject.startswith("leader:")]
        self._roles = list(dict.fromkeys([*(f"leader:{component}" for component in components), *decided]))
        machines = [name for name in evidence.machines.values() if f"Node/{name}" not in indexes.changes.by_subject]
        self._subjects = Subjects([*self.subjects(), *evidence.machines, *filter(None, machines)])

    def explain(self, subject: str, at: float | None = None) -> Answer:
        """Says why the subject is as it is at the time `at`, or else at the end of the record.

        Raises UsageError, with the nearest names, if nothing is recorded about it."""
        answer, secrets = self._answer(subject, at), self._evidence.secrets()
        return answer if secrets is None else secrets.in_value(answer)

    def _answer(self, subject: str, at: float | None) -> Answer:
        if not self._has_reasons:
            return Answer(subject, NO_REASONS, (), "no reasons")
        if operation := _OPERATION.fullmatch(subject):
            return self._explain_operation(self._operation_number(operation[1]))
        when = self._time(at)
        if self._indexes.own.is_about_one(subject):
            return self._answer_of(subject, self._own_state(subject, when))
        subject = self._find(subject)
        answer = self._answer_of(subject, self._state(subject, when))
        if when < self._evidence.now:
            answer = replace(answer, as_of=when)
        others = self._other_faults(subject, when, answer.faults)
        claims = [
            *answer.claims,
            *(claim for each in others for claim in fault_claims(each, self._evidence.machines, when)),
        ]
        # A chain also passes through earlier moments, and a wait is looked at for an instant.
        present = (replace(claim, time=when) for claim in claims if when <= claim.time <= instant(when).until)
        return replace(
            answer, in_force=self.in_force(subject, when, answer.faults), claims=tuple(dict.fromkeys(present))
        )

    def in_force(self, subject: str, at: float | None, named: Collection[str]) -> tuple[str, ...]:
        """Returns the faults that touch a subject which is named in full, apart from those with the `named` IDs."""
        when, machines = self._time(at), self._evidence.machines
        return tuple(in_force_text(fault, machines, when) for fault in self._other_faults(subject, when, named))

    def _other_faults(self, subject: str, at: float, named: Collection[str]) -> list[Fault]:
        return [fault for fault in touching(self._indexes, subject, at) if fault.id not in named]

    def _answer_of(self, subject: str, state: State) -> Answer:
        conclude = cautious_answer if self._evidence.has_gaps else answer_of
        return self._precedents.added_to(conclude(subject, state, self._evidence.machines), state)

    def question(self, subject: str, at: float | None = None) -> Question:
        """Returns what finds the subject of an answer again in a replay."""
        if operation := _OPERATION.fullmatch(subject):
            return situation.question_of_operation(self._indexes, self._operation_number(operation[1]))
        return situation.question_about(self._indexes.changes, subject, self._time(at))

    def situation(self, subject: str, at: float | None = None) -> Situation:
        """Returns how the subject of an answer is, as values."""
        if operation := _OPERATION.fullmatch(subject):
            number = self._operation_number(operation[1])
            return situation.situation_of_operation(self._indexes, number, operation_state(self._causes, number).text)
        is_own = self._indexes.own.is_about_one(subject)
        state = (self._own_state if is_own else self._state)(subject, self._time(at))
        history = self._indexes.changes.named(subject, self._time(at))
        found = situation.situation_of(state, answer_of(subject, state, self._evidence.machines))
        return found._replace(exists=history is None or history.exists(self._time(at)))

    def situation_in_replay(self, question: Question) -> Situation:
        """Answers a question about the original from the record of a replay."""
        if question.client:
            return situation.situation_of_client(self._indexes, question)
        subject = situation.counterpart(self._indexes.changes, question)
        if not self._indexes.own.is_about_one(subject) and not self._knows(subject, question.at):
            return Situation(f"{title(question.subject)} does not exist", exists=False)
        return self.situation(subject, question.at).renamed(name_of(subject), name_of(question.subject))

    def _knows(self, subject: str, at: float) -> bool:
        if "/" not in subject:
            return subject in (*self._roles, *self._evidence.machines, *self._evidence.machines.values())
        return bool(self._indexes.changes.named(subject, at) or self._indexes.decisions.holding(subject, at))

    def _time(self, at: float | None) -> float:
        return self._evidence.now if at is None else min(at, self._evidence.now)

    def subjects(self) -> list[str]:
        """Returns the roles and the objects, also the deleted ones, about which something is recorded."""
        if not self._has_reasons:
            return []
        decisions = self._indexes.decisions
        decided = [subject for subject in (*decisions.by_subject, *decisions.waits) if "/" in subject]
        decided = [subject for subject in decided if not subject.startswith(PREFIX)]
        return [*self._roles, *sorted({*self._indexes.changes.by_subject, *decided})]

    def waiting(self, at: float | None = None) -> list[str]:
        """Returns the subjects that wait for something, or lack it, at that time or else at the end of the record."""
        when = self._evidence.now if at is None else at
        return [subject for subject in self.subjects() if _is_waiting(self._state(subject, when))]

    def blocked_hosts(self, at: float | None = None) -> list[str]:
        """Returns the hosts that run but cannot do their work, at that time or else at the end of the record."""
        when = self._evidence.now if at is None else at
        hosts = self._evidence.machines if self._has_reasons else ()
        return [host for host in hosts if host_state(self._causes, host, when).waits]

    def reactions(self) -> list[Reaction]:
        return sorted([*self._replaced_pods(), *self._marked_nodes(), *self._new_leaders()], key=attrgetter("time"))

    def own_decisions(self) -> list[tuple[str, float]]:
        """Returns the question and the time of each decision with a cause that the user's own hosts have recorded."""
        return [(question_of(noted), noted.time) for noted in self._indexes.own.all if noted.decision.because]

    def _explain_operation(self, number: int) -> Answer:
        """A failed request that nothing else explains is explained by what its Service lacked."""
        operation, subject = self._evidence.operations[number], f"op/{number}"
        state = operation_state(self._causes, number)
        is_failed_request = (
            operation.asks_service and operation.outcome != "ok" and bool(operation.failure or operation.error)
        )
        answer = self._answer_of(subject, replace(state, is_lacking=True) if is_failed_request else state)
        if not is_failed_request or answer.roots or any(map(is_exhaustion, answer.steps)):
            return answer
        parts = self._object_state(f"Service/{operation.service}", operation.start).parts
        return answer_of(subject, replace(state, parts=parts), self._evidence.machines) if parts else answer

    def _find(self, text: str) -> str:
        try:
            found = self._subjects.find(text)
        except UsageError:
            if asked := self._indexes.own.questions_about(text):
                remedy = printable(f"name the host that has decided too, as in {', '.join(asked[:3])}")
                raise UsageError(f"each host has its own decisions about {text!r}", remedy=remedy) from None
            raise
        role = f"leader:{found.removeprefix(_LEADERS_LEASE)}"
        return role if role in self._roles else found

    def _own_state(self, question: str, at: float) -> State:
        noted = self._indexes.own.last(question, at)
        if noted is None:
            return State(f"{question.partition('/')[0]} had decided nothing about this subject by then")
        return decision_state(self._causes, noted)

    def state_of(self, subject: str, at: float) -> State:
        """Returns the state of a subject that is named in full, as in "Pod/default/web-0"."""
        return self._state(subject, at)

    def _state(self, subject: str, at: float) -> State:
        state = self._state_by_kind(subject, at)
        return replace(state, lasts_at=at) if state.waits or state.parts else state

    def _state_by_kind(self, subject: str, at: float) -> State:
        if subject in self._roles:
            return role_state(self._causes, subject, at)
        if subject in self._evidence.machines:
            return host_state(self._causes, subject, at)
        if "/" not in subject:
            return machine_state(self._causes, subject, at)
        if self._evidence.restores.all:
            return restored_state(self._causes, subject, self._of_store_at(at).state_of(subject, at), at)
        return with_consequences(self._causes, subject, self._object_state(subject, at), at)

    def _of_store_at(self, at: float) -> Explainer:
        """Returns an explainer that knows only the writes which a restored store has at that time."""
        number = len(self._evidence.restores.before(at))
        if number not in self._between_restores:
            self._between_restores[number] = Explainer(evidence_at(self._evidence, at))
        return self._between_restores[number]

    def _object_state(self, subject: str, at: float) -> State:
        """Compares the object with what it wants. If it is gone or cannot be read, the notes alone have to do."""
        history = self._indexes.changes.named(subject, at)
        inquiry = self._inquiry_at(at) if history is None or history.exists(at) else None
        return object_state(self._causes, subject, at) if inquiry is None else state_of(inquiry, subject)

    def _new_inquiry(self, at: float) -> Inquiry | None:
        objects = self._objects_at(at)
        return None if objects is None else Inquiry(self._causes, objects, at, compare, self._objects_at)

    def _objects_at(self, at: float) -> Objects | None:
        revisions = None if at >= self._evidence.now else self._indexes.changes.revisions_at(at)
        read = self._evidence.objects and self._evidence.objects(at, revisions)
        return Objects(read) if read else None

    def _operation_number(self, text: str) -> int:
        count = len(self._evidence.operations)
        if re.fullmatch(r"[0-9]{1,12}", text) and int(text) < count:
            return int(text)
        remedy = f"this run has op/0 to op/{count - 1}" if count else "only a run with a workload has operations"
        raise UsageError(f"there is no operation {text!r}", remedy=remedy)

    def _replaced_pods(self) -> Iterator[Reaction]:
        """The subject is the new pod, at the time when it was first ready, or else when it was created."""
        for creation, room in self._indexes.ledger.room_for.items():
            if kind_of(room.change.subject) != "Pod" or room.change.aspects.get("ended") == "Succeeded":
                continue
            writes = self._indexes.changes.history_of(creation).writes
            first = next((write for write in writes if write.touches(("ready", *LOSSES))), creation)
            time = first.time if first.change.aspects.get("ready") else creation.time
            yield Reaction(creation.change.subject, time, "replaced pod")

    def _marked_nodes(self) -> Iterator[Reaction]:
        for write in self._indexes.changes.writes:
            change = write.change
            if change.aspects.get("ready") is False and kind_of(change.subject) == "Node":
                yield Reaction(change.subject, write.time, "marked node")

    def _new_leaders(self) -> Iterator[Reaction]:
        for role in self._roles:
            decisions = self._indexes.decisions.by_subject.get(role, ())
            takeovers = [noted for noted in decisions if noted.decision.rule in TAKEOVERS]
            yield from (Reaction(role, noted.time, "new leader") for noted in takeovers[1:])


def _is_waiting(state: State) -> bool:
    return bool(state.waits) or any(not part.is_remark and not part.is_under_way for part in state.parts)
