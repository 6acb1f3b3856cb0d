"""The answers of `capstan why` for the page, about a running cluster or a run that it replays."""

from collections.abc import Callable
from datetime import UTC, datetime
from functools import lru_cache, partial
from pathlib import Path
from typing import NamedTuple

from capstan.connection.cluster_folder import folder
from capstan.execution.recording import run_directory
from capstan.report.chains import Chain, chain_of
from capstan.simulation.files import is_simulated
from capstan.ui import clicks
from capstan.why.answer import Answer
from capstan.why.explainer import Explainer
from capstan.why.gathering.why import evidence_in_folder, evidence_in_run
from capstan.why.subjects import as_typed
from cluster.base.program import command_line


class Question(NamedTuple):
    """It is about the cluster of that name, or about a `run`, in which `cluster` names a member of a federation.

    `command` returns the same question as a command line, and takes further options of `why`."""

    answer: Answer
    at: float | None
    cluster: str
    run: Path | None
    command: Callable[..., str]

    def chain(self) -> Chain:
        return chain_of(self.answer) | {"command": self.command()}


def ask_cluster(name: str, subject: str, at: float | None) -> Question:
    """Raises UsageError for an unknown subject, and during a round of the gym."""
    evidence = evidence_in_folder(folder(name))
    answer = Explainer(evidence).explain(subject, at)
    words, past = ["why", as_typed(answer.subject)], None
    if at is not None and 0 <= at < evidence.now:
        moment, past = datetime.fromtimestamp(at, UTC).isoformat(timespec="milliseconds"), at
        words += ["--at", f"{at:.3f}s" if is_simulated(folder(name)) else moment]
    return Question(answer, past, name, None, partial(clicks.command_line, name, *words))


def ask_run(run: Path, member: str, subject: str, at: float | None) -> Question:
    """Raises UsageError for an unknown subject, or an unknown member of the run's federation."""
    answer = _explainer(run, member).explain(subject, at)
    options = ["--cluster", member] if member else []
    if at is not None:
        options += ["--at", f"{at:.3f}s"]
    command = partial(command_line, "why", as_typed(answer.subject), "--run", run, *options)
    return Question(answer, at, member, run, command)


@lru_cache(maxsize=2)
def _explainer(run: Path, member: str) -> Explainer:
    return Explainer(evidence_in_run(run_directory.load(run)[0], member))
