"""Lets a scenario's checks of data judge the reads after a recovery, by what was acknowledged before its cut."""

import time  # noqa: TID251  # it only limits a check's search
from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import replace

from capstan.checkers import own_check
from capstan.checkers.checker import Finding
from capstan.checkers.registry import CHECKS, judge_history
from capstan.execution.user_programs.own_checks import with_answers
from capstan.history.crash_states import CHECK
from capstan.history.record import FINAL_MODE, NEVER, Operation
from capstan.history.run import Meta, Run
from capstan.scenario.model import CheckSpec, Scenario
from capstan.scenario.workloads.own_client import usual_checks

_SLACK = 0.001
"""An operation that began so many seconds after a cut still counts as open, since two processes have read the clock."""


class History:
    """The operations of a run without its final reads, from which the history up to any moment is cut."""

    def __init__(self, operations: Sequence[Operation]) -> None:
        self.operations = [o for o in operations if o.mode != FINAL_MODE]
        self._ends = sorted(o.end for o in self.operations)

    def ended_by(self, time: float) -> int:
        return bisect_left(self._ends, time)

    def until(self, time: float) -> list[Operation]:
        """Returns it as it would be if the power had failed then. What was under way has an unknown outcome."""
        begun = (o for o in self.operations if o.start <= time + _SLACK)
        return [o if o.end < time else _cut_off(o) for o in begun]


def _cut_off(o: Operation) -> Operation:
    return replace(o, outcome="unknown", end=NEVER, result=None, error="", failure=None)


class Judge:
    """Judges histories of some `workloads`, each given with its type."""

    def __init__(self, scenario: Scenario, meta: Meta, workloads: dict[str, str]) -> None:
        self._scenario = scenario
        self._meta = replace(meta, own_clients=workloads, complete=True)
        self.checks = [each for each in scenario.checks if _reads(each, workloads)]
        for name, type in workloads.items():
            if not any(_reads(each, {name: type}) for each in self.checks):
                self.checks += [CheckSpec(scenario.place, each, {"workload": name}) for each in usual_checks(type, 1)]
        seeing = [each for each in self.checks if CHECKS[each.check].needs.sees_losses]
        self.sees_losses = all(any(_reads(each, {name: type}) for each in seeing) for name, type in workloads.items())
        strict = [each for each in seeing if not each.options.get("atMost")]
        self.may_lose = [name for name, type in workloads.items() if not any(_reads(c, {name: type}) for c in strict)]
        """The workloads of which no check forbids the loss of one acknowledged write."""

    def findings(self, operations: Sequence[Operation]) -> list[Finding]:
        """Returns the finding of each of its `checks`."""
        run = Run(self._meta, "", tuple(operations))
        if own := tuple(each for each in self.checks if each.check == own_check.NAME):
            run = with_answers(run, replace(self._scenario, checks=own))
        return [judge_history(run, each, time.monotonic) for each in self.checks]


def _reads(spec: CheckSpec, workloads: dict[str, str]) -> bool:
    """Returns whether it is a check of these workloads' data that one reader can decide."""
    needs, only = CHECKS[spec.check].needs, spec.options.get("workload")
    if spec.check in (CHECK, "replicas-agree") or needs.requests or spec.options.get("objects"):
        return False
    chosen = [type for name, type in workloads.items() if only in (None, "", name)]
    return any(needs.any_workload or type in needs.clients for type in chosen)
