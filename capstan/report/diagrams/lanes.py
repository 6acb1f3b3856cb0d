"""The layout of diagrams with a row for each client or object: operations that have no legal order, versions of
objects, and intervals that overlap.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Literal

from capstan.checkers.kubernetes.containers import container_runs
from capstan.history.record import Operation
from capstan.history.run import ObjectEvent, Run
from capstan.report.diagrams.page_data import summarize_object, text_of, texts_of
from capstan.report.templates import shorten
from cluster.api.meta import key_of
from cluster.base.wording import counted

MAX_LABEL, MAX_NAME, MAX_TEXT = 32, 22, 400
"""Characters of a bar's label, of a row's name, and of a bar's description."""
LETTER = 7 / 8.6
"""The width of a character, in percent of the diagram."""


@dataclass(frozen=True, slots=True)
class Bar:
    """A bar from `left` on, both in percent of the diagram. `text`: its description. `open`: it has no known end.

    `look`, for an operation: "placed" (in the legal order), "stuck" (cannot come after it), "witness" (what a stuck
    one contradicts), "left-out"; for others "plain" or "wrong". `place`: number in the legal order, or 0; `point`:
    percent at which it may have taken effect. `beside`: where its label stands if that does not fit inside."""

    left: float
    width: float
    label: str
    text: str
    look: str
    open: bool = False
    place: int = 0
    point: float | None = None
    beside: Literal["", "left", "right"] = ""

    @property
    def is_marked(self) -> bool:
        return self.look in ("stuck", "witness")


@dataclass(slots=True)
class Lane:
    name: str
    bars: list[Bar] = field(default_factory=list)

    @property
    def label(self) -> str:
        """The name, which is cut in the middle because the names of clients differ at their ends."""
        return self.name if len(self.name) <= MAX_NAME else f"{self.name[:8]}...{self.name[11 - MAX_NAME :]}"


@dataclass(slots=True)
class Lanes:
    """A diagram from `since` to `until`, in seconds. `path`: (percent, number of the row) of the points at which
    operations may have taken effect, in the legal order. `skipped`: operations or objects that are not shown."""

    since: float
    until: float
    lanes: list[Lane]
    path: list[tuple[float, int]] = field(default_factory=list)
    caption: str = ""
    skipped: int = 0
    shape: str = "lanes"

    def ticks(self, count: int = 4) -> list[tuple[float, str]]:
        """(percent, text) along the time axis."""
        span = self.until - self.since
        digits = max(0, min(6, 2 - math.floor(math.log10(span)))) if span > 0 else 3
        return [(100 * n / count, f"{self.since + span * n / count:.{digits}f} s") for n in range(count + 1)]


