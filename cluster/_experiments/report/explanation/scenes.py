"""Describes what was seen when a condition failed, or else at the end of a run that does not hold."""

from __future__ import annotations

import math
import re
from collections.abc import Iterator, Sequence

from cluster._experiments.checkers.grounds import OF_PODS
from cluster._experiments.checkers.object_checks import Object, ObjectCache, observer_events
from cluster._experiments.history.run import Run, TimelineEvent
from cluster._experiments.report.explanation import pods, services
from cluster._experiments.report.explanation.section import Section, section
from cluster._kubernetes.api import meta
from cluster._kubernetes.api.table_convertor import table

MAX_SCENES = 3
TOGETHER = 1.0
"""Seconds within which conditions that fail are explained as one."""
RECENT = 120.0
"""Seconds before a failure from which Warning Events are shown."""
_BESIDE_THE_POINT = ("NAME", "AGE", "VERSION", "ROLES", "DURATION", "RESTARTS")


def scenes(run: Run) -> list[Section]:
    failures: list[list[TimelineEvent]] = []
    for moment in run.moments:
        if moment.outcome in ("violated", "unknown") and (moment.about in OF_PODS or moment.about == "Node"):
            if not failures or moment.time - failures[-1][0].time > TOGETHER:
                failures.append([])
            failures[-1].append(moment)
    found = [_scene(run, f"What was seen at {each[-1].time:.1f} s", each) for each in failures[:MAX_SCENES]]
    return [scene for scene in found if scene.sentences]


def last_scene(run: Run) -> list[Section]:
    """Returns one for the end of the run, or none if all pods were well then."""
    scene = _scene(run, "What was seen at the end of the run", ())
    return [scene] if scene.sentences else []


def _scene(run: Run, title: str, failed: Sequence[TimelineEvent]) -> Section:
    time = failed[-1].time if failed else run.meta.seconds
    objects = pods.objects_at(observer_events(run), time)
    groups = pods.unwell(objects, run)
    sentences = [
        *(sentence for moment in failed for sentence in _subjects(run, moment, objects)),
        *pods.describe(groups, objects),
        *(pods.warnings(run, time - RECENT, time, groups) if failed or groups else ()),
    ]
    # A container that keeps crashing has replaced its log of that time by the end of the run.
    logs = [
        log for group in groups for log in pods.excerpts(run, [group], -math.inf, time) or pods.excerpts(run, [group])
    ]
    return section(title, time, time, sentences, logs[: 2 * pods.MAX_GROUPS])


def _subjects(run: Run, moment: TimelineEvent, objects: ObjectCache) -> Iterator[str]:
    """Yields the state of each object that the condition names."""
    words = set(re.findall(r"[\w./-]+", moment.text.partition("; ")[0]))
    kind = "Service" if moment.about == "EndpointSlice" else moment.about
    last_seen = {meta.key_of(e.object): e.time for e in observer_events(run, kind) if e.time <= moment.time}
    for key, time in last_seen.items():
        if kind == "Event" or not {key, key.removeprefix("default/")} & words:
            continue
        if (obj := objects.by_kind(kind).get(key)) is None:
            yield f"{kind} {key} was deleted at {time:.1f} s."
        elif kind == "Service":
            yield from services.mistakes(obj, objects)
        else:
            yield f"{kind} {key} has {_cells(kind, obj)}."


def _cells(kind: str, obj: Object) -> str:
    """Returns its row of `kubectl get` in words: "READY 0/3, UP-TO-DATE 3, AVAILABLE 0"."""
    columns, (row,) = table(kind, [dict(obj)], 0.0)
    cells = [f"{name} {cell}" for name, cell in zip(columns, row, strict=True) if name not in _BESIDE_THE_POINT]
    failure = meta.condition(obj, "Failed") or {}
    return ", ".join(cells) + (f" ({failure.get('message')})" if failure.get("status") == "True" else "")
