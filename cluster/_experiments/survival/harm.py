"""Measures what the clients of one Service suffered in one trial, in the time that it would take in production."""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

from cluster._base.config import PROFILES
from cluster._experiments.survival.observation import Observation, Request

Outcome = Literal["unharmed", "degraded", "down"]
_WHOLLY, _MOSTLY = 0.9, 0.6
"""The shares of a shortened wait that a silence, or a time with failures, has to cover to count as lasting through
it. A short run of failures by chance must not be stretched into an outage."""


@dataclass(frozen=True, slots=True)
class Harm:
    """`failed` requests were `share` of those in the `seconds` from the first failure to the last. `silence` is the
    longest time without an answer. It has `recovered` if it answered steadily again in the time that Kubernetes was
    given for that. `blocks` is "drain" or "rollout" if its pods kept that from ending."""

    outcome: Outcome = "unharmed"
    failed: int = 0
    share: float = 0.0
    seconds: float = 0.0
    silence: float = 0.0
    recovered: bool = True
    blocks: str = ""

    def __bool__(self) -> bool:
        return self.outcome != "unharmed" or bool(self.blocks)

    @property
    def grade(self) -> int:
        return 2 if self.outcome == "down" else int(bool(self))

    @property
    def weight(self) -> tuple[int, bool, float]:
        """Orders harms from the least to the worst."""
        return self.grade, not self.recovered, self.share * self.seconds


class Stretch(NamedTuple):
    """A wait of Kubernetes that the profile `fast` has shortened to this time, and that takes `seconds` in truth."""

    since: float
    until: float
    seconds: float


def stretches(seen: Observation, *, default_toleration: bool) -> list[Stretch]:
    """Returns the waits for a lost node: until it is noticed, and until its pods are evicted. The second is not
    shortened for pods that state their own toleration."""
    if not seen.fast or seen.noticed > seen.until:
        return []
    true, fast = PROFILES["kubernetes"], PROFILES["fast"]
    evicted = Stretch(seen.noticed, seen.noticed + fast.default_toleration, true.default_toleration)
    return [Stretch(seen.since, seen.noticed, true.node_monitor_grace), *[evicted] * default_toleration]


def measure(
    name: str, seen: Observation, waits: Sequence[Stretch], within: float, *, withheld: bool, has_pods: bool = False
) -> Harm:
    """Returns the harm to the clients `name`. With `withheld`, a prompt error during the fault ends a silence.

    With `has_pods`, each workload that they need has kept a pod. The few requests until a lost node is noticed may
    then all fail by chance, which those of the true wait would not."""
    requests = since_the_fault(seen, name)
    failed = [each for each in requests if each.failure]
    recovered = name not in seen.given_up
    if not failed and recovered:
        return Harm()
    silence = _longest_silence(requests, waits[has_pods:], seen.until if withheld else -math.inf)
    since, until = (failed[0].due, failed[-1].due) if failed else (seen.until, seen.until)
    during = sum(since <= each.due <= until for each in requests)
    until = next((each.due for each in requests if each.due > until), until)
    seconds = _true_length(since, until, waits, _MOSTLY)
    outcome: Outcome = "down" if silence > within or not recovered else "degraded"
    return Harm(outcome, len(failed), len(failed) / max(during, 1), seconds, silence, recovered)


def _longest_silence(requests: Sequence[Request], waits: Sequence[Stretch], errors_count_until: float) -> float:
    answers = sorted(
        each.end
        for each in requests
        if not each.failure or (each.failure != "timeout" and each.due < errors_count_until)
    )
    last = max((each.end for each in requests), default=0.0)
    silences = ((each.due, _next(answers, each.due, last)) for each in requests)
    return max((_true_length(*each, waits, _WHOLLY) for each in silences), default=0.0)


def since_the_fault(seen: Observation, name: str) -> list[Request]:
    return [each for each in seen.requests.get(name, ()) if each.end >= seen.since]


def _next(times: Sequence[float], after: float, otherwise: float) -> float:
    at = bisect_left(times, after)
    return times[at] if at < len(times) else otherwise


def _true_length(since: float, until: float, waits: Sequence[Stretch], least: float) -> float:
    length = until - since
    for wait in waits:
        overlap = min(until, wait.until) - max(since, wait.since)
        if overlap >= least * (wait.until - wait.since):
            length += wait.seconds - overlap
    return length
