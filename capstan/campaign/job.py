"""What a campaign runs, as something that can be sent to another process: a function by its name, and its arguments.

It is called once in each worker, and what it returns once for each seed.

    def prepare(arguments) -> Runs             # "package.module:prepare"; arguments are plain data
    result, records = runs(seed, True)         # records only if they are wanted
"""

import importlib
import time
import traceback
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from capstan.campaign.result import Result, unknown
from cluster.base.errors import UsageError
from cluster.journal.records import Record

SeedFunction = Callable[[int, bool], tuple[Result, Sequence[Record]]]
A_BUG = "a bug at"
FILES = "files"
"""The argument with the user's files (`Inputs.to_data`). It may be large, so a variant gets that of its job."""


@dataclass(frozen=True, slots=True)
class Job:
    target: str
    arguments: Mapping[str, Any] = field(default_factory=dict)

    def prepare(self) -> SeedFunction:
        """UsageError if its arguments cannot be meant."""
        module, _, name = self.target.partition(":")
        runs: SeedFunction = getattr(importlib.import_module(module), name)(self.arguments)
        return runs

    def variant(self, more: Mapping[str, Any]) -> dict[str, Any]:
        """Returns the variant of a task that has these further arguments."""
        return {**{name: value for name, value in self.arguments.items() if name != FILES}, **more}


@dataclass(frozen=True, slots=True)
class Task:
    """One seed to run. `again`: it was run before, by the worker `first`, and another one is to do it now. `variant`:
    other arguments than the job's, for this task."""

    seed: int
    again: bool = False
    first: str = ""
    records: bool = False
    variant: Mapping[str, Any] | None = None


@dataclass(frozen=True, slots=True)
class TaskResult:
    task: Task
    result: Result
    records: Sequence[Record] = ()


class TaskRunner:
    """Does one task after the other: the job's, and variants of it."""

    def __init__(self, job: Job, worker: str) -> None:
        self._job = job
        self._worker = worker
        self._runs = job.prepare()
        self._variant: tuple[Mapping[str, Any], SeedFunction] | None = None

    def perform(self, task: Task) -> TaskResult:
        """UsageError if the job cannot be run at all; a variant that cannot be is a run of which nothing is known."""
        if task.variant is None:
            return run_task(self._runs, task, self._worker)
        try:
            if self._variant is None or self._variant[0] != task.variant:
                files = {FILES: self._job.arguments[FILES]} if FILES in self._job.arguments else {}
                self._variant = task.variant, Job(self._job.target, {**files, **task.variant}).prepare()
            return run_task(self._variant[1], task, self._worker)
        except UsageError as error:
            return TaskResult(task, unknown(task.seed, str(error), self._worker))


def run_task(runs: SeedFunction, task: Task, worker: str) -> TaskResult:
    """Whatever happens in it: a run that raises is a run of which nothing is known. UsageError if it cannot be run."""
    began = time.perf_counter()
    records: Sequence[Record] = ()
    try:
        result, records = runs(task.seed, task.records)
    except UsageError:
        raise
    except Exception as error:
        at = traceback.extract_tb(error.__traceback__)[-1]
        where = f"{at.filename.rsplit('/', 1)[-1]}:{at.lineno}"
        kind = f"{A_BUG} {where}: {type(error).__name__}"
        result = replace(unknown(task.seed, f"{kind}: {error}"), findings=(kind,), raised=True)
    return TaskResult(task, replace(result, real=time.perf_counter() - began, worker=worker), records)
