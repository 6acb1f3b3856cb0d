"""Availability: the shares of the requests that were answered, refused and unanswered, and the longest time without an
answer. All requests count that were due, whether or not their client was free to send them (`requests.py`).

A refused operation of the store certainly had no effect; an unanswered one may have.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase

from cluster._base.errors import REASONS
from cluster._experiments.checkers.checker import Check, Finding, nothing_to_check
from cluster._experiments.checkers.clients.requests import (
    Request,
    answers,
    by_group,
    format_answers,
    interrupted,
    longest_silence,
    matching_operations,
    requests_of,
    workload_of,
)
from cluster._experiments.checkers.fault_windows import DURING_OPTION, counted_windows, in_any_window, side_of
from cluster._experiments.checkers.numbers import apart, counted, percent
from cluster._experiments.checkers.options import Option, Options
from cluster._experiments.checkers.own_clients import report_of
from cluster._experiments.history.record import OUTCOMES
from cluster._experiments.history.run import Run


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


def count_requests(run: Run, requests: Iterable[Request]) -> list[OperationCounts]:
    groups: dict[tuple[str, str, str], list[str]] = {}
    for request in requests:
        o = request.operation
        groups.setdefault((_side(run, request) or o.site, o.kind, o.mode), []).append(request.outcome)
    return [
        OperationCounts(*group, len(found), found.count("ok"), found.count("fail"), found.count("unknown"))
        for group, found in sorted(groups.items())
    ]


def _side(run: Run, request: Request) -> str:
    """Returns the side on which its client was when it was due."""
    o = request.operation
    return side_of(run, replace(o, start=request.due) if o.turns and run.strikes else o)


def _check_availability(run: Run, options: Options) -> Finding:
    chosen, unfinished = counted_windows(run, options["during"]), interrupted(run)
    matching = [r for r in requests_of(run.operations) if of_these_clients(run, r, options)]
    left_out = {r.number for r in matching if r.number in unfinished and in_any_window(r.due, chosen)}
    matching = [r for r in matching if r.number not in unfinished]
    requests = [r for r in matching if in_any_window(r.due, chosen)]
    if not requests:
        return nothing_to_check("availability", matching_operations(run))
    silence = longest_silence(run, matching, chosen)
    answered, refused, unanswered = (sum(r.outcome == o for r in requests) / len(requests) for o in OUTCOMES)
    figures = {"answered": answered, "refused": refused, "unanswered": unanswered, "silence": silence.seconds}
    least, most, within = options["atLeast"], options["atMost"], options["within"]
    http = all(r.operation.asks_service for r in requests)
    summary = (
        f"{percent(answered, least, most)} of {len(requests)} operations were answered, "
        f"{percent(refused)} {'failed' if http else 'were refused'}, {percent(unanswered)} got no answer"
    )
    summary += f" ({format_answers(requests, 3)})" if http else ""
    # An answer that came when the fault was over does not show that the system answers during the fault.
    late = sum(r.outcome == "ok" and not in_any_window(r.operation.end, chosen) for r in requests)
    in_time = (sum(r.outcome == "ok" for r in requests) - late) / len(requests)
    low, high = least is not None and answered < least, most is not None and in_time > most
    if most is not None and answered > most and not high:
        summary += f"; {counted(late, 'answer')} came only when the fault was over"
    long = within is not None and silence.seconds > within
    summary += f"; at least {percent(least, answered)} must be answered" if low else ""
    summary += f"; at most {percent(most, answered)} may be answered" if high else ""
    summary += f"; the longest time without an answer was {silence}"
    summary += f", more than {apart(within, silence.seconds, digits=2)} s" if long else ""
    sentences = _describe(run, requests, len(left_out))
    if least is None and most is None and within is None:
        return Finding("availability", "unknown", f"{summary}; no limit is set", len(requests), sentences, {}, figures)
    if not (low or high or long):
        return Finding("availability", "ok", summary, len(requests), sentences, {}, figures)
    shown = [r for r in requests if (r.outcome == "ok") is high and (low or high or r.due >= silence.since)]
    evidence = {"operations": list(dict.fromkeys(r.number for r in shown))[:50]}
    if not high:
        failures = answers(r for r in requests if r.outcome != "ok")
        sentences += [f"{count} times {_explain(error)}" for error, count in failures[:5]]
    return Finding("availability", "violated", summary, len(requests), sentences, evidence, figures)


def of_these_clients(run: Run, request: Request, options: Options) -> bool:
    """Returns whether the options `workload`, `site`, `kind` and `mode` select it."""
    o, workload, site = request.operation, options["workload"], options["site"]
    if options["kind"] not in ("", o.kind) or options["mode"] not in ("", o.mode):
        return False
    at_site = not site or fnmatchcase(o.site, site) or _side(run, request) == site
    return at_site and (not workload or workload_of(o) == workload)


def _describe(run: Run, requests: Sequence[Request], left_out: int) -> list[str]:
    """Returns sentences on each workload and site, on each side and kind, and on how the requests were counted."""
    groups = by_group(requests)
    several = len({workload_of(found[0].operation) for found in groups.values()}) > 1
    sentences = [
        f"{group}: {sum(r.outcome == 'ok' for r in found)} of {len(found)} answered"
        + (f" ({seen})" if (seen := format_answers(found)) else "")
        for group, found in groups.items()
        if several or found[0].operation.asks_service
    ]
    sentences += map(_describe_counts, count_requests(run, (r for r in requests if not r.operation.asks_service)))
    if waited := len(requests) - len({r.number for r in requests}):
        sentences.append(f"{waited} of them fell due while their client waited, and count with its next operation")
    for name in dict.fromkeys(workload_of(found[0].operation) for found in groups.values()):
        if (report := report_of(run, name)).get("restarts"):
            text = f"{name}: {counted(report['restarts'], 'time')} a client's program had to be started again"
            sentences.append(f"{text}; no request was due in the {report['starting']:.1f} s that this took")
    if left_out:
        sentences.append(f"left out: {counted(left_out, 'operation')} still open at the end of the run or the client")
    return sentences


def _describe_counts(counts: OperationCounts) -> str:
    what = f"{counts.mode} {counts.kind}".strip()
    where = f" ({counts.side})" if counts.side else ""
    outcomes = f"{counts.answered} of {counts.tried} answered, {counts.refused} refused, {counts.unanswered} unanswered"
    return f"{what}{where}: {outcomes}"


def _explain(error: str) -> str:
    if error == "StreamBroken":
        return f"{error}: the connection broke before the answer came"
    return f"{error}: {REASONS[error].doc}" if error in REASONS else error


CLIENT_OPTIONS: Mapping[str, Option] = {
    "workload": Option("text", "count only this workload (its name, or its type if it has none)", ""),
    "site": Option(
        "text", "count only clients at this site (a pattern), or on this side of a partition: majority, minority", ""
    ),
    "kind": Option("word", "count only operations of this kind", ""),
    "mode": Option("word", "count only reads of this mode", ""),
    "during": DURING_OPTION,
}

CHECKS: Mapping[str, Check] = {
    "availability": Check(
        "The share of answered requests, and the longest time without an answer, are within the limits.",
        _check_availability,
        ("operations",),
        {
            **CLIENT_OPTIONS,
            "atLeast": Option("share", "the least share that must be answered"),
            "atMost": Option(
                "share", "the greatest share that may be answered; 0 for a side that must refuse everything"
            ),
            "within": Option("duration", "the longest time that a workload may go without an answer at any site"),
        },
    )
}
