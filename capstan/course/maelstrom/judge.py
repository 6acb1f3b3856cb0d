"""Runs foreign nodes and judges them: the workload's check, whether they answer, whether their seed repeats."""

import math
import tempfile
from collections import Counter
from dataclasses import replace
from itertools import zip_longest
from pathlib import Path

from capstan.checkers.checker import CheckResult, Finding, Verdict, nothing_to_check
from capstan.checkers.datatypes.final_reads import FINAL
from capstan.checkers.fault_windows import add_causes
from capstan.checkers.registry import verdict_of
from capstan.course.maelstrom.bars import MESSAGES, check_bars
from capstan.course.maelstrom.nemesis import DRAWN
from capstan.course.maelstrom.runner import TRANSCRIPT, NodeRun, play
from capstan.course.maelstrom.settings import Settings
from capstan.course.maelstrom.workloads import WORKLOADS, Workload, run_check
from capstan.execution.recording import run_directory
from capstan.history.run import Run
from capstan.history.secrets.values import Secrets
from cluster.base.prefixes import common_prefix_length
from cluster.base.wording import counted

_MISSED_RATE = 0.9
"""A smaller share of the requests that `--rate` asks for is reported, unless chance explains it."""
_LATE = "it is not judged, because the machine fell behind real time"


def judge(settings: Settings, folder: Path, replay: str = "", *, twice: bool = True) -> tuple[NodeRun, Verdict]:
    """Plays a run and returns it with its verdict. The run is left in `folder`."""
    played = play(settings, folder, replay)
    # A strict parser refuses the fields that offer turns, and a node that copies them into its answer takes none.
    if settings.turns and not played.initialized:
        settings = replace(settings, turns=False)
        played = play(settings, folder, replay)
    run = played.run
    verdict = Verdict("unknown", run.meta.problem)
    if run.meta.complete:
        findings = _findings(settings, played)
        if played.in_turns and twice:
            findings.append(_repeats(settings, played, folder))
        # Nodes that need no messages withstand a partition: only a fault that was aimed by hand has to hit.
        aimed = replace(run, strikes=tuple(strike for strike in run.strikes if strike.place != DRAWN))
        verdict = verdict_of(aimed, tuple(map(CheckResult, findings)))
    if played.behind:
        verdict = replace(verdict, caveats=(*verdict.caveats, _lateness(played)))
    if secrets := Secrets(list(settings.argv), replay):
        run = secrets.in_run(replace(run, meta=replace(run.meta, replay=secrets.in_text(replay))))
        verdict = secrets.in_value(verdict)
        played = replace(played, run=run)
    run_directory.write(run, verdict, folder)
    return played, verdict


def _lateness(played: NodeRun) -> str:
    seconds = played.run.meta.seconds
    return (
        f"the machine fell {played.behind:.1f} s behind real time: {seconds:.1f} s of the run, with "
        f"{played.messages:,} messages between servers, took {seconds + played.behind:.1f} s; figures and checks that "
        "depend on time are withheld; use a machine with CPU to spare, a lower --rate, or nodes that take turns"
    )


def _findings(settings: Settings, played: NodeRun) -> list[Finding]:
    run, workload = played.run, WORKLOADS[settings.workload](settings)
    if settings.rate:
        findings = _without_time(workload, run) if played.behind else workload.check(run)
        findings = [*(add_causes(run, finding) for finding in findings), _answers(settings, played)]
    else:
        summary = f"{counted(len(settings.nodes), 'node')} answered init and kept to the protocol"
        findings = [Finding("runs", "ok", f"{summary}; --rate 0 sends no request to check", len(settings.nodes))]
    figures = {name: value for finding in findings for name, value in finding.figures.items()}
    timed = list(check_bars(settings, run.operations, figures, played.delays))
    if settings.availability is not None:
        timed.insert(0, run_check(run, "availability", atLeast=settings.availability))
    return [*findings, *(Finding(finding.check, "unknown", _LATE) if played.behind else finding for finding in timed)]


def _without_time(workload: Workload, run: Run) -> list[Finding]:
    """Returns the workload's findings for a run that did not keep real time.

    A wrong answer is wrong at any speed. But data that is missing in the final reads may still have been on its way,
    so a violation stands only if the history shows it without them."""
    findings = workload.check(run)
    if any(finding.outcome == "violated" for finding in findings):
        earlier = workload.check(replace(run, operations=tuple(o for o in run.operations if o.mode != FINAL)))
        certain = [finding for finding in earlier if finding.outcome == "violated"]
        if certain:
            return certain
    return [_timeless(finding) for finding in findings]


def _timeless(finding: Finding) -> Finding:
    if finding.outcome != "ok":
        return Finding(finding.check, "unknown", _LATE)
    if "stable-median" in finding.figures:
        return replace(finding, summary=f"holds for {finding.looked_at} elements", figures={})
    return finding


def _answers(settings: Settings, played: NodeRun) -> Finding:
    """Returns whether each kind of request has succeeded. To refuse every write is consistent, and no solution."""
    history = played.run.operations
    if not history:
        return nothing_to_check("answers", "requests", "raise --rate or --time-limit")
    served = {o.kind for o in history if o.outcome == "ok"}
    for o in history:
        if o.kind not in served:
            why = f"no {o.kind} succeeded; the first, at {o.site}: {o.error}"
            return Finding(
                "answers", "unknown", _LATE if played.behind else "; ".join(filter(None, (why, played.stray)))
            )
    counts, each = Counter(o.outcome for o in history), played.messages / len(history)
    parts = [
        f"{counts['ok']} of {len(history)} requests succeeded, {counts['fail']} failed, "
        f"{counts['unknown']} are in doubt",
        "" if played.behind else f"{each:.1f} messages between servers for each",
        _missed_rate(settings, played),
        played.stray if counts["unknown"] else "",
    ]
    figures = {} if played.behind else {MESSAGES: each}
    return Finding("answers", "ok", "; ".join(filter(None, parts)), len(history), figures=figures)


def _missed_rate(settings: Settings, played: NodeRun) -> str:
    due = settings.rate * settings.time_limit
    if played.requests >= min(_MISSED_RATE * due, due - 4 * math.sqrt(due)):
        return ""
    return (
        f"the rate was missed: the clients sent {played.requests:,} of the {due:,.0f} requests that --rate asks for, "
        "since each waits for its answer before it sends the next (--concurrency adds clients)"
    )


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
                begin = max(0, common_prefix_length(pair) - 150)
                return f"in line {number} of {TRANSCRIPT}: " + ", then ".join(x[begin:][:250].strip() for x in pair)
    return f"after the end of {TRANSCRIPT}"
