"""The sequential specification of a key with get, put and append, as in Porcupine's key-value example."""

from bisect import bisect_left
from collections.abc import Sequence
from typing import Any

from capstan.checkers.linearizability.models import SearchHints, State, no_hints
from capstan.history.record import Operation


class TextRegister:
    """A key that does not exist is the empty text. All texts with which no answer begins are one state, None: else
    every order of concurrent appends would be searched."""

    def __init__(self, operations: Sequence[Operation]) -> None:
        read = {_text(o.result) for o in operations if o.kind == "read"}
        self._observed = sorted({"", *read, *(_text(o.value[0]) for o in operations if o.kind == "cas")})

    def initial(self) -> State:
        return ""

    def step(self, state: State, operation: Operation) -> tuple[bool, State]:
        answered = operation.outcome == "ok"
        if operation.kind == "read":
            return not answered or _text(operation.result) == state, state
        if operation.kind == "append":
            return True, None if state is None else self._state(f"{state}{operation.value}")
        if operation.kind == "cas":
            expected, new = map(_text, operation.value)
            equal = state == expected
            return not answered or operation.result is equal, self._state(new) if equal else state
        return True, self._state(_text(operation.value)) if operation.kind == "write" else ""

    def _state(self, text: str) -> State:
        at = bisect_left(self._observed, text)
        return text if at < len(self._observed) and self._observed[at].startswith(text) else None

    def describe(self, state: State) -> str:
        return "a text that no client has read" if state is None else repr(state)

    def passive(self, operation: Operation) -> bool:
        return operation.kind == "read"

    def hints(self, operations: Sequence[Operation]) -> SearchHints:
        return no_hints(operations)


def _text(value: Any) -> str:
    return "" if value is None else str(value)
