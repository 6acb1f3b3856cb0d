"""The search of Wing, Gong and Lowe for a legal order of the operations on one object.

At every step the candidates are the operations that no unplaced one must precede. A configuration (the placed
operations and the state) is visited once (Lowe 2017). Operations of unknown outcome are optional: they may take effect
at any time after their start, or never, and a configuration is not visited again with more of them than before.
Intervals are closed: an operation that returns at the time when another is called overlaps it.

Two more rules make the search almost linear for unique values: a state is kept while an unplaced operation requires it
and none can produce it again, and operations on which others wait are tried first.
"""

import math
from bisect import bisect_right
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Literal

from capstan.checkers.linearizability.models import (
    UNKNOWN_STATE,
    Model,
    SearchHints,
    State,
    UnknownState,
    no_hints,
)
from capstan.history.record import Operation

SearchOutcome = Literal["ok", "illegal", "unknown"]


@dataclass(frozen=True, slots=True)
class Budget:
    """Limits for each key: `steps` of the model, `configurations` in memory (about 300 bytes each), and `seconds` on
    `clock` if there is one (read every 1,000 steps)."""

    steps: int = 2_000_000
    seconds: float = math.inf
    clock: Callable[[], float] | None = None
    configurations: int = 2_000_000


@dataclass(slots=True)
class _Frame:
    """One configuration on the current path, with the candidates that are still to be tried."""

    low: int
    """All required operations below this index are placed."""
    done: int
    """Bits of the placed required operations from `low` on."""
    used: int
    """Bits of the placed optional operations."""
    state: State
    candidates: list[int]
    """Indexes of required operations, then of optional ones, counted on. Tried from the end."""


