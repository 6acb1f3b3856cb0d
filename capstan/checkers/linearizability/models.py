"""Sequential specifications of registers: whether an operation may happen in a state, and the state after it.

`lock_models` has those of locks and leases.
"""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol

from capstan.history.record import Operation

State = Hashable


class UnknownState:
    """In place of a state that depends on others."""


UNKNOWN_STATE = UnknownState()


@dataclass(frozen=True, slots=True)
class SearchHints:
    """Facts that prune the search, one entry for each operation in their order; `UNKNOWN_STATE` where it depends.

    `required_states`: the only state in which the operation can have its result. `resulting_states`: the state that it
    leaves, if it changes anything. `unobserved`: its outcome is unknown, and no operation can have seen its effect; it
    is needed only to hide one of `refuted_states`, which other operations found not to be there. `preconditions`:
    by the place of an operation of unknown outcome, the only state in which it has an effect."""

    required_states: Sequence[State | UnknownState]
    resulting_states: Sequence[State | UnknownState]
    unobserved: Sequence[bool]
    refuted_states: frozenset[State] = frozenset()
    preconditions: Mapping[int, State] = field(default_factory=dict)


def no_hints(operations: Sequence[Operation]) -> SearchHints:
    nothing = [UNKNOWN_STATE] * len(operations)
    return SearchHints(nothing, nothing, [False] * len(operations))


class Model(Protocol):
    """A sequential specification of one key. States are hashable values; `step` never changes its arguments."""

    def initial(self) -> State: ...

    def step(self, state: State, operation: Operation) -> tuple[bool, State]:
        """(whether the operation may happen here with its result, the state after it). One of unknown outcome fits any
        result."""

    def describe(self, state: State) -> str:
        """The state as text for messages: "3"."""

    def passive(self, operation: Operation) -> bool:
        """Whether this answered operation can be placed at once wherever it is legal and leaves the state unchanged.
        True for reads; not for a write, which may write the value that is already there."""

    def hints(self, operations: Sequence[Operation]) -> SearchHints:
        """Facts about these operations that prune the search; `no_hints` is always correct."""


@dataclass(frozen=True, slots=True)
class CasRegister:
    """One value with read, write, compare-and-set and delete. `start`: the value before the first write; None: the key
    does not exist."""

    start: Any = None

    def initial(self) -> State:
        start: State = self.start
        return start

    def step(self, state: State, operation: Operation) -> tuple[bool, State]:
        kind = operation.kind
        if kind == "read":
            return operation.outcome != "ok" or operation.result == state, state
        if kind == "write":
            return True, operation.value
        if kind == "delete":
            existed = operation.result if operation.outcome == "ok" else None
            return existed is None or existed is (state is not None), None
        if kind != "cas":
            return False, state
        expected, new = operation.value
        equal = state == expected
        if operation.outcome == "ok" and operation.result is not equal:
            return False, state
        return True, new if equal else state

    def describe(self, state: State) -> str:
        return repr(state)

    def passive(self, operation: Operation) -> bool:
        return operation.kind in ("read", "cas") or operation.result is False

    def hints(self, operations: Sequence[Operation]) -> SearchHints:
        """A write of unknown outcome is unobserved if no read returned its value and no compare-and-set expected it. An
        order with such a write stays legal without it, except where it hides a value: from a compare-and-set that
        failed, or from a delete that reported whether the key existed."""
        answered = [o for o in operations if o.outcome == "ok"]
        observed = {o.result for o in answered if o.kind == "read"} | {
            o.value[0] for o in operations if o.kind == "cas"
        }
        if any(o.kind == "delete" and o.result is False for o in answered):
            observed.add(None)
        refuted = {o.value[0] for o in answered if o.kind == "cas" and o.result is False}
        if any(o.kind == "delete" and o.result is True for o in answered):
            refuted.add(None)
        states = [_required_and_resulting_state(o) for o in operations]
        unobserved = [_is_unobserved(o, observed) for o in operations]
        expected = {n: o.value[0] for n, o in enumerate(operations) if o.outcome != "ok" and o.kind == "cas"}
        return SearchHints([s for s, _ in states], [s for _, s in states], unobserved, frozenset(refuted), expected)


def _required_and_resulting_state(o: Operation) -> tuple[State | UnknownState, State | UnknownState]:
    answered = o.outcome == "ok"
    if o.kind == "read":
        return (o.result if answered else UNKNOWN_STATE), UNKNOWN_STATE
    if o.kind == "write":
        return UNKNOWN_STATE, o.value
    if o.kind == "delete":
        return (None if answered and o.result is False else UNKNOWN_STATE), None
    if answered and o.result is False:
        return UNKNOWN_STATE, UNKNOWN_STATE
    return (o.value[0] if answered else UNKNOWN_STATE), o.value[1]


def _is_unobserved(operation: Operation, observed: set[Any]) -> bool:
    uncertain = operation.outcome == "unknown" and operation.kind in ("write", "delete")
    return uncertain and operation.value not in observed
