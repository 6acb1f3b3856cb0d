"""Finds the limits on requests that were kept for another reason than that the subject withstood the faults.

A cut of 3 s in a run of 50 s may fail every request, and still leave 90 % of all requests answered. A limit may also be
one that no run can break, or rest on a handful of requests. And clients with a long timeout may all get
their answers, but only after the healing.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace

from capstan.checkers.checker import Check, Finding
from capstan.checkers.clients.availability import share_answered_at_last
from capstan.checkers.fault_windows import counted_windows
from capstan.checkers.options import Options
from capstan.checkers.validity.gaps import Gap, gap
from capstan.history.run import Run
from cluster.base.wording import counted

_FEWEST = 5
"""A share of fewer requests than this says more about chance than about the subject."""
_OF_FAULTS = ("fault", "partition")


def gaps(run: Run, check: Check, options: Options, finding: Finding, availability: Sequence[Options]) -> Iterator[Gap]:
    """Yields the gaps of an ok. `availability` has the options of all the scenario's checks of that name."""
    if check.needs.requests == "all" and _cannot_fail(run, options):
        yield gap("limit-cannot-fail", check=finding.check)
    if options["during"] in _OF_FAULTS:
        if finding.looked_at < _FEWEST:
            yield gap("few-requests", check=finding.check, requests=counted(finding.looked_at, "request"))
        return
    if not run.strikes or check.needs.effect:
        return
    if check.needs.requests == "all" and any(_bounds_the_outage(run, other, options) for other in availability):
        return
    of_faults = replace(options, values={**options.values, "during": "fault"})
    during = check.judge(run, of_faults)
    if during.outcome == "violated" and during.looked_at >= _FEWEST:
        is_waiting = check.needs.requests == "all" and _kept_by_waiting(run, of_faults, during)
        yield gap("limit-kept-by-waiting" if is_waiting else "limit-diluted", check=finding.check)


def _kept_by_waiting(run: Run, options: Options, during: Finding) -> bool:
    """Returns whether the answers that came after the faults would keep `atLeast` without any calm time."""
    least = options["atLeast"]
    return least is not None and during.figures["answered"] < least <= share_answered_at_last(run, options)


def _cannot_fail(run: Run, options: Options) -> bool:
    if options["atLeast"] or (options["atMost"] is not None and options["atMost"] < 1):
        return False
    return not _limits_silence(run, options)


def _limits_silence(run: Run, options: Options) -> bool:
    """Returns whether `within` is shorter than the time that counts, which no silence can outlast."""
    windows = counted_windows(run, options["during"])
    longest = max((min(until, run.meta.seconds) - max(since, 0.0) for since, until in windows), default=math.inf)
    return options["within"] is not None and options["within"] < longest


def _bounds_the_outage(run: Run, other: Options, options: Options) -> bool:
    """Returns whether `other` says what the same clients may suffer during the faults."""
    if any(other[name] not in ("", options[name]) for name in ("workload", "site", "kind", "mode")):
        return False
    return other["during"] in _OF_FAULTS or _limits_silence(run, other)
