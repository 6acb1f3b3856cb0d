"""The answers of `capstan why` for the page, about a running cluster or a run that it replays."""

from __future__ import annotations

from datetime import UTC, datetime
from functools import lru_cache
from pathlib import Path

from cluster._base.program import command_line
from cluster._entrances.ui import clicks
from cluster._experiments.execution import run_directory
from cluster._experiments.report.chains import Chain, chain_of
from cluster._experiments.why.explainer import Explainer
from cluster._experiments.why.subjects import as_typed
from cluster._library.connection.session import folder
from cluster._library.explanation.why import evidence_in_folder, evidence_in_run
from cluster._library.simulation.files import is_simulated


def chain_in_cluster(name: str, subject: str, at: float | None) -> Chain:
    """Raises UsageError for an unknown subject, and during a round of the gym."""
    evidence = evidence_in_folder(folder(name))
    answer = Explainer(evidence).explain(subject, at)
    words = ["why", as_typed(answer.subject)]
    if at is not None and 0 <= at < evidence.now:
        moment = datetime.fromtimestamp(at, UTC).isoformat(timespec="milliseconds")
        words += ["--at", f"{at:.3f}s" if is_simulated(folder(name)) else moment]
    return chain_of(answer) | {"command": clicks.command_line(name, *words)}


def chain_in_run(run: Path, member: str, subject: str, at: float | None) -> Chain:
    """Raises UsageError for an unknown subject, or an unknown member of the run's federation."""
    answer = _explainer(run, member).explain(subject, at)
    options = ["--cluster", member] if member else []
    if at is not None:
        options += ["--at", f"{at:.3f}s"]
    return chain_of(answer) | {"command": command_line("why", as_typed(answer.subject), "--run", run, *options)}


@lru_cache(maxsize=2)
def _explainer(run: Path, member: str) -> Explainer:
    return Explainer(evidence_in_run(run_directory.load(run)[0], member))
