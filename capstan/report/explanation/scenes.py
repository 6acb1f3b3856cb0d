"""Describes what was seen when a condition failed, or else when a check was violated.

Why it was so is the explainer's to say. Only where that knows no root, as in a run of an earlier release, do the status
of a pod and the selector of a Service stand in for its answer.
"""

import math
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import chain

from capstan.checkers.checker import Verdict
from capstan.checkers.object_checks import Object, ObjectCache, observer_events
from capstan.checkers.validity.grounds import OF_PODS
from capstan.history.run import Run, TimelineEvent
from capstan.history.services import histories
from capstan.report.explanation import faults, own_clients, pods, services
from capstan.report.explanation.reasons import Reasons
from capstan.report.explanation.scope import Scope, around, scope_of
from capstan.report.explanation.section import Section, section
from capstan.why.answer import Answer
from capstan.why.failed_conditions import as_sentence, is_unsettled, waits_of_pods, with_new_roots
from cluster.api import meta
from cluster.api.table_convertor import table

MAX_SCENES, MAX_ANSWERS = 3, 10
TOGETHER = 1.0
"""Seconds within which conditions that fail are explained as one."""
RECENT = 120.0
"""Seconds before a failure from which Warning Events are shown."""
_BESIDE_THE_POINT = ("NAME", "AGE", "VERSION", "ROLES", "DURATION", "RESTARTS")


def scenes(run: Run) -> list[Section]:
    failures: list[list[TimelineEvent]] = []
    for moment in run.moments:
        if moment.outcome in ("violated", "unknown") and _is_about_objects(moment):
            if not failures or moment.time - failures[-1][0].time > TOGETHER:
                failures.append([])
            failures[-1].append(moment)
    timed = ((each[-1].time, each) for each in failures[:MAX_SCENES])
    found = [_scene(run, f"What was seen at {time:.1f} s", time, each, _scope(run, each)) for time, each in timed]
    return [scene for scene in found if scene.sentences]


def _is_about_objects(moment: TimelineEvent) -> bool:
    is_on_any_object = moment.condition is not None and moment.condition.subject == "object"
    return is_on_any_object or moment.about in (*OF_PODS, "Node")


def last_scene(run: Run, verdict: Verdict, time: float | None) -> list[Section]:
    """Returns one for the time of a violation, or for the end of the run if that is not known. There is none if the
    subject's pods were well then, or if the verdict is about the store, which no pod can harm."""
    if verdict.about == "store":
        return []
    title = "What was seen at " + ("the end of the run" if time is None else f"{time:.1f} s")
    scope = scope_of(run, histories(observer_events(run))) if verdict.about == "application" else Scope()
    scene = _scene(run, title, run.meta.seconds if time is None else time, (), scope)
    return [scene] if scene.sentences else []


@dataclass(frozen=True, slots=True)
class _Answers:
    """The explainer's answers about the conditions that have failed, and about the pods that were not well."""

    of_conditions: Sequence[Answer]
    of_pods: Sequence[Answer]
    leaves_none_out: bool
    """Whether each of those conditions and groups of pods has an answer."""

    @property
    def all(self) -> list[Answer]:
        return [*self.of_conditions, *self.of_pods]

    @property
    def shown(self) -> list[Answer]:
        return with_new_roots(self.all)[:MAX_ANSWERS]

    @property
    def explained(self) -> set[str]:
        return {answer.subject for answer in self.all if _is_complete(answer)}

    @property
    def all_lead_to_faults(self) -> bool:
        return self.leaves_none_out and bool(self.all) and all(answer.faults for answer in self.all)

    @property
    def chains(self) -> tuple[Answer, ...]:
        return tuple(filter(self._may_stand_as_reason, self.shown))

    def _may_stand_as_reason(self, answer: Answer) -> bool:
        if answer.faults:
            return True
        if self.of_conditions and answer not in self.of_conditions:
            return False  # a mistake in a workload that no condition is about
        return bool(answer.steps) and is_unsettled(answer)


def _ask(
    reasons: Reasons,
    failed: Sequence[TimelineEvent],
    groups: Sequence[pods.Replicas],
    objects: ObjectCache,
    time: float,
) -> _Answers:
    of_conditions = [reasons.of_condition(moment, objects) for moment in failed]
    of_pods = reasons.of_pods([meta.key_of(group.pod) for group in groups[: pods.MAX_GROUPS]], time)
    leaves_none_out = all(of_conditions) and len(of_pods) == len(groups)
    return _Answers(list(chain.from_iterable(of_conditions)), of_pods, leaves_none_out)


def _scene(run: Run, title: str, time: float, failed: Sequence[TimelineEvent], scope: Scope) -> Section:
    objects, reasons = pods.objects_at(observer_events(run), time), Reasons(run)
    groups = pods.unwell(objects, run, scope)
    answers = _ask(reasons, failed, groups, objects, time)
    seen = [
        *(sentence for moment in failed for sentence in _subjects(run, moment, objects, answers.explained)),
        *(answer.headline for answer in answers.shown),
        *pods.describe(groups, objects, answers.explained),
        *map(as_sentence, waits_of_pods(answers.all)),
        *(pods.warnings(run, time - RECENT, time, groups, scope) if failed or groups else ()),
    ]
    if answers.all_lead_to_faults:
        named = reasons.faults(answers.all)
    else:  # a program may fail of a fault without any decision of a component, and an old run has no decisions
        named = faults.in_force(run, scope, time - RECENT, time)
    near = faults.listed(run, named) if seen else []
    if near and run.meta.own_clients:
        run = replace(run, logs=own_clients.without_routine(run.logs, min(fault.since for fault in run.strikes)))
    # A container that keeps crashing has replaced its log of that time by the end of the run.
    logs = [
        log for group in groups for log in pods.excerpts(run, [group], -math.inf, time) or pods.excerpts(run, [group])
    ]
    return replace(section(title, time, time, [*near, *seen], logs[: 2 * pods.MAX_GROUPS]), chains=answers.chains)


def _is_complete(answer: Answer) -> bool:
    """Returns whether the answer says all that a pod's status, or a Service's comparison with the pods, would add."""
    if answer.subject.startswith("Service/"):
        # Without a workload that the selector may mean, the labels that pods do have are still news.
        return any(root.subject == answer.subject and root.other for root in answer.roots)
    return bool(answer.differences and answer.roots)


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


def _subjects(run: Run, moment: TimelineEvent, objects: ObjectCache, explained: Collection[str]) -> Iterator[str]:
    """Yields the state of the object that the condition names."""
    kind = _kind(moment)
    if moment.about not in (*OF_PODS, "Node"):
        return  # the condition has said what it saw in such an object
    for key, time in _named(run, moment).items():
        if (obj := objects.by_kind(kind).get(key)) is None:
            yield f"{kind} {key} was deleted at {time:.1f} s."
        elif kind != "Service":
            yield f"{kind} {key} has {_cells(kind, obj)}."
        elif f"Service/{key}" not in explained:
            yield from services.mistakes(obj, objects)


def _cells(kind: str, obj: Object) -> str:
    """Returns its row of `kubectl get` in words: "READY 0/3, UP-TO-DATE 3, AVAILABLE 0"."""
    columns, (row,) = table(kind, [dict(obj)], 0.0)
    cells = [f"{name} {cell}" for name, cell in zip(columns, row, strict=True) if name not in _BESIDE_THE_POINT]
    failure = meta.condition(obj, "Failed") or {}
    return ", ".join(cells) + (f" ({failure.get('message')})" if failure.get("status") == "True" else "")
