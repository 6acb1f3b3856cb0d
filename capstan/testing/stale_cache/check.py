"""Puts an operator through its steps twice without a fault, then under each fault, and gives the verdict."""

import re
import shlex
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from capstan.checkers.checker import CheckResult, Finding, Verdict
from capstan.testing.fixture import Cluster
from capstan.testing.stale_cache.aimed import AimedFaults
from capstan.testing.stale_cache.cases import (
    FAMILIES,
    INTERRUPTED,
    STALE,
    UNOBSERVED,
    Case,
    derive,
    next_run,
)
from capstan.testing.stale_cache.compare import Reference
from capstan.testing.stale_cache.faults import FAULTS, FROZEN, NAMES, REORDERED, reordered
from capstan.testing.stale_cache.pod import Workload
from capstan.testing.stale_cache.steps import Step, read_steps
from capstan.testing.stale_cache.trial import Options, StepFault, Stopped, Trial, Violated
from cluster.base.errors import UsageError
from cluster.base.wording import counted

HEALTHY = "no-fault"
DEFAULTS = Options()
ALL_FAULTS = (*NAMES, *FAMILIES)
ATTEMPTS = 3
"""So often a case is played before it counts as one that did not take effect."""
DONE = {
    STALE: "restarted it on an old cache",
    INTERRUPTED: "killed it after a write",
    UNOBSERVED: "hid a state from it",
}
NEEDED = {
    STALE: "give steps in which it deletes or overwrites something, and later ones that bring that back",
    INTERRUPTED: "give steps in which it writes the same objects in every run",
    UNOBSERVED: "give two steps that change one object which it watches",
}


def validate_faults(names: Sequence[str]) -> None:
    for name in names:
        if name not in ALL_FAULTS and not re.fullmatch(rf"{REORDERED}:[a-z0-9-]+|({'|'.join(FAMILIES)}):\d.*", name):
            remedy = f"one of {', '.join(ALL_FAULTS)}, such as {REORDERED}:pods, or a trial that a finding names"
            raise UsageError(f"there is no fault {name!r}", place="--trial", remedy=remedy)


def check_operator(
    cluster: Cluster,
    argv: Sequence[str] | Workload,
    steps: Path | str,
    logs: Path,
    faults: Sequence[str] = (),
    options: Options = DEFAULTS,
    on_result: Callable[[CheckResult], None] = lambda result: None,
) -> Verdict:
    """Checks an operator under these faults, or under all. The cluster is reset before each run, so `keep` what the
    operator needs."""
    validate_faults(faults)
    results, runs = [], _Runs(cluster, argv, read_steps(Path(steps)), logs, options)
    for finding in _findings(runs, faults):
        results.append(CheckResult(finding))
        on_result(results[-1])
    for outcome in ("violated", "unknown"):
        for finding in (result.finding for result in results if result.finding.outcome == outcome):
            return Verdict(outcome, f"{finding.check}: {finding.summary}", tuple(results))
    reason = f"{counted(len(results) - 1, 'fault')} made no difference to what the operator did"
    untried = "".join(f"; these steps give no trial of {family}" for family in runs.untried)
    return Verdict("holds", reason + untried, tuple(results))


@dataclass(slots=True)
class _Runs:
    """What the runs of one check share. `untried` has the faults for which the steps gave no case."""

    cluster: Cluster
    operator: Sequence[str] | Workload
    steps: Sequence[Step]
    logs: Path
    options: Options
    untried: list[str] = field(default_factory=list)
    _numbers: Counter[str] = field(default_factory=Counter)

    def _prepare(self, name: str, reference: Reference | None) -> Trial:
        self.cluster.reset()
        return Trial(self.cluster, self.operator, self.logs / f"{name.replace(':', '-')}.log", self.options, reference)

    def play(self, name: str, fault: StepFault, reference: Reference | None = None) -> Trial:
        trial = self._prepare(name, reference)
        self.cluster.run(trial.play(self.steps, fault))
        return trial

    def aim(self, cases: Sequence[Case], reference: Reference) -> tuple[AimedFaults, Stopped | None]:
        family = cases[0].family
        self._numbers[family] += 1
        name = f"{family}-{self._numbers[family]}"
        with (self.logs / "trials.txt").open("a") as file:
            file.writelines(f"{name} {case}\n" for case in cases)
        trial = self._prepare(name, reference)
        faults = AimedFaults(cases, trial, reference)
        try:
            self.cluster.run(trial.play(self.steps, faults))
        except Stopped as stop:
            return faults, stop
        return faults, None


