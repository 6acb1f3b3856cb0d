"""Sequential specifications of a lock and a lease that expire, but not before their time.

The time counts from the start of the operation that granted it, divided by the rate of the fastest clock. After that
the object may have expired whenever an answer needs it. An order with an expiry has reached that time: an operation
that returned before it cannot be placed after it.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from capstan.checkers.linearizability.models import SearchHints, State, no_hints
from capstan.history.record import Operation


def parse_acquire(value: Any) -> tuple[Any, float]:
    """(owner, seconds until it expires) of an acquire's value; math.inf: it does not expire."""
    if isinstance(value, tuple) and len(value) == 2:
        return value[0], float(value[1])
    return value, math.inf


def reports_expired(o: Operation) -> bool:
    """Returns whether the answer to an operation on a lease says that the lease is gone."""
    return o.result is False or (o.kind == "read" and o.result is None)


@dataclass(frozen=True, slots=True)
class _Expiring:
    """What the models of locks and leases share. `max_clock_rate` is the rate of the fastest clock."""

    max_clock_rate: float = 1.0

    def initial(self) -> State:
        return None, -math.inf

    def hints(self, operations: Sequence[Operation]) -> SearchHints:
        return no_hints(operations)


class LockModel(_Expiring):
    """One lock with acquire, release and keepalive, held by one owner at a time.

    The state is (hold, time): hold is None or (owner, seconds granted, earliest expiry), time the latest expiry in the
    order so far."""

    def step(self, state: State, operation: Operation) -> tuple[bool, State]:
        held, since = _unpack_state(state)
        if operation.end < since or operation.kind not in ("acquire", "release", "keepalive"):
            return False, state
        if operation.kind == "acquire":
            legal, after = self._acquire(held, operation)
            expired = after is not held
        else:
            legal, after = self._step_as_owner(held, operation)
            expired = operation.result is False and after is not held
        return legal, (after, _advance_time(held, since, expired=legal and expired))

    def _acquire(self, state: State, operation: Operation) -> tuple[bool, State]:
        if operation.outcome == "ok" and operation.result is False:
            return state is not None, state
        if state is not None and not _may_have_expired(state, operation):
            return operation.outcome != "ok", state
        owner, duration = parse_acquire(operation.value)
        return True, (owner, duration, operation.start + duration / self.max_clock_rate)

    def _step_as_owner(self, state: State, operation: Operation) -> tuple[bool, State]:
        """Release and keepalive, which only the owner can do."""
        assert state is None or isinstance(state, tuple)
        owned = state is not None and state[0] == operation.value
        if operation.outcome == "ok" and operation.result is False:
            if not owned:
                return True, state
            return (True, None) if _may_have_expired(state, operation) else (False, state)
        if not owned or state is None:
            return operation.outcome != "ok", state
        if operation.kind == "release":
            return True, None
        owner, duration, due = state
        return True, (owner, duration, max(due, operation.start + duration / self.max_clock_rate))

    def describe(self, state: State) -> str:
        held, _ = _unpack_state(state)
        if held is None:
            return "free"
        return f"held by {held[0]}" + ("" if held[2] == math.inf else f" until {held[2]:.3f} at least")

    def passive(self, operation: Operation) -> bool:
        return operation.result is False


class LeaseModel(_Expiring):
    """One lease with grant, keepalive, revoke, and reads of the key that is attached to it (None: the key is gone).

    The state is (lease, time): lease is None or (seconds granted, earliest expiry), time the latest expiry in the order
    so far."""

    def step(self, state: State, operation: Operation) -> tuple[bool, State]:
        held, since = _unpack_state(state)
        if operation.end < since:
            return False, state
        legal, after = self._step(held, operation)
        expires = operation.kind == "grant" or (operation.outcome == "ok" and reports_expired(operation))
        return legal, (after, _advance_time(held, since, expired=legal and expires and after is not held))

    def _step(self, state: State, operation: Operation) -> tuple[bool, State]:
        kind = operation.kind
        if kind == "grant":
            free = state is None or _may_have_expired(state, operation)
            duration = float(operation.value)
            alive = (duration, operation.start + duration / self.max_clock_rate)
            return (True, alive) if free else (operation.outcome != "ok", state)
        if kind not in ("keepalive", "revoke", "read"):
            return False, state
        if operation.outcome != "ok":
            return True, self._step_unknown_outcome(state, operation)
        if reports_expired(operation):
            return (True, None) if state is None or _may_have_expired(state, operation) else (False, state)
        if kind == "revoke":
            return state is not None or operation.result is None, None
        if state is None:
            return False, state
        return True, state if kind == "read" else self._renew(state, operation)

    def _step_unknown_outcome(self, state: State, operation: Operation) -> State:
        if operation.kind == "revoke":
            return None
        return self._renew(state, operation) if operation.kind == "keepalive" and state is not None else state

    def _renew(self, state: State, operation: Operation) -> State:
        assert isinstance(state, tuple)
        duration, due = state
        return (duration, max(due, operation.start + duration / self.max_clock_rate))

    def describe(self, state: State) -> str:
        held, _ = _unpack_state(state)
        return "gone" if held is None else f"alive until {held[1]:.3f} at least"

    def passive(self, operation: Operation) -> bool:
        return operation.kind == "read" or operation.result is False


def _unpack_state(state: State) -> tuple[Any, float]:
    assert isinstance(state, tuple)
    held, since = state
    return held, since


def _advance_time(held: Any, since: float, *, expired: bool) -> float:
    """The time that an order has reached: an expiry happens at its earliest time or later."""
    return max(since, held[-1]) if expired and held is not None else since


def _may_have_expired(state: State, operation: Operation) -> bool:
    assert isinstance(state, tuple)
    due: float = state[-1]
    return due <= operation.end
