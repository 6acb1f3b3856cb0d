"""The strip on a report's first screen: answers and failures of each workload, and ready endpoints of each Service.

The strip has room for a few rows. Those that suffered most get one each, and the others share the last one.
"""

import math
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from itertools import groupby
from operator import itemgetter
from typing import Any, Literal

from capstan.checkers.clients.requests import Request, interrupted, requests_of, workload_of
from capstan.checkers.numbers import percent
from capstan.checkers.object_checks import Object, observer_events
from capstan.checkers.validity.observation import observation_of
from capstan.federation.report import clusters_of
from capstan.history.run import Run
from capstan.history.services import ServiceHistory, has_endpoints, histories
from capstan.report.explanation.scope import SYSTEM, scope_of
from capstan.report.latency import OUTCOMES, width_for
from cluster.api import meta, views
from cluster.base.wording import counted
from cluster.config.cluster_names import HUB

MAX_WORKLOADS, MAX_ROWS = 5, 12
"""Rows of workloads, and rows in all, that fit on the first screen of a laptop."""
FEW_BARS, MOST_BARS, PER_BAR = 60, 240, 4
"""A bar stands for a second, unless that makes too few or too many, and for at least `PER_BAR` requests on average."""
OUTCOME_WORDS = {"ok": "answered", "fail": "failed (error)", "unknown": "failed (no answer)"}

Tone = Literal["ok", "unknown", "fail"]
"""The colour of a count: as many as usual, fewer, or none."""


@dataclass(frozen=True, slots=True)
class Answers:
    """The requests of a workload. `counts` has for each outcome the number that were due in each interval."""

    name: str
    counts: Mapping[str, Sequence[int]]

    @property
    def total(self) -> int:
        return sum(map(sum, self.counts.values()))

    @property
    def share(self) -> float:
        return sum(self.counts["ok"]) / self.total

    @property
    def note(self) -> str:
        return f"{percent(self.share)} of {self.total:,} answered"


@dataclass(frozen=True, slots=True)
class Gauge:
    """A number over time, such as that of a Service's ready endpoints. `what` says what it counts."""

    name: str
    what: str
    changes: Sequence[tuple[float, int, Tone]]

    def seconds(self, tone: Tone, end: float) -> float:
        ends = [*(change[0] for change in self.changes[1:]), end]
        return sum(until - since for (since, _, had), until in zip(self.changes, ends, strict=True) if had == tone)


@dataclass(frozen=True, slots=True)
class Overview:
    """The rows of the strip, the worst first. The intervals of the workloads lie between the `edges`.

    `blind` says that the run's observer missed changes of endpoints."""

    edges: Sequence[float]
    workloads: Sequence[Answers]
    gauges: Sequence[Gauge]
    blind: bool = False

    @property
    def rows(self) -> int:
        return len(self.workloads) + len(self.gauges)

    @property
    def legend(self) -> dict[str, list[tuple[str, str, float]]]:
        """The colour, the meaning and the opacity of each key, by what the rows count."""
        found = {}
        if self.workloads:
            found["Requests per second"] = [(outcome, word, 1.0) for outcome, word in OUTCOME_WORDS.items()]
        if self.gauges:
            keys = [("c1", "as at the start", 0.4), ("unknown", "fewer", 0.4), ("fail", "none", 1.0)]
            found[self.gauges[0].what.capitalize()] = keys
        return found

    def condensed(self) -> Overview:
        """Returns the same in at most `MAX_ROWS` rows."""
        room = max(MAX_WORKLOADS, MAX_ROWS - len(self.gauges))
        workloads = _at_most(room, self.workloads, _sum_of_workloads)
        gauges = _at_most(MAX_ROWS - len(workloads), self.gauges, _sum_of_gauges)
        return Overview(self.edges, workloads, gauges, self.blind)

    def data(self) -> dict[str, Any]:
        workloads = [{**asdict(each), "note": each.note} for each in self.workloads]
        return {"edges": list(self.edges), "workloads": workloads, "gauges": list(map(asdict, self.gauges))}


def overview_of(run: Run) -> Overview:
    """Returns the strip. A run of a cluster without any Service has its ready pods and nodes instead."""
    edges, workloads = _workloads(run)
    gauges, blind = list[Gauge](), False
    parts = clusters_of(run) if run.members else {HUB: run}
    for name, part in parts.items():
        if any(has_endpoints(event.object) for event in observer_events(part, "Service")):
            seen = observation_of(part)
            gauges += _endpoints(part, name, histories(seen.events))
            blind |= any(gap.kind == "EndpointSlice" for gap in seen.gaps)
    if not gauges:
        gauges = [gauge for name, part in parts.items() for gauge in _pods_and_nodes(part, name)]
    gauges.sort(key=lambda gauge: _rank(gauge, run.meta.seconds))
    return Overview(edges, workloads, gauges, blind)


