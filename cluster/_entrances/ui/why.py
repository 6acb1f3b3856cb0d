"""The answers of `capstan why` for the page, about a running cluster or a run that it replays."""

from collections.abc import Callable, Sequence
from datetime import UTC, datetime
from functools import lru_cache, partial
from pathlib import Path
from typing import NamedTuple

from cluster._base.program import command_line
from cluster._entrances.ui import clicks
from cluster._experiments.execution import run_directory
from cluster._experiments.report.chains import Chain, chain_of
from cluster._experiments.why.answer import Answer
from cluster._experiments.why.explainer import Explainer
from cluster._experiments.why.subjects import as_typed
from cluster._library.connection.cluster_folder import folder
from cluster._library.explanation.why import evidence_in_folder, evidence_in_run
from cluster._library.simulation.files import is_simulated


class Question(NamedTuple):
    """`source` has the options that name the cluster or the run. `command` takes further options of `why`."""

    answer: Answer
    at: float | None
    source: Sequence[str]
    command: Callable[..., str]

    def chain(self) -> Chain:
        return chain_of(self.answer) | {"command": self.command()}

    def arguments(self) -> list[str]:
        """Returns those of `why`. The time is not rounded to milliseconds, which could put it before the event."""
        moment = [] if self.at is None else [f"--at={self.at:.12f}s"]
        return [*self.source, *moment, "--", as_typed(self.answer.subject)]


def ask_cluster(name: str, subject: str, at: float | None) -> Question:
    """Raises UsageError for an unknown subject, and during a round of the gym."""
    evidence = evidence_in_folder(folder(name))
    answer = Explainer(evidence).explain(subject, at)
    words, past = ["why", as_typed(answer.subject)], None
    if at is not None and 0 <= at < evidence.now:
        moment, past = datetime.fromtimestamp(at, UTC).isoformat(timespec="milliseconds"), at
        words += ["--at", f"{at:.3f}s" if is_simulated(folder(name)) else moment]
    return Question(answer, past, [f"--cluster={name}"], partial(clicks.command_line, name, *words))


def ask_run(run: Path, member: str, subject: str, at: float | None) -> Question:
    """Raises UsageError for an unknown subject, or an unknown member of the run's federation."""
    answer = _explainer(run, member).explain(subject, at)
    options = ["--cluster", member] if member else []
    source = [f"--run={run}", *options]
    if at is not None:
        options += ["--at", f"{at:.3f}s"]
    return Question(answer, at, source, partial(command_line, "why", as_typed(answer.subject), "--run", run, *options))


@lru_cache(maxsize=2)
def _explainer(run: Path, member: str) -> Explainer:
    return Explainer(evidence_in_run(run_directory.load(run)[0], member))
