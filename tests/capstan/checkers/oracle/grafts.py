"""Grafts a short run that violates a check into a recorded run, at any time and on either side of its cut.

The graft gets machines, hosts, a namespace and clients of its own, so that it contradicts nothing that was recorded."""

import re
from dataclasses import replace
from operator import attrgetter, itemgetter

from capstan.checkers.registry import CHECKS, judge_history
from capstan.history.run import ObjectEvent
from cluster.api import meta

_HOST = re.compile(r"\b(worker|master|kubelet|proxy|store|apiserver|scheduler|controller-manager)-(\d)\b")
_LATER_TERMS = 1000


def _renamed(value):
    if isinstance(value, str):
        return re.sub(r"\bdefault\b", "planted", _HOST.sub(r"\1-9\2", value))
    if isinstance(value, dict):
        return {_renamed(key): each + _LATER_TERMS if key == "term" else _renamed(each) for key, each in value.items()}
    return type(value)(map(_renamed, value)) if type(value) in (list, tuple) else value


def _last_time(case):
    times = [each.time for each in (*case.events, *case.watches, *case.moments)] + [each[0] for each in case.records]
    times += [each.end if each.outcome != "unknown" else each.start for each in case.operations]
    return max([0.0, *times, *(each.since for each in case.strikes)])


def length_of(case, request, stage):
    """Returns the seconds after which the check has to see the violation, under the timers of the stage."""
    timed = replace(case.meta, timing=stage.meta.timing, timers=stage.meta.timers)
    for seconds in (_last_time(case) + 0.01 + step / 2 for step in range(40)):
        if judge_history(replace(case, meta=replace(timed, seconds=seconds)), request).outcome == "violated":
            return seconds
    raise AssertionError(f"the run that is to violate {request.check} does not do so within 20 s")


def grafted(stage, case, request, place):
    """Unless the check judges only the end of a run, the objects go again, so that only its history shows them."""
    length = length_of(case, request, stage)
    since, machines = place.start(length), _renamed(dict(case.meta.machines))
    events = [replace(each, time=each.time + since, object=_renamed(each.object)) for each in case.events]
    if CHECKS[request.check].needs.time != "end" and since + length + 1 < stage.meta.seconds:
        events += _removals(events, since + length + 1)
    records = [(each[0] + since, each[1], *_renamed(each[2:])) for each in case.records]
    operations = [_operation(each, since, place) for each in case.operations]
    [cut] = stage.strikes
    groups = [(*group, *machines.values()) if place.machine in group else group for group in cut.groups]
    return replace(
        stage,
        meta=replace(stage.meta, machines={**stage.meta.machines, **machines}),
        operations=tuple(sorted([*stage.operations, *operations], key=attrgetter("start"))),
        strikes=(replace(cut, groups=tuple(groups)), *(_fault(each, since) for each in case.strikes)),
        moments=(*stage.moments, *(replace(each, time=each.time + since) for each in case.moments)),
        records=tuple(sorted([*stage.records, *records], key=itemgetter(0))),
        events=tuple(sorted([*stage.events, *events], key=attrgetter("time"))),
        watches=(*stage.watches, *(replace(each, time=each.time + since) for each in case.watches)),
        finals={**stage.finals, **_finals(stage, case)},
    )


def _removals(events, time):
    last = {(each.kind, meta.key_of(each.object)): each for each in events}
    left = (each for each in reversed(last.values()) if each.type != "DELETED")
    return [ObjectEvent(time, each.kind, "DELETED", _at(each.object, 10**6 + n)) for n, each in enumerate(left)]


def _at(obj, revision):
    return {**obj, "metadata": {**obj["metadata"], "resourceVersion": str(revision)}}


def _operation(operation, since, place):
    times = {"start": operation.start + since, "end": operation.end + since}
    return replace(operation, **times, process=operation.process + 1000, site=place.machine, workload="planted")


def _fault(fault, since):
    until = None if fault.until is None else fault.until + since
    names = {"id": f"planted-{fault.id}", "targets": _renamed(fault.targets), "groups": _renamed(fault.groups)}
    return replace(fault, **names, since=fault.since + since, until=until)


def _finals(stage, case):
    return {
        name: {**stage.finals.get(name, {}), **part} if name == "keys" else part for name, part in case.finals.items()
    }
