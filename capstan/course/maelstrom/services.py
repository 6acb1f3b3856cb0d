"""The services that nodes may ask: three key-value stores, each as weak as its name allows, and timestamps."""

from collections import deque
from collections.abc import Callable, Mapping
from itertools import count
from random import Random
from typing import Any

from capstan.course.maelstrom.protocol import (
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
        return error_body(
            PRECONDITION, f"current value {canonical(value)} is not {canonical(request.get('from'))}"
        ), ABSENT
    return {"type": "cas_ok"}, request.get("to")


def _is_change(value: Any, written: Any) -> bool:
    if written is ABSENT:
        return False
    return value is ABSENT or canonical(value) != canonical(written)


class SequentialStore:
    """A sequentially consistent store, by the rules of Maelstrom's service.clj. Without a lag it is linearizable.

    Each request is tried on a state up to `lag` revisions old, but on none older than its sender has seen. It is
    answered from that state unless it would change it. So a write of the same value, or a swap from v to v, may succeed
    in the past, and proves nothing about the newest state."""

    def __init__(self, rng: Random, lag: int) -> None:
        self._rng, self._lag = rng, lag
        self._revision = 0
        self._seen: dict[str, int] = {}
        self._last_type: dict[str, str] = {}
        self._versions: dict[str, deque[tuple[int, Any]]] = {}

    def __call__(self, sender: str, request: Body) -> Body:
        if refusal := _refusal(request):
            return refusal
        versions = self._versions.setdefault(canonical(request["key"]), deque([(0, ABSENT)], self._lag + 1))
        at = self._choose_revision(sender, request["type"])
        old = next(value for since, value in reversed(versions) if since <= at)
        answer, written = _apply(old, request)
        if _is_change(old, written):
            answer, written = _apply(versions[-1][1], request)
            self._revision += 1  # also for a swap that fails here, so that the other senders fall further behind
            if written is not ABSENT:
                versions.append((self._revision, written))
            at = self._revision
        self._seen[sender] = at
        self._last_type[sender] = request["type"]
        return answer

    def _choose_revision(self, sender: str, request_type: str) -> int:
        oldest = max(self._seen.get(sender, 0), self._revision - self._lag)
        if request_type != "read" and self._last_type.get(sender) == "read":
            # Maelstrom draws here too, and so lets a swap that confirms a stale read go unnoticed in most runs.
            # All other requests still draw, so a sender that keeps asking reaches the newest state.
            return oldest
        return self._rng.randint(oldest, self._revision)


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
    "seq-kv": lambda rng: SequentialStore(rng, lag=31),
    "lww-kv": LastWriteWinsStore,
    "lin-tso": lambda rng: TimestampOracle(),
}
