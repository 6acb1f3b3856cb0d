"""The services that nodes may ask: three key-value stores, each as weak as its name allows, and timestamps."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping
from itertools import count
from random import Random
from typing import Any

from cluster._course.maelstrom.protocol import (
    MALFORMED,
    NO_KEY,
    NOT_SUPPORTED,
    PRECONDITION,
    Body,
    canonical,
    error_body,
)

Service = Callable[[str, Body], Body]
"""From the sender and its request to the answer."""
ABSENT: Any = object()
FIELDS = {"read": ("key",), "write": ("key", "value"), "cas": ("key", "from", "to")}


def _refusal(request: Body) -> Body | None:
    needed = FIELDS.get(str(request.get("type")))
    if needed is None:
        return error_body(NOT_SUPPORTED, "this service takes read, write and cas")
    if "key" not in request:  # libraries leave out other fields that are null
        return error_body(MALFORMED, f"{request['type']} needs {', '.join(needed)}")
    return None


def _apply(value: Any, request: Body) -> tuple[Body, Any]:
    """The answer, and what is written (ABSENT: nothing)."""
    if request["type"] == "write":
        return {"type": "write_ok"}, request.get("value")
    if value is ABSENT and not (request["type"] == "cas" and request.get("create_if_not_exists")):
        return error_body(NO_KEY, "key does not exist"), ABSENT
    if request["type"] == "read":
        return {"type": "read_ok", "value": value}, ABSENT
    if value is not ABSENT and canonical(value) != canonical(request.get("from")):
        return error_body(PRECONDITION, f"the value is {canonical(value)}"), ABSENT
    return {"type": "cas_ok"}, request.get("to")


class SequentialStore:
    """A request that writes nothing sees a state up to `lag` writes old, but none older than its sender has seen.
    Without a lag it is linearizable."""

    def __init__(self, rng: Random, lag: int) -> None:
        self._rng, self._lag = rng, lag
        self._revision = 0
        self._seen: dict[str, int] = {}
        self._versions: dict[str, deque[tuple[int, Any]]] = {}

    def __call__(self, sender: str, request: Body) -> Body:
        if refusal := _refusal(request):
            return refusal
        versions = self._versions.setdefault(canonical(request["key"]), deque([(0, ABSENT)], self._lag + 1))
        at = self._rng.randint(max(self._seen.get(sender, 0), self._revision - self._lag), self._revision)
        answer, written = _apply(next(value for since, value in reversed(versions) if since <= at), request)
        if written is not ABSENT:
            answer, written = _apply(versions[-1][1], request)
            if written is not ABSENT:
                self._revision += 1
                versions.append((self._revision, written))
            at = self._revision
        self._seen[sender] = at
        return answer


class LastWriteWinsStore:
    """Each request goes to one of two replicas, which now and then agree on the value with the higher stamp."""

    def __init__(self, rng: Random) -> None:
        self._rng = rng
        self._replicas: dict[str, list[tuple[float, Any]]] = {}

    def __call__(self, sender: str, request: Body) -> Body:
        if refusal := _refusal(request):
            return refusal
        replicas = self._replicas.setdefault(canonical(request["key"]), [(0.0, ABSENT)] * 2)
        if self._rng.random() < 0.3:
            replicas[:] = [max(replicas, key=lambda replica: replica[0])] * 2
        chosen = self._rng.randrange(2)
        stamp, value = replicas[chosen]
        answer, written = _apply(value, request)
        if written is not ABSENT:
            replicas[chosen] = (stamp + 1 + self._rng.random(), written)
        return answer


class TimestampOracle:
    def __init__(self) -> None:
        self._stamps = count()

    def __call__(self, sender: str, request: Body) -> Body:
        if request.get("type") != "ts":
            return error_body(NOT_SUPPORTED, "this service takes ts")
        return {"type": "ts_ok", "ts": next(self._stamps)}


SERVICES: Mapping[str, Callable[[Random], Service]] = {
    "lin-kv": lambda rng: SequentialStore(rng, lag=0),
    "seq-kv": lambda rng: SequentialStore(rng, lag=32),
    "lww-kv": LastWriteWinsStore,
    "lin-tso": lambda rng: TimestampOracle(),
}
