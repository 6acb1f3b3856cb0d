"""Reduces the changes of a run to what is compared, as JSON, and finds the differences of two such outcomes."""

import re
from collections import defaultdict
from itertools import groupby
from typing import NamedTuple

from cluster.api import meta, views

TOLERANCE = 25.0
"""A kubelet measures, looks and reports in loops of 10 s each, whose phases are a matter of chance."""
_WITH_MESSAGE = ("Evicted", "EvictionThresholdMet")
_REASONS = (
    *_WITH_MESSAGE,
    *("NodeHasInsufficientMemory", "NodeHasSufficientMemory", "NodeHasDiskPressure", "NodeHasNoDiskPressure"),
    *("Killing", "ExceededGracePeriod", "Preempting", "FailedScheduling"),
)
_MEASURED_AMOUNT = re.compile(r"(available:|was using) \w+")


class Outcome(NamedTuple):
    """Pods have their drawn names. All that replace the pod `a` of a DaemonSet are called `a again`.

    `lost` has the victims whose container was removed before the kubelet had reported its exit code."""

    victims: list[str]
    conditions: list[list[str]]
    taints: list[list[str]]
    events: dict[str, list[str]]
    ends: dict[str, str]
    lost: list[str]
    seconds: dict[str, float]


def outcome_of(node, since, changes):
    """`since` is the time at which the pods of that node began to grow."""
    pods = {meta.name_of(change.object): change.object for change in changes if change.kind == "Pod"}
    names = _drawn_names(node, pods) | {node: "node"}
    first = {name: pods[name] for name in pods if name in names and not names[name].endswith(" again")}
    early = {meta.name_of(change.object) for change in changes if change.time < since} & set(first)
    victims, events, states, seconds = [], defaultdict(set), [], {}
    for change in changes:
        obj, time = change.object, round(change.time - since, 1)
        if time < 0:
            continue
        if change.kind == "Node" and meta.name_of(obj) == node and (states or _pressures(obj)):
            states.append(obj)
            seconds.setdefault("pressure" if _pressures(obj) else "relief", time)
        if change.kind == "Event" and obj["reason"] in _REASONS and (about := obj["involvedObject"]["name"]) in names:
            events[names[about]].add(_event(obj))
            if obj["reason"] == "Evicted" and about in early and names[about] not in victims:
                victims.append(names[about])
                seconds[f"eviction of {names[about]}"] = time
    return Outcome(
        victims,
        [pressures for pressures, _ in groupby(map(_pressures, states))],
        [taints for taints, _ in groupby([[], *map(_taints, states)])][1:],
        {name: sorted(texts) for name, texts in events.items()},
        {names[name]: _end(pod) for name, pod in first.items()},
        [names[name] for name, pod in first.items() if _is_lost(pod)],
        seconds,
    )


def _drawn_names(node, pods):
    names = {}
    for name, pod in pods.items():
        labels = pod["metadata"]["labels"]
        if labels["node"] == node:
            names[name] = f"{labels['pod']} again" if labels["pod"] in names.values() else labels["pod"]
    return names


def _true_conditions(obj, suffix):
    conditions = obj["status"].get("conditions", ())
    return [each for each in conditions if each["type"].endswith(suffix) and each["status"] == "True"]


def _pressures(node):
    return ["{type} {reason}: {message}".format(**each) for each in _true_conditions(node, "Pressure")]


def _taints(node):
    return sorted("{key}:{effect}".format(**taint) for taint in views.taints(node))


def _event(event):
    message = event["message"] if event["reason"] in _WITH_MESSAGE else ""
    return _text(event["type"], event["reason"], message)


def _is_lost(pod):
    for container in pod["status"].get("containerStatuses", ()):
        for state in (container["state"], container.get("lastState", {})):
            if state.get("terminated", {}).get("reason") == "ContainerStatusUnknown":
                return True
    return False


def _end(pod):
    status = pod["status"]
    disruptions = [condition["reason"] for condition in _true_conditions(pod, "DisruptionTarget")]
    return _text(status["phase"], *disruptions, status.get("reason"), status.get("message"))


def _text(*parts):
    return _MEASURED_AMOUNT.sub(r"\1 N", " ".join(filter(None, parts))).strip()


def succeeded_victims(real):
    """A race in the real kubelet decides whether a victim that exits with 0 succeeds. Ours always fails, so the phase,
    reason and message of these are not compared."""
    return [name for name in real.victims if real.ends[name].startswith("Succeeded")]


def differences(ours, real):
    """Returns what differs, each as its subject, our value and the real one."""
    # Without pressure the victims have exceeded their own limits, and go in the order in which they were measured.
    order = list if real.conditions else sorted
    pairs = [
        ("victims", order(ours.victims), order(real.victims)),
        ("conditions", ours.conditions, real.conditions),
        ("taints", ours.taints, real.taints),
    ]
    for name in sorted(ours.events | real.events):
        pairs.append((f"Events of {name}", ours.events.get(name), real.events.get(name)))
    for name, end in real.ends.items():
        our_end = ours.ends.get(name, "")
        if name in succeeded_victims(real):
            our_end = re.sub(r"^Failed(.*?) Evicted .*", r"Succeeded\1", our_end)
        pairs.append((f"end of {name}", our_end, end))
    for moment, time in real.seconds.items():
        if abs(ours.seconds.get(moment, time) - time) > TOLERANCE:
            pairs.append((f"time of the {moment}", ours.seconds[moment], time))
    return [(subject, our_value, value) for subject, our_value, value in pairs if our_value != value]
