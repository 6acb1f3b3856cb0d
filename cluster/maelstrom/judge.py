"""Runs foreign nodes and judges them: the workload's check, whether they answer, whether their seed repeats."""

from __future__ import annotations

import tempfile
from collections import Counter
from dataclasses import replace
from itertools import zip_longest
from os.path import commonprefix
from pathlib import Path

from cluster.checkers.checker import CheckResult, Finding, Verdict, nothing_to_check
from cluster.checkers.fault_windows import add_causes
from cluster.checkers.registry import verdict_of
from cluster.experiments import run_directory
from cluster.maelstrom.nemesis import DRAWN
from cluster.maelstrom.runner import TRANSCRIPT, NodeRun, play
from cluster.maelstrom.settings import Settings
from cluster.maelstrom.workloads import WORKLOADS, run_check


def judge(settings: Settings, folder: Path, replay: str = "", *, twice: bool = True) -> tuple[NodeRun, Verdict]:
    """The run is left in `folder`."""
    played = play(settings, folder, replay)
    if settings.turns and not played.initialized:  # a strict parser refuses the fields that offer turns
        played = play(replace(settings, turns=False), folder, replay)
    run = played.run
    verdict = Verdict("unknown", run.meta.problem)
    if run.meta.complete:
        findings = [add_causes(run, finding) for finding in WORKLOADS[settings.workload](settings).check(run)]
        findings.append(_answers(played))
        if settings.availability is not None:
            findings.append(run_check(run, "availability", atLeast=settings.availability))
        if played.in_turns and twice:
            findings.append(_repeats(settings, played, folder))
        # Nodes that need no messages withstand a partition: only a fault that was aimed by hand has to hit.
        aimed = replace(run, strikes=tuple(strike for strike in run.strikes if strike.place != DRAWN))
        verdict = verdict_of(aimed, tuple(map(CheckResult, findings)))
    run_directory.write(run, verdict, folder)
    return played, verdict


def _answers(played: NodeRun) -> Finding:
    """To refuse every write is consistent, and no solution."""
    history = played.run.operations
    if not history:
        return nothing_to_check("answers", "requests; raise --rate or --time-limit")
    served = {o.kind for o in history if o.outcome == "ok"}
    for o in history:
        if o.kind not in served:
            return Finding("answers", "unknown", f"no {o.kind} succeeded; the first, at {o.site}: {o.error}")
    counts, each = Counter(o.outcome for o in history), played.messages / len(history)
    summary = (
        f"{counts['ok']} of {len(history)} requests succeeded, {counts['fail']} failed, {counts['unknown']} are in "
        f"doubt; {each:.1f} messages between servers for each"
    )
    return Finding("answers", "ok", summary, len(history), figures={"msgs-per-op": each})


def _repeats(settings: Settings, played: NodeRun, folder: Path) -> Finding:
    with tempfile.TemporaryDirectory(dir=folder) as other:
        again = play(settings, Path(other)).run.meta
        if again.problem:
            return Finding("repeats", "unknown", f"in a second run of the seed, {again.problem}")
        if again.digest == played.run.meta.digest:
            return Finding("repeats", "ok", "a second run of the seed sent the same messages", 2)
        difference = _first_difference(folder / TRANSCRIPT, Path(other) / TRANSCRIPT)
    remedy = "take time from `turn` and chance from the seed in `init`, sort what comes from a map, use no threads"
    return Finding("repeats", "unknown", f"two runs of the seed differ {difference}; {remedy}", 2)


def _first_difference(one: Path, other: Path) -> str:
    with one.open() as first, other.open() as second:
        for number, pair in enumerate(zip_longest(first, second, fillvalue="nothing"), 1):
            if pair[0] != pair[1]:
                begin = max(0, len(commonprefix(pair)) - 150)
                return f"in line {number} of {TRANSCRIPT}: " + ", then ".join(x[begin:][:250].strip() for x in pair)
    return f"after the end of {TRANSCRIPT}"