def operation_lanes(
    numbers: Sequence[int], order: Sequence[int], run: Run, most: int, witnesses: Sequence[int] = ()
) -> Lanes:
    """The operations with these `numbers`, their `witnesses`, the end of the longest legal `order`, and others near
    them in time; about `most` in total."""
    focus = [run.operations[n] for n in numbers]
    shown = dict.fromkeys([*numbers[:most], *witnesses[:most], *order[-(most * 2 // 3) :]])
    keys = set(map(_topic, focus)) or {_topic(run.operations[n]) for n in order}
    around = focus[0].start if focus else run.operations[order[-1]].start
    placed = set(order)
    near = sorted(
        (n for n, o in enumerate(run.operations) if _topic(o) in keys and n not in placed and n not in shown),
        key=lambda n: _distance(run.operations[n], around),
    )
    spare = max(0, most - len(shown))
    # Operations that contradict each other may be milliseconds apart, so they alone set the scale.
    since, until = _window([run.operations[n] for n in (*shown, *(near[:spare] if order or len(shown) < 2 else ()))])
    near = [n for n in near if run.operations[n].start <= until and since <= run.operations[n].end]
    shown.update(dict.fromkeys(near[:spare]))
    span = _Span(since, until)
    points = _points([run.operations[n] for n in order])
    places = {n: place for place, n in enumerate(order, start=1)}
    lanes: dict[str, Lane] = {}
    for n in sorted(shown, key=lambda n: run.operations[n].start):
        o = run.operations[n]
        lane = lanes.setdefault(o.client, Lane(o.client))
        look = "stuck" if n in numbers else "placed" if n in placed else "witness" if n in witnesses else "left-out"
        point = span.percent(points[places[n] - 1]) if n in placed and points[places[n] - 1] >= since else None
        left, width = span.bar(o.start, o.end)
        label, text = shorten(abbreviate_operation(o), MAX_LABEL), shorten(o.sentence(), MAX_TEXT)
        lane.bars.append(Bar(left, width, label, text, look, math.isinf(o.end), places.get(n, 0), point))
    names = sorted(lanes)
    path = [
        (span.percent(points[places[n] - 1]), names.index(run.operations[n].client))
        for n in order
        if n in shown and points[places[n] - 1] >= since
    ]
    skipped = len(order) - len(path) if order else len(set(numbers) - set(shown))
    return Lanes(since, until, [_labelled(lanes[name]) for name in names], path, _caption(order, witnesses), skipped)


def _topic(o: Operation) -> tuple[str, str]:
    """Returns what the operations of one diagram share: a key, or the workload if they have none."""
    return o.key, "" if o.key else o.workload


def _caption(order: Sequence[int], witnesses: Sequence[int]) -> str:
    if order:
        return f"The longest legal order has {counted(len(order), 'operation')}"
    return "What is red contradicts what is blue" if witnesses else "The red operations show the violation"


def _labelled(lane: Lane) -> Lane:
    """Returns the lane with labels beside its narrow marked bars, where they cover no other marked bar or label."""
    marked = [bar for bar in lane.bars if bar.is_marked]
    taken = [(bar.left, bar.left + bar.width) for bar in marked]
    labelled = {}
    for bar in marked:
        room, end = LETTER * (len(bar.label) + 1), bar.left + bar.width
        for since, until in ((end, end + room), (bar.left - room, bar.left)) if bar.width < room else ():
            if since >= 0 and until <= 100 and not any(a < until and since < b for a, b in taken):
                labelled[bar] = replace(bar, beside="right" if since == end else "left")
                taken.append((since, until))
                break
    return Lane(lane.name, [labelled.get(bar, bar) for bar in lane.bars])


def _points(order: Sequence[Operation]) -> list[float]:
    """The earliest time at which each may have taken effect: after its own start and after those before it."""
    at, points = -math.inf, []
    for operation in order:
        at = max(at, operation.start)
        points.append(at)
    return points


def _distance(operation: Operation, time: float) -> float:
    if operation.start <= time <= operation.end:
        return 0.0
    return min(abs(operation.start - time), abs(operation.end - time))


def _window(operations: Sequence[Operation]) -> tuple[float, float]:
    starts = [o.start for o in operations]
    ends = [o.end for o in operations if not math.isinf(o.end)]
    since, until = min(starts), max([*ends, max(starts)])
    room = (until - since) * 0.04 or 0.01
    return since - room, until + room


@dataclass(frozen=True, slots=True)
class _Span:
    since: float
    until: float

    def percent(self, time: float) -> float:
        return round(100 * (min(max(time, self.since), self.until) - self.since) / (self.until - self.since), 3)

    def bar(self, start: float, end: float) -> tuple[float, float]:
        left = self.percent(start)
        return left, max(0.4, round(self.percent(min(end, self.until)) - left, 3))


def abbreviate_operation(operation: Operation) -> str:
    """An operation in a few characters: "r 3", "w 4", "cas 3 4", or "r ?" without an answer."""
    if operation.kind == "read":
        return f"r {texts_of(operation)[1] or 'nothing'}" if operation.outcome == "ok" else "r ?"
    if operation.kind == "write":
        return f"w {text_of(operation.value)}" + ("" if operation.outcome == "ok" else " ?")
    if operation.kind == "cas" and isinstance(operation.value, tuple) and len(operation.value) == 2:
        expected, new = operation.value
        text = f"cas {text_of(expected) or 'nothing'} {text_of(new)}"
        return text + {True: "", False: " no"}.get(operation.result, " ?")
    return _abbreviate_other(operation) + {"ok": "", "fail": " failed", "unknown": " ?"}[operation.outcome]


def _abbreviate_other(o: Operation) -> str:
    if o.kind in ("txn", "rw-txn"):
        steps = o.result or o.value or ()
        return ", ".join(f"{step[0]} {text_of(step[-1])}".strip() for step in steps) or o.kind
    if o.kind == "poll" and o.outcome == "ok":
        return f"poll: {counted(sum(map(len, dict(o.result or ()).values())), 'message')}"
    value, result = texts_of(o)
    call = o.function if o.kind in ("acquire", "release", "poll") else f"{o.function} {value}".strip()
    return f"{call}: {result}" if result and o.result is not True else call


def object_lanes(named: Any, run: Run, most: int) -> Lanes:
    """The versions of objects over time, at most `most` objects. `named`: [kind, namespace/name, resourceVersion],
    whose version is marked. For pods there are also rows with the times at which their containers ran."""
    marked: dict[tuple[str, str], set[str]] = {}
    for entry in named:
        if isinstance(entry, list | tuple) and len(entry) >= 2:
            marked.setdefault((str(entry[0]), str(entry[1])), set()).add(str(entry[2]) if len(entry) > 2 else "")
    found: dict[tuple[str, str], list[ObjectEvent]] = {}
    observer = run.events[0].observer if run.events else ""
    for event in run.events:
        place = (event.kind, key_of(event.object))
        if place in marked and event.observer == observer:
            found.setdefault(place, []).append(event)
    picked = list(found.items())[:most]
    if not picked:
        return Lanes(0.0, 1.0, [])
    containers = _containers({place: events for place, events in picked if place[0] == "Pod"}, run)
    times = [event.time for _, events in picked for event in events]
    times += [time for _, _, since, until in containers for time in (since, min(until, run.meta.seconds))]
    room = (max(times) - min(times)) * 0.05 or 0.05
    span = _Span(min(times) - room, max(times) + room)
    lanes = [Lane(f"{kind} {key}", _versions(events, marked[kind, key], span)) for (kind, key), events in picked]
    for name, container, since, until in containers:
        left, width = span.bar(since, until)
        text = f"{container}: {since:.3f} s to " + ("the end" if math.isinf(until) else f"{until:.3f} s")
        lane = next((lane for lane in lanes if lane.name == name), None)
        if lane is None:
            lanes.append(lane := Lane(name))
        lane.bars.append(Bar(left, width, "running", text, "placed", math.isinf(until)))
    caption = "Versions of the objects in the API" + (", and when containers ran" if containers else "")
    return Lanes(span.since, span.until, lanes, [], caption, len(found) - len(picked))


def _containers(pods: Mapping[tuple[str, str], Sequence[ObjectEvent]], run: Run) -> list[tuple[str, str, float, float]]:
    """(name of the row, description, since, until) of each container of these pods."""
    names = {str(e.object["metadata"].get("uid", "")): key for (_, key), events in pods.items() for e in events}
    return [
        (f"{names[s.uid].rpartition('/')[2]} on {s.node}", f"container {s.name} of {names[s.uid]}", s.since, s.until)
        for s in container_runs(run)
        if s.uid in names
    ]


def _versions(events: Sequence[ObjectEvent], marked: set[str], span: _Span) -> list[Bar]:
    bars = []
    for event, following in zip(events, [*events[1:], None], strict=True):
        if event.type == "DELETED":
            continue
        revision = str(event.object.get("metadata", {}).get("resourceVersion", ""))
        left, width = span.bar(event.time, span.until if following is None else following.time)
        label = _state(event)
        text = f"{event.time:.3f} s, revision {revision}: {label}"
        bars.append(Bar(left, width, label, text, "wrong" if revision in marked else "plain", following is None))
    return bars


def _state(event: ObjectEvent) -> str:
    brief = summarize_object(event)
    if event.kind == "Pod":
        place = f"on {brief['node']}" if brief["node"] else "not bound"
        return f"{brief['phase']} {place}{' ready' * brief['ready']}{' terminating' * brief['leaving']}"
    if event.kind == "Node":
        return f"Ready={brief['ready']}"
    return str(brief)


def interval_lanes(spans: Any, run: Run) -> Lanes:
    """Intervals that overlap but must not. `spans`: {"what", "where", "since", "until"} or [what, since, until]."""
    read: list[tuple[str, str, float, float | None]] = []
    for entry in spans:
        if isinstance(entry, Mapping):
            where = str(entry.get("where") or entry.get("node") or "")
            what = str(entry.get("what") or entry.get("object") or entry.get("label") or "")
            since, until = entry.get("since", entry.get("from", 0.0)), entry.get("until", entry.get("to"))
        else:
            what, since, until = entry[0], entry[1], entry[2]
            where = ""
        read.append((str(what), where, float(since), None if until is None or math.isinf(until) else float(until)))
    ends = [run.meta.seconds if until is None else until for _, _, _, until in read]
    since, until = min(entry[2] for entry in read), max(ends)
    room = (until - since) * 0.05 or 0.05
    span = _Span(since - room, until + room)
    lanes: dict[str, Lane] = {}
    for (what, where, start, stop), end in zip(read, ends, strict=True):
        name = f"{what} on {where}" if where else what
        left, width = span.bar(start, end)
        text = f"{name}: {start:.3f} s to " + (f"{end:.3f} s" if stop is not None else "the end of the run")
        lanes.setdefault(name, Lane(name)).bars.append(Bar(left, width, where or what, text, "wrong", stop is None))
    return Lanes(span.since, span.until, list(lanes.values()), [], "These intervals may not overlap")