def _findings(runs: _Runs, asked: Sequence[str]) -> Iterator[Finding]:
    try:
        reference, healthy = _measure(runs)
    except Stopped as stop:
        yield _stopped(HEALTHY, stop)
        return
    yield healthy
    for name in _with_resources(asked or ALL_FAULTS, reference):
        family, _, detail = name.partition(":")
        if family in FAMILIES:
            cases, by_chance = derive(family, reference, runs.steps)
            if chosen := [case for case in cases if name in (family, str(case))]:
                yield _try_cases(name, chosen, 0 if detail else by_chance, runs, reference)
            elif asked:
                remedy = "those that they give follow" if cases else NEEDED[family]
                yield Finding(name, "unknown", f"these steps give no such trial; {remedy}", 0, list(map(str, cases)))
            else:
                runs.untried.append(family)
            continue
        if name == FROZEN and not asked and not reference.has_events_after_writes():
            runs.untried.append(name)
            continue
        try:
            yield _survived(name, runs.play(name, FAULTS.get(name) or reordered(detail), reference))
        except Stopped as stop:
            yield _stopped(name, stop)


def _with_resources(faults: Sequence[str], reference: Reference) -> list[str]:
    """Returns the faults with one for each resource in the place of REORDERED."""
    resources = sorted(set().union(*reference.runs[0].eventful))
    each = [f"{REORDERED}:{resource}" for resource in resources] or [REORDERED]
    spelt_out: list[str] = []
    for given in faults:
        spelt_out += each if given == REORDERED else [given]
    return list(dict.fromkeys(spelt_out))


def _measure(runs: _Runs) -> tuple[Reference, Finding]:
    """Plays the two runs without a fault. Raises Stopped if they are no measure."""
    first = runs.play(f"{HEALTHY}-1", Trial.act)
    if not first.trace.writes:
        refused = first.proxy.refusals.sentences()
        remedy = "the API refused what it tried" if refused else "give steps that it acts on, and `expect` its result"
        raise Stopped(f"the operator wrote nothing; {remedy}", *refused)
    second = runs.play(f"{HEALTHY}-2", Trial.act)
    reference = Reference(first.trace, second.trace, runs.options.ignore)
    if reference.disagreement:
        text = f"two runs differ in {reference.disagreement}"
        raise Stopped(f"{text}; either it has a race, or the step needs an `expect` or a longer --settle")
    return reference, _healthy(first, second, len(runs.steps))


def _try_cases(name: str, cases: Sequence[Case], by_chance: int, runs: _Runs, reference: Reference) -> Finding:
    """Plays the cases of one family, up to the first violation."""
    attempts = dict.fromkeys(cases[: runs.options.max_trials], 0)
    effective, lasting = 0, 0
    while batch := next_run([case for case, count in attempts.items() if count < ATTEMPTS]):
        faults, stop = runs.aim(batch, reference)
        if stop:
            return _blamed(name, faults, stop, runs, reference)
        effective, lasting = effective + len(faults.effective), lasting + len(faults.lasting)
        for case in batch:
            attempts[case] += 1
            if case in faults.effective | faults.lasting:
                del attempts[case]
    summary = f"the same result in {counted(effective, 'trial')} that {DONE[cases[0].family]}"
    if lasting:
        summary += f"; {counted(lasting, 'state')} lasted until it looked"
    if by_chance:
        summary += f"; {counted(by_chance, 'moment')} came in only one run without a fault, and gave no trial"
    left_out = cases[runs.options.max_trials :]
    gaps = [f"{counted(len(attempts), 'trial')} did not take effect in {ATTEMPTS} attempts"] if attempts else []
    gaps += [f"--max-trials left out {len(left_out)} of {len(cases)}"] if left_out else []
    if gaps or not effective:
        return Finding(name, "unknown", "; ".join([*gaps, summary]), effective, [*map(str, [*attempts, *left_out])])
    return Finding(name, "ok", summary, effective)


def _blamed(name: str, faults: AimedFaults, stop: Stopped, runs: _Runs, reference: Reference) -> Finding:
    """Explains a run that has stopped. If several cases had begun, the last is played alone before it is named."""
    if not isinstance(stop, Violated):
        return _stopped(name, stop)
    if not faults.begun:
        return Finding(name, "unknown", f"a run differed before any fault: {stop.args[0]}", 0, stop.args[1:])
    *earlier, last = faults.begun
    replay = str(last)
    if earlier:
        alone, again = runs.aim([last], reference)
        if isinstance(again, Violated) and alone.begun:
            faults, stop = alone, again
        else:
            replay = name
    done = [sentence for sentences in faults.begun.values() for sentence in sentences]
    because = [f"to see it again, add --trial {shlex.quote(replay)}", *done, *stop.args[1:]]
    return replace(_stopped(name, stop), because=because, evidence={"fault": replay})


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