class Search:
    """`required`, `optional`, `best` (the longest legal order so far): numbers in the history. With `hinted` False the
    model's hints are not used, which may cut off the longest legal prefix."""

    def __init__(
        self, model: Model, history: Sequence[Operation], numbers: Sequence[int], budget: Budget, hinted: bool = True
    ) -> None:
        self.required = sorted(
            (n for n in numbers if history[n].outcome == "ok"), key=lambda n: (history[n].start, history[n].end)
        )
        optional = sorted((n for n in numbers if history[n].outcome != "ok"), key=lambda n: history[n].start)
        self.optional, hints = _drop_irrelevant(model, history, self.required, optional)
        self.best: list[int] = []
        self.best_count = 0
        self.best_states: list[State] = [model.initial()]
        self.steps = 0
        self.budget_exceeded = ""
        self._operations = [history[n] for n in (*self.required, *self.optional)]
        self._starts = [o.start for o in self._operations]
        self._ends = [o.end for o in self._operations]
        self._passive = [model.passive(o) for o in self._operations[: len(self.required)]]
        self._useful = _UsefulOptionals(hints, len(self.required))
        self._shared = 0
        """Operations with which both `best` and the current path begin."""
        self._remaining = _RemainingOperations(hints if hinted else no_hints(self._operations))
        self._deadlines = _deadlines(self._ends, hints) if hinted else self._ends
        self._model = model
        self._budget = budget
        self._best_done: list[tuple[int, int]] = [(0, 0)]
        self._seen: dict[tuple[int, int, State], list[int]] = {}
        self._remembered = 0
        self._end = budget.clock() + budget.seconds if budget.clock else 0.0

    def run(self) -> SearchOutcome:
        path: list[int] = []
        frames = [self._frame(0, 0, 0, self._model.initial())]
        total = len(self.required)
        count = 0
        grew = False
        while count < total:
            if self._is_budget_exceeded():
                self._record_longest_prefix(count, path, frames[-1])
                return "unknown"
            frame = frames[-1]
            if not frame.candidates:
                if grew:
                    self._record_longest_prefix(count, path, frame)
                    grew = False
                frames.pop()
                if not frames:
                    return "illegal"
                index = path.pop()
                self._shared = min(self._shared, len(path))
                self._remaining.restore(index)
                count -= index < total
                continue
            index = frame.candidates.pop()
            following = self._try(frame, index)
            if following is None:
                continue
            path.append(index)
            frames.append(following)
            self._remaining.remove(index)
            count += index < total
            grew = True
        self.best, self.best_count = self._numbers(path), count
        return "ok"

    def first_unplaced(self) -> int:
        """Of the operations that are left after the longest prefix, the one that returned first."""
        low, done = self._best_done[0]
        left = [i for i in range(low, len(self.required)) if not done >> (i - low) & 1]
        return self.required[min(left, key=lambda i: self._ends[i])]

    def last_unsatisfied(self) -> int | None:
        """An operation that still requires the state after the longest prefix of a hinted search; of several the last
        to begin."""
        low, done = self._best_done[0]
        state = self.best_states[0]
        left = [i for i in range(low, len(self.required)) if not done >> (i - low) & 1]
        unsatisfied = [i for i in left if self._remaining.requires_state(i, state)]
        return self.required[max(unsatisfied, key=lambda i: self._starts[i])] if unsatisfied else None

    def _numbers(self, path: Iterable[int]) -> list[int]:
        total = len(self.required)
        return [self.required[i] if i < total else self.optional[i - total] for i in path]

    def _try(self, frame: _Frame, index: int) -> _Frame | None:
        self.steps += 1
        before = frame.state
        legal, state = self._model.step(before, self._operations[index])
        if not legal:
            return None
        total = len(self.required)
        low, done, used = frame.low, frame.done, frame.used
        same = state == before
        if not same and self._remaining.is_state_needed(before, index):
            return None
        if index < total:
            done |= 1 << (index - low)
            while done & 1:
                done >>= 1
                low += 1
        elif same:
            return None  # an optional operation without an effect is never needed
        else:
            used |= 1 << (index - total)
        if self._already_visited(low, done, used, state):
            return None
        if index < total and self._passive[index] and same:
            # It fits and changes nothing, so any order that places it later allows it here too.
            frame.candidates.clear()
        return self._frame(low, done, used, state)

    def _already_visited(self, low: int, done: int, used: int, state: State) -> bool:
        """Whether this configuration was visited with the same optional operations or fewer; if not, mark it
        visited."""
        before = self._seen.setdefault((low, done, state), [])
        if before:
            if any(mask & used == mask for mask in before):
                return True
            self._remembered -= len(before)
            before[:] = [mask for mask in before if mask & used != used]
            self._remembered += len(before)
        before.append(used)
        self._remembered += 1
        return False

    def _frame(self, low: int, done: int, used: int, state: State) -> _Frame:
        starts, ends = self._starts, self._ends
        total = len(self.required)
        bound = math.inf
        found: list[int] = []
        for index in range(low, total):
            if starts[index] > bound:
                break
            if not done >> (index - low) & 1:
                found.append(index)
                if ends[index] < bound:
                    bound = ends[index]
        if optional := self._useful.bits(state) & ~used:
            optional &= (1 << (bisect_right(starts, bound, total) - total)) - 1
            while optional:
                bit = optional.bit_length() - 1
                found.append(total + bit)
                optional ^= 1 << bit
        if len(found) > 1:
            found.sort(reverse=True)
            found.sort(key=self._deadlines.__getitem__, reverse=True)
        return _Frame(low, done, used, state, found)

    def _record_longest_prefix(self, count: int, path: list[int], frame: _Frame) -> None:
        """Call it where a path ends: only there can it be the longest."""
        if count > self.best_count:
            self.best[self._shared :] = self._numbers(path[self._shared :])
            self.best_count, self._shared = count, len(path)
            self.best_states, self._best_done = [], []
        if count == self.best_count and len(self.best_states) < 16:
            self.best_states.append(frame.state)
            self._best_done.append((frame.low, frame.done))

    def _is_budget_exceeded(self) -> bool:
        budget = self._budget
        if self.steps >= budget.steps:
            self.budget_exceeded = f"{self.steps} steps"
        elif self._remembered >= budget.configurations:
            self.budget_exceeded = f"{self._remembered} configurations"
        elif budget.clock is not None and self.steps % 1000 == 0 and budget.clock() >= self._end:
            self.budget_exceeded = f"{budget.seconds:g} seconds and {self.steps} steps"
        return bool(self.budget_exceeded)


