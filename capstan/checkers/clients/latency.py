"""Latency, counted from when a request was due: percentiles over a run and over windows of it."""

import math
from collections.abc import Mapping, Sequence

from capstan.checkers.checker import Check, Finding, Needs, nothing_to_check
from capstan.checkers.clients.availability import CLIENT_OPTIONS, describe_requests, of_these_clients
from capstan.checkers.clients.requests import Request, interrupted, matching_operations, requests_of
from capstan.checkers.fault_windows import counted_windows, in_any_window
from capstan.checkers.numbers import apart
from capstan.checkers.options import Option, Options
from capstan.history.run import Run
from cluster.base.quantiles import percentile

PERCENTS = (50.0, 95.0, 99.0, 100.0)


def percentiles_of(ordered: Sequence[float]) -> tuple[float, ...]:
    return tuple(percentile(ordered, p) for p in PERCENTS)


def _check_latency(run: Run, options: Options) -> Finding:
    """A request without an answer is slower than all others. Otherwise a shorter timeout, or a server that refuses
    what it cannot do in time, would improve the result."""
    chosen = counted_windows(run, options["during"])
    due = requests_of(run.operations, interrupted(run))
    requests = [r for r in due if in_any_window(r.due, chosen) and of_these_clients(run, r, options)]
    # An imported history does not say how long its clients waited, so one without any answer has measured no time.
    if not any(r.outcome == "ok" or r.operation.turns for r in requests):
        return nothing_to_check("latency", matching_operations(run))
    answered = sorted((r for r in requests if r.outcome == "ok"), key=lambda r: -r.latency)
    lost = [r for r in requests if r.outcome != "ok"]
    took = [r.latency for r in reversed(answered)] + [math.inf] * len(lost)
    percent, most = options["percentile"], options["atMost"]
    value = percentile(took, percent)
    measured = {**dict(zip(("p50", "p95", "p99", "max"), percentiles_of(took), strict=True)), f"p{percent:g}": value}
    figures = {name: seconds for name, seconds in measured.items() if seconds < math.inf}
    summary = f"p{percent:g} of {describe_requests(run, requests, options)} "
    if value == math.inf:
        summary += f"is above any limit, because {len(lost)} of them were refused or got no answer"
        highest = math.ceil(100 * len(answered) / len(took)) - 1  # strictly below, as 0.07 * 100 exceeds 7 in floats
        summary += f"; to allow for those, set `percentile: {highest}`" if highest > 0 else ""
    else:
        summary += f"is {apart(1000 * value, 1000 * (value if most is None else most))} ms"
    if most is None:
        return Finding(
            "latency", "unknown", f"{summary}; no limit is set, so give `atMost`", len(took), figures=figures
        )
    if value <= most:
        summary += f"; at most {apart(1000 * most, 1000 * value)} ms is allowed"
        return Finding("latency", "ok", summary, len(took), figures=figures)
    slowest = _slowest([*lost[:2], *answered])
    summary += f", more than {apart(1000 * most, 1000 * value)} ms" if value < math.inf else ""
    return Finding("latency", "violated", summary, len(took), [*slowest.values()], {"operations": [*slowest]}, figures)


def _slowest(requests: Sequence[Request]) -> dict[int, str]:
    """Returns a sentence for each of the first five operations, by its number."""
    slowest: dict[int, str] = {}
    for r in requests:
        if len(slowest) == 5:
            break
        waited = f"{1000 * r.latency:.1f} ms" if r.outcome == "ok" else "no answer"
        slowest.setdefault(r.number, f"{waited}: the {r.operation.sentence()}")
    return slowest


CHECKS: Mapping[str, Check] = {
    "latency": Check(
        "A percentile of the latency, from when a request was due, is within its limit.",
        _check_latency,
        ("operations",),
        {
            "percentile": Option("number", "the percentile to check", 99.0, above=0, most=100),
            "atMost": Option("duration", "the most that the percentile may be"),
            **CLIENT_OPTIONS,
        },
        about="store",
        needs=Needs(clients=("register", "append"), requests="answered"),
        clusters="together",
    )
}