def _rank(gauge: Gauge, end: float) -> tuple[float, bool, int]:
    """The longest time with none comes first. Of the others, the user's own come before the cluster's."""
    return -gauge.seconds("fail", end), gauge.name.startswith(f"{SYSTEM}/"), -round(gauge.seconds("unknown", end))


def _workloads(run: Run) -> tuple[list[float], list[Answers]]:
    left_out = interrupted(run)

    def requests() -> Iterator[tuple[str, Request]]:  # they are too many to keep for a long run
        return ((workload_of(each.operation) or "clients", each) for each in requests_of(run.operations, left_out))

    totals, first, last = Counter[str](), math.inf, -math.inf
    for name, request in requests():
        totals[name] += 1
        first, last = min(first, request.due), max(last, request.due)
    if not totals:
        return [], []
    usual = sorted(totals.values())[len(totals) // 2]
    # An edge halfway between two requests keeps rounding from moving one of them into the next bar.
    margin = (last - first) / max(1, usual - 1) / 2 or 0.025
    since, span = first - margin, last - first + 2 * margin
    width = width_for(span, max(1, min(max(FEW_BARS, math.ceil(span)), MOST_BARS, usual // PER_BAR)))
    count = max(1, round(span / width))
    counts = {name: {outcome: [0] * count for outcome in OUTCOMES} for name in totals}
    for name, request in requests():
        counts[name][request.outcome][min(count - 1, int((request.due - since) / width))] += 1
    found = sorted((Answers(name, each) for name, each in counts.items()), key=lambda each: (each.share, each.name))
    return [*(since + n * width for n in range(count)), since + span], found


def _endpoints(run: Run, cluster: str, histories: Sequence[ServiceHistory]) -> Iterator[Gauge]:
    """A Service that never had an endpoint, such as a hub's template, has a row only if the application needed it."""
    scope = scope_of(run, histories)
    for history in scope.services:
        counts = [(span.since, len(span.pods)) for span in history.spans]
        if scope.application or history in scope.asked or any(count for _, count in counts):
            yield _gauge(run, cluster, history.key.removeprefix("default/"), "ready endpoints", counts)


def _pods_and_nodes(run: Run, cluster: str) -> Iterator[Gauge]:
    def is_ready(kind: str, obj: Object) -> bool:
        if kind == "Node":
            return views.node_ready(obj)
        return views.pod_ready(obj) and meta.namespace_of(obj) != "kube-system"

    for kind, name in (("Pod", "pods"), ("Node", "nodes")):
        ready, counts = set[str](), []
        for event in observer_events(run, kind):
            counts_now = event.type != "DELETED" and is_ready(kind, event.object)
            (ready.add if counts_now else ready.discard)(meta.key_of(event.object))
            counts.append((event.time, len(ready)))
        if any(count for _, count in counts):
            yield _gauge(run, cluster, name, "ready", counts)


def _gauge(run: Run, cluster: str, name: str, what: str, counts: Sequence[tuple[float, int]]) -> Gauge:
    """A count is usual if it is at least that at the start of the timeline. Until then everything is still starting."""
    began = run.meta.phases.get("timeline", (0.0,))[0]
    usual = next((count for time, count in reversed(counts) if time <= began), 0)
    changes: list[tuple[float, int, Tone]] = []
    for time, count in sorted([*counts, *([(began, usual)] if counts[0][0] < began else [])], key=itemgetter(0)):
        tone: Tone = "ok" if time < began or count >= max(1, usual) else "unknown" if count else "fail"
        if not changes or changes[-1][1:] != (count, tone):
            changes.append((time, count, tone))
    return Gauge(name if cluster == HUB else f"{name} in {cluster}", what, changes)


def _at_most[Row](room: int, rows: Sequence[Row], total: Callable[[Sequence[Row]], Row]) -> Sequence[Row]:
    return rows if len(rows) <= room else [*rows[: room - 1], total(rows[room - 1 :])]


def _sum_of_workloads(rows: Sequence[Answers]) -> Answers:
    counts = {each: list(map(sum, zip(*(row.counts[each] for row in rows), strict=True))) for each in OUTCOMES}
    return Answers(counted(len(rows), "other workload"), counts)


def _sum_of_gauges(rows: Sequence[Gauge]) -> Gauge:
    """The sum has the colour of its worst part."""
    now: dict[int, tuple[int, Tone]] = {}
    changes: list[tuple[float, int, Tone]] = []
    steps = sorted(((*change, n) for n, row in enumerate(rows) for change in row.changes), key=itemgetter(0))
    for time, together in groupby(steps, itemgetter(0)):
        now.update((n, (count, tone)) for _, count, tone, n in together)
        changes.append((time, sum(count for count, _ in now.values()), _worst(tone for _, tone in now.values())))
    return Gauge(f"{len(rows)} others", rows[0].what, changes)


def _worst(tones: Iterable[Tone]) -> Tone:
    return max(tones, key=("ok", "unknown", "fail").index)
