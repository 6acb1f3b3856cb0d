"""The states of a picture over time: its changes as JSON, with a whole state now and then to begin from."""

from collections import deque
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

import orjson

SECONDS = 1800.0
MAX_BYTES = 150_000_000
"""Beyond this the oldest part goes, even if it is younger than SECONDS."""
SEGMENT_SECONDS = 20.0
ENTRY_BYTES = 150
"""What Python needs for one entry besides its text."""
MAX_MARKS = 300
GONE = b"null"
_MARKED = ("strike", "heal", "election", "belief")

State = dict[str, bytes]


def encode(value: Any) -> bytes:
    return bytes(memoryview(orjson.dumps(value)))  # a copy: orjson's own result keeps its whole buffer


def difference(old: State, new: State) -> State:
    return {key: value for key, value in new.items() if old.get(key) != value} | dict.fromkeys(old.keys() - new, GONE)


def embedded(state: State) -> dict[str, orjson.Fragment]:
    """For `orjson.dumps`, which need not read the values again."""
    return {key: orjson.Fragment(value) for key, value in state.items()}


def _apply(state: State, changes: State) -> None:
    for key, value in changes.items():
        if value == GONE:
            state.pop(key, None)
        else:
            state[key] = value


@dataclass(slots=True)
class _Segment:
    since: float
    state: State
    size: int
    changes: list[tuple[float, State]] = field(default_factory=list)


class History:
    """`marks`: time and type of the strikes, heals and elections, for the slider."""

    def __init__(self, seconds: float = SECONDS, max_bytes: int = MAX_BYTES) -> None:
        self.current: State = {}
        self.marks: deque[tuple[float, str]] = deque(maxlen=MAX_MARKS)
        self.until = 0.0
        self._seconds = seconds
        self._max_bytes = max_bytes
        self._segments: deque[_Segment] = deque()

    @property
    def since(self) -> float:
        return max(self._segments[0].since, self.until - self._seconds) if self._segments else 0.0

    def add(self, now: float, changes: Mapping[str, Any]) -> None:
        """None removes a key."""
        self.until = now = max(now, self.until)
        segments = self._segments
        if not segments or now - segments[-1].since >= SEGMENT_SECONDS:
            segments.append(_Segment(now, dict(self.current), ENTRY_BYTES * len(self.current)))
            while len(segments) > 1 and (
                segments[1].since <= now - self._seconds or sum(s.size for s in segments) > self._max_bytes
            ):
                segments.popleft()
        encoded = {key: encode(value) for key, value in changes.items()}
        segments[-1].changes.append((now, encoded))
        segments[-1].size += sum(len(value) + ENTRY_BYTES for value in encoded.values())
        _apply(self.current, encoded)
        for key, value in changes.items():
            if key.startswith("event/") and value and value["type"] in _MARKED and "past" not in value:
                self.marks.append((now, value["type"]))

    def go_back(self, time: float) -> None:
        """Forgets what came at this time and later. `current` stays, so the next changes apply to it."""
        while self._segments and self._segments[-1].since >= time:
            self._segments.pop()
        if self._segments:
            last = self._segments[-1]
            last.changes = [change for change in last.changes if change[0] < time]
        self._segments.append(_Segment(time, dict(self.current), ENTRY_BYTES * len(self.current)))
        self.marks = deque((mark for mark in self.marks if mark[0] < time), maxlen=MAX_MARKS)
        self.until = time

    def at(self, time: float) -> State:
        """The oldest state for a time before it."""
        if not self._segments:
            return {}
        time = max(time, self.since)
        segment = next(s for s in reversed(self._segments) if s.since <= time)
        state = dict(segment.state)
        for when, changes in segment.changes:
            if when > time:
                break
            _apply(state, changes)
        return state

    def span(self) -> dict[str, Any]:
        since = self.since
        return {"since": since, "until": self.until, "marks": [mark for mark in self.marks if mark[0] >= since]}
