"""Reduces the requests and pods of one Service in one trial to the few numbers that a picture of it needs."""

import math
from dataclasses import dataclass

from capstan.survival.application.model import Service
from capstan.survival.trials.observation import Observation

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
    requests = list(filter(None, (each.from_time(seen.since - _LEAD_IN) for each in seen.requests.get(clients, ()))))
    end = max((request.due + request.seconds for request in requests), default=0.0)
    if end <= seen.since:
        return None
    begin = min(seen.since, *(request.due for request in requests))
    seconds = end - begin
    steps = max(1, min(_STEPS, int(sum(request.number for request in requests)) // _LEAST_REQUESTS))
    answered, failed = [0] * steps, [0] * steps
    for request in requests:
        counts, number = failed if request.failure else answered, math.ceil(request.number)
        for due in (request.due + request.seconds * each / number for each in range(number)):
            counts[min(steps - 1, int(steps * (due - begin) / seconds))] += 1
    pods = [pod for pod in seen.pods if pod.owner in service.workloads]
    times = (begin + seconds * (step + 0.5) / steps for step in range(steps))
    ready = tuple(sum(pod.is_serving(time) for pod in pods) for time in times)
    fault = seen.since - begin, min(seconds, seen.until - begin)
    return Strip(seconds, *fault, tuple(answered), tuple(failed), ready, seen.fast)
