"""All that happened in a trial: as lines to read, and as the journal from which its page is drawn."""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import fields, is_dataclass
from functools import cache
from typing import Any
from zlib import crc32

from capstan.course.labs.process.client import one_line
from capstan.course.labs.process.values import decode
from capstan.history.run import TimelineEvent
from cluster.journal.records import DELIVER, DROP, SEND, Record


class Trace:
    def __init__(self) -> None:
        self.lines: list[str] = []
        self.calls: list[str] = []
        """Without what was printed: equal in two runs of a seed."""
        self.records: list[Record] = []
        self.moments: list[TimelineEvent] = []
        self.scenes: list[tuple[float, str, str, float | None]] = []
        """The time and the arguments of each `Simulation.scene`."""
        self.failed_at: dict[str, int] = {}
        """By rule, the number of lines up to its failure."""
        self.boots: Counter[str] = Counter()
        self.unpacks = False
        """Whether the log holds a student's plain values, which are then shown in place of their bytes."""

    def call(self, now: float, host: str, method: str, args: Sequence[Any], result: Any, printed: str) -> None:
        answer = "" if result is None else f" -> {_brief(result, self.unpacks)}"
        self._line(now, host, f"{method}({', '.join(_brief(arg, self.unpacks) for arg in args)}){answer}")
        self.calls.append(self.lines[-1])
        for line in printed.splitlines():
            self._line(now, host, f"prints: {line}")

    def note(self, now: float, host: str, event: str, data: Mapping[str, Any]) -> None:
        self.boots[host] += event == "boot"
        self._record(now, host, event, data)

    def moment(self, now: float, text: str, rule: str = "") -> None:
        self.moments.append(TimelineEvent(now, text, rule, "violated" if rule else ""))
        self._line(now, "BROKEN" if rule else "--", f"{rule}: {text}" if rule else text)
        if rule:
            self.failed_at[rule] = len(self.lines)

    def send(self, now: float, src: str, dst: str, kind: str, lost: str) -> Callable[[float], None]:
        """The result records an arrival."""
        number, boot = len(self.records) + 1, self.boots[src]
        self._record(now, src, SEND, kind, dst, number, 0, 0)
        if lost:
            self._record(now, src, DROP, kind, dst, number, lost)
            self._line(now, src, f"its {kind} to {dst} is lost ({lost})")
        return lambda time: self._record(time, dst, DELIVER, kind, src, boot, number)

    def _record(self, now: float, host: str, *rest: Any) -> None:
        self.records.append((now, len(self.records) + 1, host, self.boots[host], *rest))

    def _line(self, now: float, host: str, text: str) -> None:
        self.lines.append(f"{now:8.3f} {host:<10} {text if text.isprintable() else one_line(text, 4000)}")


@cache
def _blanks(kind: type) -> list[tuple[str, tuple[Any, ...]]] | None:
    """Returns the fields of a dataclass with the values that are not shown, or None for another type."""
    return [(f.name, (f.default, [], (), None)) for f in fields(kind)] if is_dataclass(kind) else None


def _brief(value: Any, unpacks: bool) -> str:
    """As repr, without fields that are empty or have their default."""
    kind: type = type(value)
    if kind is int or kind is str:
        return repr(value)
    if (blanks := _blanks(kind)) is not None:
        shown = [f"{name}={_brief(v, unpacks)}" for name, blank in blanks if (v := getattr(value, name)) not in blank]
        return f"{kind.__name__}({', '.join(shown)})"
    if isinstance(value, list | tuple):
        return f"[{', '.join(_brief(item, unpacks) for item in value)}]"
    # Most single bytes are the encoding of a number, and a Raft's own bytes may be no encoding at all.
    if unpacks and isinstance(value, bytes) and len(value) > 1:
        with suppress(ValueError, TypeError, RecursionError):
            text = repr(decode(value))
            return f"packed({text if len(text) <= 200 else f'{text[:120]}... {_size(value)}'})"
    if isinstance(value, bytes) and len(value) > 200:
        return f"{value[:20]!r}... {_size(value)}"
    return f"{value:.3f}" if isinstance(value, float) else repr(value)


def _size(data: bytes) -> str:
    return f"({len(data):,} bytes, CRC {crc32(data):08x})"
