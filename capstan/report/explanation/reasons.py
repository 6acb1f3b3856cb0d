"""Asks the explainer about the pods and objects that an explanation names, and words its answers."""

from collections.abc import Collection, Iterable, Sequence
from functools import cached_property
from itertools import islice

from capstan.checkers.object_checks import ObjectCache
from capstan.history.run import InjectedFault, Run, TimelineEvent
from capstan.why.answer import Answer
from capstan.why.explainer import Explainer
from capstan.why.failed_conditions import answers_about, answers_to, is_unsettled
from capstan.why.loading import evidence_of_run
from capstan.why.main_chain import Question, answers

MAX_CHAINS = 3


class Reasons:
    """The decisions that one cluster of a run has recorded. They are read when the first question is asked."""

    def __init__(self, run: Run) -> None:
        self._run = run

    @cached_property
    def explainer(self) -> Explainer:
        return Explainer(evidence_of_run(self._run))

    def chains(self, questions: Sequence[Question]) -> list[Answer]:
        """Returns the first few answers that lead back to a fault or a request. An old run has none."""
        if not questions:
            return []
        whole = (answer for answer in answers(self.explainer, questions) if answer.origin in ("fault", "request"))
        return list(islice(filter(self.may_tell, whole), MAX_CHAINS))

    def may_tell(self, answer: Answer) -> bool:
        """Returns whether the report may show the answer.

        In a round of the gym, only the run's own faults may be named as causes. Any other may be the incident."""
        if not self._run.meta.in_gym_round:
            return True
        return bool(answer.faults) and all(root.kind == "fault" for root in answer.roots)

    def of_condition(self, moment: TimelineEvent, objects: ObjectCache) -> list[Answer]:
        """Returns the answers that say why a condition has failed. `objects` are those of that time."""
        if moment.condition is None:
            return []
        found = answers_to(self.explainer, moment.condition, lambda kind: objects.by_kind(kind).values(), moment.time)
        return list(filter(self.may_tell, found))

    def of_pods(self, keys: Collection[str], time: float) -> list[Answer]:
        """Returns the answers about the pods that lacked something then, or whose restarts a fault explains."""
        if not keys:
            return []
        found = answers_about(self.explainer, [f"Pod/{key}" for key in keys], time)
        return [answer for answer in filter(self.may_tell, found) if is_unsettled(answer) or answer.faults]

    def faults(self, chains: Iterable[Answer]) -> list[InjectedFault]:
        named = {id for chain in chains for id in chain.faults}
        return [fault for fault in self._run.strikes if fault.id in named]
