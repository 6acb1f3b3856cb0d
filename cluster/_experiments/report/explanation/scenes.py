"""Describes what was seen when a condition failed, or else when a check was violated."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace

from cluster._experiments.checkers.checker import Verdict
from cluster._experiments.checkers.grounds import OF_PODS
from cluster._experiments.checkers.object_checks import Object, ObjectCache, observer_events
from cluster._experiments.history.run import Run, TimelineEvent
from cluster._experiments.report.explanation import faults, own_clients, pods, services
from cluster._experiments.report.explanation.reasons import Reasons
from cluster._experiments.report.explanation.scope import Scope, around, scope_of
from cluster._experiments.report.explanation.section import Section, section
from cluster._experiments.why.main_chain import Question, named_by_condition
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
    timed = ((each[-1].time, each) for each in failures[:MAX_SCENES])
    found = [_scene(run, f"What was seen at {time:.1f} s", time, each, _scope(run, each)) for time, each in timed]
    return [scene for scene in found if scene.sentences]


def last_scene(run: Run, verdict: Verdict, time: float | None) -> list[Section]:
    """Returns one for the time of a violation, or for the end of the run if that is not known. There is none if the
    subject's pods were well then, or if the verdict is about the store, which no pod can harm."""
    if verdict.about == "store":
        return []
    title = "What was seen at " + ("the end of the run" if time is None else f"{time:.1f} s")
    scope = scope_of(run, services.histories(observer_events(run))) if verdict.about == "application" else Scope()
    scene = _scene(run, title, run.meta.seconds if time is None else time, (), scope)
    return [scene] if scene.sentences else []


def _scene(run: Run, title: str, time: float, failed: Sequence[TimelineEvent], scope: Scope) -> Section:
    objects = pods.objects_at(observer_events(run), time)
    groups = pods.unwell(objects, run, scope)
    seen = [
        *(sentence for moment in failed for sentence in _subjects(run, moment, objects)),
        *pods.describe(groups, objects),
        *(pods.warnings(run, time - RECENT, time, groups, scope) if failed or groups else ()),
    ]
    questions = [question for moment in failed for question in named_by_condition(moment)]
    questions += [Question(f"Pod/{meta.key_of(group.pod)}", time) for group in groups]
    reasons = Reasons(run)
    chains = [chain for chain in reasons.chains(questions) if chain.faults]
    seen += [chain.headline for chain in chains]
    if chains and len(chains) == len(questions):
        named = reasons.faults(chains)
    else:  # a program may fail of a fault without any decision of a component, and an old run has no decisions
        named = faults.in_force(run, scope, time - RECENT, time)
    near = faults.listed(run, named) if seen else []
    if near and run.meta.own_clients:
        run = replace(run, logs=own_clients.without_routine(run.logs, min(fault.since for fault in run.strikes)))
    # A container that keeps crashing has replaced its log of that time by the end of the run.
    logs = [
        log for group in groups for log in pods.excerpts(run, [group], -math.inf, time) or pods.excerpts(run, [group])
    ]
    return replace(section(title, time, time, [*near, *seen], logs[: 2 * pods.MAX_GROUPS]), chains=tuple(chains))


def _scope(run: Run, failed: Sequence[TimelineEvent]) -> Scope:
    """Returns the scope of the objects that the conditions name. It is the whole cluster unless each names one that is
    in a namespace."""
    keys = [next(iter(_named(run, moment)), "") for moment in failed]
    return around(run, (key.partition("/")[0] for key in keys)) if all("/" in key for key in keys) else Scope()


def _kind(moment: TimelineEvent) -> str:
    return "Service" if moment.about == "EndpointSlice" else moment.about


def _named(run: Run, moment: TimelineEvent) -> dict[str, float]:
    """Returns the key of the object that the condition names, with the time at which it was last seen before."""
    name = moment.condition.name if moment.condition and moment.about != "Event" else ""
    if moment.condition and moment.condition.subject == "object":
        name = name.partition("/")[2]  # it begins with the kind
    seen = ((meta.key_of(e.object), e.time) for e in observer_events(run, _kind(moment)) if e.time <= moment.time)
    return {key: time for key, time in seen if name in (key, key.removeprefix("default/"))}


def _subjects(run: Run, moment: TimelineEvent, objects: ObjectCache) -> Iterator[str]:
    """Yields the state of the object that the condition names."""
    kind = _kind(moment)
    for key, time in _named(run, moment).items():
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
