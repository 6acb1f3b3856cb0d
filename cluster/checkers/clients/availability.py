"""Availability: the shares of operations that were answered, refused and unanswered, per side, kind and mode.

A refused operation certainly had no effect; an unanswered one may have.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase

from cluster.checkers.checker import Check, Finding, nothing_to_check
from cluster.checkers.fault_windows import DURING_OPTION, counted_windows, in_any_window, side_of
from cluster.checkers.numbers import counted, percent
from cluster.checkers.options import Option, Options
from cluster.errors import REASONS
from cluster.history.record import Operation
from cluster.history.run import Run


@dataclass(frozen=True, slots=True)
class OperationCounts:
    """Outcomes of the operations of one side, kind and read mode."""

    side: str
    kind: str
    mode: str
    tried: int
    answered: int
    refused: int
    unanswered: int


def count_operations(run: Run, operations: Iterable[Operation]) -> list[OperationCounts]:
    """One for each side, kind and mode. The side is that of the partition, or without one the client's site."""
    groups: dict[tuple[str, str, str], list[str]] = {}
    for o in operations:
        groups.setdefault((side_of(run, o) or o.site, o.kind, o.mode), []).append(o.outcome)
    return [
        OperationCounts(*group, len(found), found.count("ok"), found.count("fail"), found.count("unknown"))
        for group, found in sorted(groups.items())
    ]


def cut_off(run: Run) -> set[int]:
    """The operations that the end of the run interrupted. One that has waited since the timeline counts as unanswered,
    unless others took as long."""
    if "timeline" not in run.meta.phases:
        return set()
    slowest = max((o.end - o.start for o in run.operations if o.outcome == "ok"), default=0.0)
    since = run.meta.phases["timeline"][1] - slowest
    return {n for n, o in enumerate(run.operations) if o.outcome == "unknown" and not o.error and o.start >= since}


def _check_availability(run: Run, options: Options) -> Finding:
    chosen = counted_windows(run, options["during"])
    numbers = [n for n, o in enumerate(run.operations) if in_any_window(o.start, chosen) and _counts(run, o, options)]
    unfinished = cut_off(run).intersection(numbers)
    numbers = [n for n in numbers if n not in unfinished]
    if not numbers:
        return nothing_to_check("availability", "operations that match site, kind, mode and time")
    operations = [run.operations[n] for n in numbers]
    answered = sum(o.outcome == "ok" for o in operations) / len(operations)
    figures = {
        "answered": answered,
        "refused": sum(o.outcome == "fail" for o in operations) / len(operations),
        "unanswered": sum(o.outcome == "unknown" for o in operations) / len(operations),
    }
    sentences = [_describe_counts(counts) for counts in count_operations(run, operations)]
    if unfinished:
        sentences.append(f"left out: {counted(len(unfinished), 'operation')} still open at the end of the run")
    least, most = options["atLeast"], options["atMost"]
    summary = (
        f"{percent(answered, least, most)} of {len(operations)} operations were answered, "
        f"{percent(figures['refused'])} were refused, {percent(figures['unanswered'])} got no answer"
    )
    if least is None and most is None:
        return Finding(
            "availability", "unknown", f"{summary}; no limit is set", len(operations), sentences, {}, figures
        )
    low, high = least is not None and answered < least, most is not None and answered > most
    if not low and not high:
        return Finding("availability", "ok", summary, len(operations), sentences, {}, figures)
    limit = (
        f"at least {percent(least, answered)} must be answered"
        if low
        else f"at most {percent(most, answered)} may be answered"
    )
    evidence = {"operations": [n for n in numbers if (run.operations[n].outcome == "ok") is high][:50]}
    sentences += _frequent_errors(run, numbers) if low else []
    return Finding("availability", "violated", f"{summary}; {limit}", len(operations), sentences, evidence, figures)


def _counts(run: Run, o: Operation, options: Options) -> bool:
    site, kind, mode = options["site"], options["kind"], options["mode"]
    at_site = not site or fnmatchcase(o.site, site) or side_of(run, o) == site
    return at_site and (not kind or o.kind == kind) and (not mode or o.mode == mode)


def _describe_counts(counts: OperationCounts) -> str:
    what = f"{counts.mode} {counts.kind}".strip()
    where = f" ({counts.side})" if counts.side else ""
    outcomes = f"{counts.answered} of {counts.tried} answered, {counts.refused} refused, {counts.unanswered} unanswered"
    return f"{what}{where}: {outcomes}"


def _frequent_errors(run: Run, numbers: Sequence[int]) -> list[str]:
    """Errors with their counts, the most frequent first."""
    counts: dict[str, int] = {}
    for n in numbers:
        if run.operations[n].error:
            counts[run.operations[n].error] = counts.get(run.operations[n].error, 0) + 1
    ordered = sorted(counts.items(), key=lambda pair: (-pair[1], pair[0]))
    return [f"{count} times {_explain(error)}" for error, count in ordered[:5]]


def _explain(error: str) -> str:
    if error == "StreamBroken":
        return f"{error}: the connection broke before the answer came"
    return f"{error}: {REASONS[error].doc}" if error in REASONS else error


CHECKS: Mapping[str, Check] = {
    "availability": Check(
        "The share of answered operations is within the limits.",
        _check_availability,
        ("operations",),
        {
            "site": Option(
                "text",
                "count only clients at this site (a pattern), or on this side of a partition: majority, minority",
                "",
            ),
            "kind": Option("word", "count only operations of this kind", ""),
            "mode": Option("word", "count only reads of this mode", ""),
            "during": DURING_OPTION,
            "atLeast": Option("share", "the least share that must be answered"),
            "atMost": Option(
                "share", "the greatest share that may be answered; 0 for a side that must refuse everything"
            ),
        },
    )
}
