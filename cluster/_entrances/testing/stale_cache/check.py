"""Puts an operator through its steps twice without a fault, then under each fault, and gives the verdict."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from cluster._base.errors import UsageError
from cluster._entrances.testing.stale_cache.compare import Reference
from cluster._entrances.testing.stale_cache.faults import FAULTS, NAMES, REORDERED, reordered
from cluster._entrances.testing.stale_cache.steps import Step, read_steps
from cluster._entrances.testing.stale_cache.trial import Options, StepFault, Stopped, Trial, Violated
from cluster._experiments.checkers.checker import CheckResult, Finding, Verdict
from cluster._experiments.checkers.numbers import counted
from cluster.testing.cluster import Cluster

HEALTHY = "no-fault"
DEFAULTS = Options()


def validate_faults(names: Sequence[str]) -> None:
    for name in names:
        if name not in NAMES and not re.fullmatch(rf"{REORDERED}:[a-z0-9-]+", name):
            remedy = f"one of {', '.join(NAMES)}, or such as {REORDERED}:pods"
            raise UsageError(f"there is no fault {name!r}", place="--fault", remedy=remedy)


def check_operator(
    cluster: Cluster,
    argv: Sequence[str],
    steps: Path | str,
    logs: Path,
    faults: Sequence[str] = (),
    options: Options = DEFAULTS,
    on_result: Callable[[CheckResult], None] = lambda result: None,
) -> Verdict:
    """The cluster is reset before each run: `keep` what the operator needs. No `faults`: all."""
    validate_faults(faults)
    results = []
    for finding in _findings(cluster, argv, read_steps(Path(steps)), logs, faults or NAMES, options):
        results.append(CheckResult(finding))
        on_result(results[-1])
    for outcome in ("violated", "unknown"):
        for finding in (result.finding for result in results if result.finding.outcome == outcome):
            return Verdict(outcome, f"{finding.check}: {finding.summary}", tuple(results))
    return Verdict("holds", f"it did under {counted(len(results) - 1, 'fault')} what it does without", tuple(results))


def _findings(
    cluster: Cluster, argv: Sequence[str], steps: Sequence[Step], logs: Path, names: Sequence[str], options: Options
) -> Iterator[Finding]:
    def play(name: str, fault: StepFault, reference: Reference | None = None) -> Trial:
        cluster.reset()
        trial = Trial(cluster, argv, logs / f"{name.replace(':', '-')}.log", options, reference)
        cluster.run(trial.play(steps, fault))
        return trial

    try:
        first = play(f"{HEALTHY}-1", Trial.act)
        if not first.trace.writes:
            refused = first.proxy.refusals.sentences()
            remedy = (
                "the API refused what it tried" if refused else "give steps that it acts on, and `expect` its result"
            )
            raise Stopped(f"the operator wrote nothing; {remedy}", *refused)
        second = play(f"{HEALTHY}-2", Trial.act)
        reference = Reference(first.trace, second.trace, options.ignore)
        if reference.disagreement:
            text = f"two runs differ in {reference.disagreement}"
            raise Stopped(f"{text}; either it has a race, or the step needs an `expect` or a longer --quiet")
    except Stopped as stop:
        yield _stopped(HEALTHY, stop)
        return
    yield _healthy(first, second, len(steps))
    each_resource = [f"{REORDERED}:{resource}" for resource in sorted(set().union(*first.trace.eventful))] or [
        REORDERED
    ]
    for name in dict.fromkeys(one for given in names for one in (each_resource if given == REORDERED else [given])):
        try:
            yield _survived(name, play(name, FAULTS.get(name) or reordered(name.partition(":")[2]), reference))
        except Stopped as stop:
            yield _stopped(name, stop)


def _healthy(first: Trial, second: Trial, steps: int) -> Finding:
    """Returns unknown if a write failed for good in both runs: no fault can show what the operator does after it."""
    count, refused = len(first.trace.writes), first.proxy.refusals.sentences()
    again = second.proxy.refusals.never_succeeded()
    if never := [text for key, text in first.proxy.refusals.never_succeeded().items() if key in again]:
        more = [sentence for sentence in dict.fromkeys((*never, *refused)) if sentence != never[0]]
        return Finding(HEALTHY, "unknown", f"a write never succeeded, even without a fault: {never[0]}", count, more)
    summary = f"{counted(count, 'write')} in {counted(steps, 'step')}"
    return Finding(HEALTHY, "ok", "; ".join([summary, *refused[:2]]), count, refused)


def _stopped(name: str, stop: Stopped) -> Finding:
    return Finding(name, "violated" if isinstance(stop, Violated) else "unknown", stop.args[0], 1, stop.args[1:])


def _survived(name: str, trial: Trial) -> Finding:
    if not trial.crashes and not trial.proxy.hits:
        return Finding(name, "unknown", "the fault hit nothing: no event of the operator's watches came meanwhile")
    hit = counted(trial.crashes, "kill") if trial.crashes else f"{counted(trial.proxy.hits, 'event')} held back"
    return Finding(name, "ok", f"the same result with {hit}", len(trial.trace.writes))