def _drop_irrelevant(
    model: Model, history: Sequence[Operation], required: Sequence[int], optional: Sequence[int]
) -> tuple[list[int], SearchHints]:
    """The optional operations that may be needed, and the hints for them and the required ones."""
    hints = model.hints([history[n] for n in (*required, *optional)])
    if hints.refuted_states or not any(hints.unobserved):
        return list(optional), hints
    kept = [n for n, idle in zip(optional, hints.unobserved[len(required) :], strict=True) if not idle]
    return kept, model.hints([history[n] for n in (*required, *kept)])


class _UsefulOptionals:
    """Which optional operations are worth trying in a state. They stay candidates for ever, so a look at each in
    every step would take quadratic time."""

    def __init__(self, hints: SearchHints, first: int) -> None:
        self._refuted = hints.refuted_states
        self._always = self._hiding = 0
        self._by_state: dict[State, int] = {}
        for index in range(first, len(hints.unobserved)):
            bit = 1 << (index - first)
            if hints.unobserved[index]:
                self._hiding |= bit
            elif index in hints.preconditions:
                state = hints.preconditions[index]
                self._by_state[state] = self._by_state.get(state, 0) | bit
            else:
                self._always |= bit

    def bits(self, state: State) -> int:
        return self._always | self._by_state.get(state, 0) | (self._hiding if state in self._refuted else 0)


class _RemainingOperations:
    """How many unplaced operations require each state, and how many produce it."""

    def __init__(self, hints: SearchHints) -> None:
        self._required_states, self._resulting_states = hints.required_states, hints.resulting_states
        self._readers: dict[State | UnknownState, int] = {}
        self._writers: dict[State | UnknownState, int] = {}
        for index in range(len(hints.required_states)):
            self.restore(index)

    def remove(self, index: int) -> None:
        required, resulting = self._required_states[index], self._resulting_states[index]
        if required is not UNKNOWN_STATE:
            self._readers[required] -= 1
        if resulting is not UNKNOWN_STATE:
            self._writers[resulting] -= 1

    def restore(self, index: int) -> None:
        required, resulting = self._required_states[index], self._resulting_states[index]
        if required is not UNKNOWN_STATE:
            self._readers[required] = self._readers.get(required, 0) + 1
        if resulting is not UNKNOWN_STATE:
            self._writers[resulting] = self._writers.get(resulting, 0) + 1

    def is_state_needed(self, state: State, index: int) -> bool:
        """Whether another operation than `index` still requires this state, and none can produce it again."""
        readers = self._readers.get(state, 0)
        if not readers or self._writers.get(state, 0):
            return False
        return readers > self.requires_state(index, state)

    def requires_state(self, index: int, state: State) -> bool:
        """Whether the operation can happen only in this state."""
        required = self._required_states[index]
        return required is not UNKNOWN_STATE and required == state


def _deadlines(ends: Sequence[float], hints: SearchHints) -> list[float]:
    """When each operation should be placed: at its end, or earlier if others need the state that only it produces."""
    producers: dict[State | UnknownState, int] = {}
    for index, state in enumerate(hints.resulting_states):
        if state is not UNKNOWN_STATE:
            producers[state] = -1 if state in producers else index
    deadlines = list(ends)
    for index in sorted(range(len(ends)), key=lambda i: ends[i]):
        end, at = ends[index], index
        while hints.required_states[at] is not UNKNOWN_STATE:
            at = producers.get(hints.required_states[at], -1)
            if at < 0 or deadlines[at] <= end:
                break
            deadlines[at] = end
    return deadlines
