"""Folders of runs that failed, and of the smallest one: they are run again, which gives the same to the byte."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Protocol

from cluster._base.errors import UsageError
from cluster._base.state_folder import make_output_folder
from cluster._experiments.campaign.job import A_BUG
from cluster._experiments.campaign.result import Result
from cluster._experiments.campaign.shrink import ShrinkResult
from cluster._experiments.checkers.checker import Verdict
from cluster._experiments.checkers.registry import evaluate
from cluster._experiments.execution import run_directory
from cluster._experiments.execution.context import RunEnvironment
from cluster._experiments.execution.runner import simulate
from cluster._experiments.hunt.realizing import for_seed
from cluster._experiments.scenario import files
from cluster._experiments.scenario.model import Scenario, Step

MINIMAL = "minimal.yaml"
MOST = 20
"""Folders of one campaign; a folder holds every message of its run."""


class ReplayOptions(Protocol):
    """What is needed of `cluster._experiments.campaign.command.ReplayOptions`."""

    @property
    def schedule(self) -> str: ...

    def replay(self, seed: int, schedule: str | None = None) -> str: ...


def write_failures(scenario: Scenario, failures: Sequence[Result], place: Path, options: ReplayOptions) -> list[str]:
    """A folder for each of the first failures; their paths. UsageError if there is no room for them."""
    chosen = sorted(failures, key=lambda r: r.seed)[:MOST]
    paths = []
    for result in chosen:
        path = place / f"seed-{result.seed}"
        if not result.digest:
            continue  # the worker died before the run ended
        _write(scenario, result.seed, options.schedule, options.replay(result.seed), path)
        paths.append(str(path))
    return paths


def write_minimal(before: Scenario, shrunk: ShrinkResult, place: Path) -> list[str]:
    """`minimal.yaml` and the folder of its run; what to tell about it."""
    failing = shrunk.failing
    file = place / MINIMAL
    try:
        make_output_folder(place)
        file.write_text(failing.scenario.text)
    except OSError as error:
        raise UsageError(str(error.strerror), place=str(file), remedy="another --out") from None
    replay = files.run_command(str(file), "sim", failing.seed, failing.schedule)
    scenario = replace(files.parse(failing.scenario.text, str(file), place), own_images=before.own_images)
    smallest = _progress(size(before), size(scenario), shrunk)
    if shrunk.reason.startswith(A_BUG):  # its run would raise here too, so there is none to record
        return [smallest, shrunk.reason, f"file: {file}", f"again: {replay}"]
    verdict = _write(scenario, failing.seed, failing.schedule, replay, place / "run")
    failed = [j.finding.check for j in verdict.results if not j.as_expected and j.finding.outcome != "unknown"]
    same = shrunk.check in failed if shrunk.check else verdict.outcome != "holds"
    lines = [
        smallest,
        f"{verdict.outcome}: {verdict.reason}",
        f"file: {file}, run: {place / 'run'}",
        f"again: {replay}",
    ]
    if not same:
        lines.append(
            f"warning: as a file it does not fail in {shrunk.check or 'the same way'}; its run says how it ends"
        )
    return lines


def _progress(before: str, after: str, shrunk: ShrinkResult) -> str:
    head = f"not shrunk: {after}" if after == before else f"smallest: {after} (it was {before})"
    ended = "" if shrunk.complete else "; it could be smaller: the search was ended"
    return f"{head}, after {pluralize(shrunk.runs, 'run')}{ended}"


def size(scenario: Scenario) -> str:
    """What makes a scenario large, in words."""
    shape = scenario.shape
    strikes = sum(_strikes(step) for step in scenario.timeline)
    clients = sum(workload.clients for workload in scenario.workloads)
    store = shape.only == "store"
    machines = pluralize(shape.masters, "member") if store else f"{shape.masters} + {shape.workers} machines"
    if shape.members is not None:
        count = shape.masters + sum(each.member.masters + each.member.workers for each in shape.members.values())
        machines = f"{count} machines in a hub and {pluralize(len(shape.members), 'member')}"
    return (
        f"{pluralize(strikes, 'entry', 'entries')} in the timeline, {pluralize(clients, 'client')}, {machines}, "
        f"{scenario.seconds:g} s"
    )


def pluralize(count: int, one: str, many: str = "") -> str:
    """ "1 client", "3 clients"."""
    return f"{count} {one if count == 1 else many or one + 's'}"


def _strikes(step: Step) -> int:
    if step.steps:
        return sum(_strikes(inner) for inner in step.steps)
    return max(1, step.repeat) if step.every else 1


def _write(scenario: Scenario, seed: int, schedule: str, replay: str, path: Path) -> Verdict:
    began = datetime.now(UTC).isoformat(timespec="seconds")
    scenario, environment = for_seed(scenario, seed), RunEnvironment(replay=replay, started_at=began, schedule=schedule)
    run = simulate(scenario, scenario.seed, environment=environment)
    verdict = evaluate(run, scenario.checks)
    if not (path / run_directory.SUMMARY).exists():
        run_directory.create(path, replace(run.meta, complete=False), scenario.text, scenario.place)
    run_directory.write(run, verdict, path)
    run_directory.write_reports(run, verdict, path)
    return verdict
