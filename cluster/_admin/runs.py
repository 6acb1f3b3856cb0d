"""Runs a scenario in a world of its own or in a running cluster, and records it in a folder."""

from __future__ import annotations

import shlex
from pathlib import Path

from cluster.checkers.checker import Verdict
from cluster.history.run import Run
from cluster.program import program

PAGE, COMPARISON = "report.html", "comparison.html"


def load_run(folder: Path) -> tuple[Run, Verdict, list[str]]:
    """The run, its verdict ("unknown" if there is none), and what is missing. UsageError for any other folder."""
    from cluster.experiments import run_directory as files

    run, verdict = files.load(folder)
    missing = []
    if not run.meta.complete:
        missing.append(
            f"the run did not come to its end: {run.meta.problem or 'it was interrupted, or is still running'}"
        )
    missing += files.missing_parts(folder, run)
    if verdict is None:
        missing.append(f"no {files.VERDICT}: it has not been checked")
        verdict = Verdict("unknown", "this run has not been checked")
    if missing and verdict.outcome == "holds":
        verdict = Verdict("unknown", f"the run is incomplete: {missing[0]}", verdict.results)
    return run, verdict, missing


def replaying(file: str, world: str, seed: int, *, schedule: str = "", on: str = "") -> str:
    """The command that repeats the run."""
    rest = (f" --schedule {schedule}" if schedule else "") + (f" --on {on}" if on else "")
    return f"{program()} run {shlex.quote(file)} --world {world} --seed {seed}{rest}"
