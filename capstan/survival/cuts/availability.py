"""Measures what share of its requests one side got answered by one Service, from the cut to the end of the run."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby, pairwise

from capstan.survival.cuts.clock import Clock
from capstan.survival.cuts.result import Availability, Phase
from capstan.survival.trials.observation import Request

_STREAK = 16
"""So many real requests in a row do not fare alike by chance, if about half of a Service's pods answer."""


def availability_of(requests: Sequence[Request], clock: Clock, timeout: float) -> Availability | None:
    """Returns None if no request was due during the cut."""
    is_computed = any(request.share is not None for request in requests)
    # A request that is due just before the healing is sent again after it, and shows nothing about the cut.
    last_in_cut = clock.healed - min(timeout + 0.1, (clock.healed - clock.since) / 2)
    measure = _computed if is_computed else _sampled
    during = list(measure(requests, clock.since, last_in_cut))
    if not during:
        return None
    in_cut = [Phase(clock.at(phase.since), clock.at(phase.until), phase.share) for phase in during]
    in_cut[0] = Phase(0.0, in_cut[0].until, in_cut[0].share)
    in_cut[-1] = Phase(in_cut[-1].since, clock.length, in_cut[-1].share)
    in_cut = _merged(in_cut)
    later = measure(requests, clock.healed, float("inf"))
    phases = _merged([*in_cut, *(Phase(clock.at(phase.since), clock.at(phase.until), phase.share) for phase in later)])

    share = round(sum(phase.share * (phase.until - phase.since) for phase in in_cut) / clock.length, 3)
    silence = round(max((phase.until - phase.since for phase in in_cut if not phase.share), default=0.0), 1)
    final = in_cut[-1]
    if final.share < 1:
        return Availability("partly" if final.share else "down", share, final.share, None, silence, tuple(phases))
    return Availability("recovers" if final.since else "answers", share, 1.0, final.since, silence, tuple(phases))


def _computed(requests: Sequence[Request], since: float, until: float) -> Iterator[Phase]:
    """Each computed request stands for a share of one client's requests in an interval. The clients count alike."""
    due: dict[float, float] = defaultdict(float)
    answered: dict[float, float] = defaultdict(float)
    for request in requests:
        begin, end = max(since, request.due), min(until, request.due + request.seconds)
        if begin >= end:
            continue
        for time, change in ((begin, request.share or 0.0), (end, -(request.share or 0.0))):
            due[round(time, 3)] += change
            answered[round(time, 3)] += 0.0 if request.failure else change
    total = good = 0.0
    for begin, end in pairwise(sorted(due)):
        total, good = total + due[begin], good + answered[begin]
        if total > 1e-6:
            yield Phase(begin, end, abs(round(good / total, 3)))


def _sampled(requests: Sequence[Request], since: float, until: float) -> Iterator[Phase]:
    """A long row of real requests with one outcome is a phase, and so is the mixture between two such rows."""
    ordered = sorted(request for request in requests if since <= request.due < until)
    rows = [list(row) for _, row in groupby(ordered, lambda request: bool(request.failure))]
    parts: list[list[Request]] = []
    for is_long, group in groupby(rows, lambda row: len(row) >= _STREAK):
        alike = list(group)
        parts += alike if is_long else [[request for row in alike for request in row]]
    for part, following in pairwise([*parts, ordered[-1:]]):
        share = sum(not request.failure for request in part) / len(part)
        yield Phase(part[0].due, following[0].due, round(share, 3))


def _merged(phases: Iterable[Phase]) -> list[Phase]:
    found: list[Phase] = []
    for phase in phases:
        if phase.until <= phase.since:
            continue
        if found and found[-1].share == phase.share:
            found[-1] = Phase(found[-1].since, phase.until, phase.share)
        else:
            found.append(phase)
    return found
