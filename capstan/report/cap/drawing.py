"""The layout of the diagrams of the CAP page: all operations over time, and the values of both sides at a point in
time."""

from collections.abc import Sequence
from dataclasses import dataclass

from capstan.history.record import NEVER, Operation
from capstan.report.availability import Ledger, OperationFate, operation_label
from capstan.report.cap.report import KINDS, SIDES, CapReport
from capstan.report.cap.text import SERVER_NAMES

WIDTH, LABEL, LANE, TOP, BOTTOM = 1000.0, 230.0, 30.0, 34.0, 30.0
GAP = 16.0
"""Space between the rows of the two sides."""
MARK = 4.0
"""Least width of a mark."""
UNANSWERED_SECONDS = 0.6
"""Length of an unanswered operation in the diagram: the client's timeout
(`capstan.cap.clients`)."""


@dataclass(frozen=True, slots=True)
class Mark:
    x: float
    width: float
    fate: OperationFate
    text: str


@dataclass(frozen=True, slots=True)
class CapLane:
    label: str
    y: float
    marks: tuple[Mark, ...]


@dataclass(frozen=True, slots=True)
class CapLanes:
    """`cut`: start and end of the partition on the x axis. `ticks`: (x, text)."""

    lanes: tuple[CapLane, ...]
    cut: tuple[float, float]
    ticks: tuple[tuple[float, str], ...]
    height: float


class Scale:
    """Converts times to x: the partition, with a margin on both sides."""

    def __init__(self, report: CapReport) -> None:
        answered = [o for o in report.history if o.end < NEVER]
        self.zero = report.cut_from
        margin = 0.08 * report.cut_seconds
        first = min((o.start for o in answered), default=self.zero)
        last = max((o.end for o in answered), default=report.cut_until)
        self.low = max(first, self.zero - margin)
        self.high = max(self.low + 0.001, min(last, report.cut_until + 2 * margin))

    def x(self, time: float) -> float:
        share = (min(max(time, self.low), self.high) - self.low) / (self.high - self.low)
        return round(LABEL + share * (WIDTH - LABEL), 1)

    def shows(self, operation: Operation) -> bool:
        return operation.start <= self.high and (operation.end >= self.low or operation.end == NEVER)


def layout_lanes(report: CapReport) -> CapLanes:
    """A row for each side and kind of operation."""
    scale = Scale(report)
    ledger = Ledger(report.history, report.lost)
    lanes: list[CapLane] = []
    y = TOP
    for side in SIDES:
        for what in KINDS:
            selected = [o for o in report.history if (o.site, operation_label(o)) == (side, what) and scale.shows(o)]
            marks = tuple(_mark(o, scale, ledger.fate(o)) for o in selected)
            lanes.append(CapLane(f"{SERVER_NAMES[side]} {what}", y, marks))
            y += LANE
        y += GAP
    ticks = tuple((scale.x(scale.zero + s), f"{s:g} s") for s in _seconds(report))
    return CapLanes(tuple(lanes), (scale.x(report.cut_from), scale.x(report.cut_until)), ticks, y - GAP + BOTTOM)


def _seconds(report: CapReport) -> Sequence[float]:
    """About five round numbers from 0 to the length of the partition."""
    length = report.cut_seconds
    step = next((s for s in (0.1, 0.2, 0.5, 1, 2, 5, 10, 20) if length / s <= 6), 60)
    return [round(step * i, 3) for i in range(int(length / step) + 1)]


def _mark(operation: Operation, scale: Scale, fate: OperationFate) -> Mark:
    end = operation.start + UNANSWERED_SECONDS if operation.end == NEVER else operation.end
    x, until = scale.x(operation.start), scale.x(end)
    return Mark(x, max(MARK, round(until - x, 1)), fate, operation.sentence())


@dataclass(frozen=True, slots=True)
class Servers:
    """Both sides at a point in time: the value that each returns ("-": no value, "?": no answer), and whether the link
    between them is `cut`. `note`: the text below the diagram."""

    g1: str
    g2: str
    cut: bool
    note: str


def server_snapshots(report: CapReport) -> dict[str, Servers]:
    """The diagrams of the steps "before", "cut", "written", "late" (the end of the partition) and "healed"."""
    ack = report.first_write_seconds
    first = next(
        (o for o in report.partition_operations() if (o.site, o.kind, o.outcome) == ("majority", "write", "ok")), None
    )
    written = "the majority acknowledges no write"
    if first is not None and ack is not None:
        written = f"the majority acknowledges {first.value} after {ack:.2f} s"
    other = next(
        (o for o in report.partition_operations() if (o.site, o.kind, o.outcome) == ("minority", "write", "ok")), None
    )
    if other is not None:
        written += f"; the minority acknowledges {other.value} after {other.end - report.cut_from:.2f} s"
    else:
        written += "; the minority acknowledges no write"
    begin, end = report.cut_from, report.cut_until
    moment = begin if first is None else first.end
    moment = max(moment, begin if other is None else other.end)
    finals = [report.finals.get(side, "?") or "-" for side in SIDES]
    return {
        "before": Servers(*_last_answers(report, begin), False, "both sides have the same value"),
        "cut": Servers(*_last_answers(report, begin), True, f"the minority is {report.leader} alone"),
        "written": Servers(*_last_answers(report, moment, following=True), True, written),
        "late": Servers(*_last_answers(report, end), True, f"{end - begin:.1f} s after the start of the partition"),
        "healed": Servers(finals[0], finals[1], False, _healed(report)),
    }


def _healed(report: CapReport) -> str:
    if not report.finals:
        return "no answer"
    if report.heal_seconds is None:
        return "the replicas do not become equal"
    return f"the replicas are equal after {report.heal_seconds:.2f} s"


def _last_answers(report: CapReport, moment: float, *, following: bool = False) -> tuple[str, str]:
    """The last value that each side's own replica returned before `moment`; with `following` the first one after it."""
    found = []
    for side in SIDES:
        answers = [o for o in report.history if (o.site, o.mode, o.outcome) == (side, "serializable", "ok")]
        before = [o for o in answers if o.end <= moment]
        after = [o for o in answers if o.start >= moment]
        chosen = after[:1] if following and after else before[-1:]
        found.append(str(chosen[0].result) if chosen and chosen[0].result is not None else "-" if chosen else "?")
    return found[0], found[1]
