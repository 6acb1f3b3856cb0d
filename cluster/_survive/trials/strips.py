"""Reduces the requests and pods of one Service in one trial to the few numbers that a picture of it needs."""

from __future__ import annotations

from dataclasses import dataclass

from cluster._survive.application.model import Service
from cluster._survive.trials.observation import Observation

_STEPS, _LEAST_REQUESTS = 60, 2
_LEAD_IN = 2.0


@dataclass(frozen=True, slots=True)
class Strip:
    """`seconds` of a run in equal steps, each with its `answered` and `failed` requests and its `ready` pods.

    The fault was in force from `since` to `until`. With `is_shortened`, Kubernetes' long waits took seconds."""

    seconds: float
    since: float
    until: float
    answered: tuple[int, ...]
    failed: tuple[int, ...]
    ready: tuple[int, ...]
    is_shortened: bool = False


def strip_of(seen: Observation, service: Service, clients: str) -> Strip | None:
    """Returns None if these clients have sent no request since the fault."""
    requests = [request for request in seen.requests.get(clients, ()) if request.due >= seen.since - _LEAD_IN]
    if not requests or requests[-1].due <= seen.since:
        return None
    begin = min(requests[0].due, seen.since)
    seconds = requests[-1].due - begin
    steps = max(1, min(_STEPS, len(requests) // _LEAST_REQUESTS))
    answered, failed = [0] * steps, [0] * steps
    for request in requests:
        counts = failed if request.failure else answered
        counts[min(steps - 1, int(steps * (request.due - begin) / seconds))] += 1
    pods = [pod for pod in seen.pods if pod.owner in service.workloads]
    times = (begin + seconds * (step + 0.5) / steps for step in range(steps))
    ready = tuple(sum(pod.is_serving(time) for pod in pods) for time in times)
    fault = seen.since - begin, min(seconds, seen.until - begin)
    return Strip(seconds, *fault, tuple(answered), tuple(failed), ready, seen.fast)
