"""Asks the explainer about the pods and objects that an explanation names, and words its answers."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import cached_property
from itertools import islice

from cluster._experiments.history.run import InjectedFault, Run
from cluster._experiments.why.answer import Answer
from cluster._experiments.why.explainer import Explainer
from cluster._experiments.why.loading import evidence_of_run
from cluster._experiments.why.main_chain import Question, answers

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
        return list(islice(whole, MAX_CHAINS))

    def faults(self, chains: Iterable[Answer]) -> list[InjectedFault]:
        named = {id for chain in chains for id in chain.faults}
        return [fault for fault in self._run.strikes if fault.id in named]
