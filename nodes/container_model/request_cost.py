"""Reads the variables with which a container states what a request costs it in the simulator."""

import re
from collections.abc import Mapping
from typing import NamedTuple

from cluster.base.errors import UsageError
from cluster.base.units import parse_duration

REQUEST_CPU, THREADS = "CAPSTAN_REQUEST_CPU", "CAPSTAN_THREADS"
_LEAST_SECONDS, _MOST_SECONDS, _MOST_THREADS = 1e-6, 10.0, 256


class RequestCost(NamedTuple):
    """A request takes `seconds` of CPU on one of the `threads`."""

    seconds: float
    threads: int


def request_cost(env: Mapping[str, str]) -> RequestCost:
    """Raises UsageError, with the variable as its place."""
    cost, threads = env.get(REQUEST_CPU, "0"), env.get(THREADS, "1")
    seconds = parse_duration(cost, place=REQUEST_CPU)
    if seconds and not _LEAST_SECONDS <= seconds <= _MOST_SECONDS:
        remedy = "the CPU time of one request, such as 20ms"
        raise UsageError(f"{cost!r} is not from 1us to {_MOST_SECONDS:g}s", place=REQUEST_CPU, remedy=remedy)
    if not re.fullmatch(r"[1-9][0-9]{0,2}", threads) or int(threads) > _MOST_THREADS:
        raise UsageError(f"{threads!r} is not a number from 1 to {_MOST_THREADS}", place=THREADS, remedy="such as 4")
    return RequestCost(seconds, int(threads))
