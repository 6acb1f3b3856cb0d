"""The check "replicas-over-clusters", which counts the pods that run in all members together."""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import groupby, pairwise

from capstan.checkers.checker import MAX_SENTENCES, Check, Finding, Needs, PodChoice, nothing_to_check
from capstan.checkers.options import Option, Options
from capstan.federation.checkers.running import (
    PODS,
    PodRun,
    by_cluster,
    listed,
    nodes_listed,
    pod_runs,
    selected_by,
    span,
)
from capstan.history.run import Run
from cluster.base.wording import and_more, counted

NAME = "replicas-over-clusters"


@dataclass(frozen=True, slots=True)
class _Period:
    """A time in which the same pods ran."""

    since: float
    until: float
    pods: Sequence[PodRun]


def _check(run: Run, options: Options) -> Finding:
    what, least, most = options["pods"], options["atLeast"], options["atMost"]
    runs = pod_runs(run, selected_by(what))
    periods = _periods(runs, run.meta.phases.get("timeline", (0.0,))[0], run.meta.seconds)
    if not runs or not periods:
        return nothing_to_check(NAME, f"pods of {what} that ran in a member" if what else "pods named in `pods`")
    first_fault = min((fault.since for fault in run.strikes), default=math.inf)
    # A timeline may create the pods itself. The lower bound then holds from when they run, or from the first fault.
    started = (i for i, each in enumerate(periods) if len(each.pods) >= (least or 0) or each.until > first_fault)
    settled = periods[next(started, 0) :]
    fewest, peak = min(len(each.pods) for each in settled), max(len(each.pods) for each in periods)
    figures = {"fewest": float(fewest), "most": float(peak)}
    wrong = sorted(
        (
            *(_too_many(run, periods, what, most, options["slack"]) if most is not None else ()),
            *(_too_few(run, settled, runs, what, least, options["slack"]) if least is not None else ()),
        )
    )
    if wrong:
        sentences = [sentence for _, *both, _ in wrong for sentence in both if sentence][:MAX_SENTENCES]
        summary = sentences[0] + and_more(len(wrong))
        nodes = [node for *_, own in wrong for node in own]
        return Finding(NAME, "violated", summary, len(runs), sentences, {}, figures, hosts=nodes)
    number = counted(peak, "pod") if fewest == peak else f"{fewest} to {peak} pods"
    summary = f"{number} of {what} ran in all members together"
    if least is None and most is None:
        return Finding(NAME, "unknown", f"{summary}; give atLeast or atMost to judge that", len(runs), (), {}, figures)
    if (last := len(periods[-1].pods)) < (least or 0) or (most is not None and last > most):
        summary = f"the run ended within the slack, while {counted(last, 'pod')} of {what} ran, so raise `settle`"
        return Finding(NAME, "unknown", summary, len(runs), (), {}, figures)
    if fewest < (least or 0) or (most is not None and peak > most):
        summary += f", and outside the bounds for at most {options['slack']:g} s at a time"
    return Finding(NAME, "ok", summary, len(runs), (), {}, figures)


def _periods(runs: Sequence[PodRun], begin: float, end: float) -> list[_Period]:
    changes = {time for each in runs for time in (each.since, each.until) if begin < time < end}
    times = sorted({begin, end, *changes})
    return [_Period(a, b, [each for each in runs if each.since <= a < each.until]) for a, b in pairwise(times)]


def _stretches(periods: Sequence[_Period], least: float, most: float, slack: float) -> Iterator[list[_Period]]:
    """Yields the periods of each time in which the number was outside the bounds for longer than `slack`."""
    for is_inside, group in groupby(periods, lambda period: least <= len(period.pods) <= most):
        stretch = list(group)
        if not is_inside and stretch[-1].until - stretch[0].since > slack:
            yield stretch


def _too_many(
    run: Run, periods: Sequence[_Period], what: str, most: int, slack: float
) -> Iterator[tuple[float, str, str, list[str]]]:
    for stretch in _stretches(periods, 0, most, slack):
        worst = max(stretch, key=lambda period: len(period.pods))
        yield (
            stretch[0].since,
            f"more than {counted(most, 'pod')} of {what} ran {span(run, stretch[0].since, stretch[-1].until)}: "
            f"{len(worst.pods)} at {worst.since:.2f} s ({by_cluster(worst.pods)})",
            f"at {worst.since:.2f} s these ran: {listed(worst.pods)}",
            nodes_listed(worst.pods),
        )


def _too_few(
    run: Run, periods: Sequence[_Period], runs: Sequence[PodRun], what: str, least: int, slack: float
) -> Iterator[tuple[float, str, str, list[str]]]:
    for stretch in _stretches(periods, least, math.inf, slack):
        worst = min(stretch, key=lambda period: len(period.pods))
        stopped = [each for each in runs if stretch[0].since <= each.until <= worst.since]
        left = f"{len(worst.pods)} ({by_cluster(worst.pods)})" if worst.pods else "none"
        yield (
            stretch[0].since,
            f"fewer than {counted(least, 'pod')} of {what} ran {span(run, stretch[0].since, stretch[-1].until)}: "
            f"{left} at {worst.since:.2f} s",
            f"by {worst.since:.2f} s these had stopped: {listed(stopped)}" if stopped else "",
            nodes_listed(stopped),
        )


def _vary(check: Check, options: Options) -> Check:
    return replace(check, needs=replace(check.needs, pods=PodChoice(labels=options["pods"])))


CHECKS: Mapping[str, Check] = {
    NAME: Check(
        "The number of pods that really run in all members together stays within its bounds.",
        _check,
        ("records", "events", "strikes"),
        {
            "pods": PODS,
            "atLeast": Option("integer", "the fewest that may run", above=-1),
            "atMost": Option("integer", "the most that may run", above=-1),
            "slack": Option("duration", "time for which the number may be outside the bounds", 0.0),
        },
        needs=Needs(kinds=("Pod",)),
        clusters="compared",
        vary=_vary,
    )
}
