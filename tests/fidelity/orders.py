"""Tells in which order a pod, its endpoint and its Events changed, and compares such stories.

A story has the time of each milestone of one pod, in seconds after the first change that was looked at.
"""

from itertools import permutations

from cluster.api import meta, views
from cluster.api.placeholders import NOT_PULLED

_REASONS = ("Scheduled", "Pulled", "Created", "Started", "Killing", "BackOff", "SuccessfulAttachVolume")
"""The Events that are compared. Whether a probe fails before a program listens is a matter of milliseconds."""
_APART = 0.2
"""Seconds between two milestones from which their order is no race between watches."""


def stories(events, app, since):
    """Returns the story of each pod of an application that has changed from the event at the place `since` on.

    The key "old" has those of the pods that were there before, and "new" those of the others."""
    shown, old, by_pod = {}, set(), {}
    for at, event in enumerate(events):
        for uid, milestones in _milestones(event, app):
            before = shown.get((uid, event.kind), set())
            shown[uid, event.kind] = set() if event.kind == "Event" else milestones
            if at < since:
                old.add(uid)
                continue
            for milestone in sorted(milestones - before):
                by_pod.setdefault(uid, {}).setdefault(milestone, round(event.time - events[since].time, 2))
    found = {"old": [], "new": []}
    for uid, story in by_pod.items():
        found["old" if uid in old else "new"].append(story)
    return found


def _milestones(event, app):
    obj = event.object
    if event.kind == "Pod" and meta.labels_of(obj).get("app") == app:
        yield meta.uid_of(obj), set(_of_pod(obj, event.type))
    if event.kind == "EndpointSlice" and meta.labels_of(obj).get("kubernetes.io/service-name") == app:
        for endpoint in obj.get("endpoints") or ():
            state = "ready" if endpoint["conditions"].get("ready") else "not ready"
            yield endpoint["targetRef"]["uid"], {f"endpoint {state}"}
    reason = "Pulled" if obj.get("reason") == NOT_PULLED else obj.get("reason")
    if event.kind == "Event" and event.type != "DELETED" and reason in _REASONS:
        about = obj["involvedObject"]
        if about["kind"] == "Pod" and about["name"].startswith(f"{app}-"):
            yield about["uid"], {f"Event {reason}"}


def _of_pod(pod, change):
    yield "pod ready" if views.pod_ready(pod) else "pod not ready"
    if views.pod_node(pod):
        yield "pod bound"
    if meta.deleting(pod):
        yield "pod deleted"
    if views.pod_terminal(pod):
        yield "pod ended"
    if change == "DELETED":
        yield "pod gone"
    for status in (pod.get("status") or {}).get("containerStatuses") or ():
        if "running" in status["state"]:
            yield f"container {status['restartCount']} runs"
        if status.get("started"):
            yield "container started"


def reversed_pairs(real, ours):
    """Returns the pairs that one of our stories has clearly in this order, and all real ones with both in the other.

    `real` has what `stories` returns for each run, and `ours` that of one run."""
    found = set()
    for age, own in ours.items():
        theirs = [story for run in real for story in run[age]]
        for story in own:
            found |= {pair for pair in permutations(story, 2) if _is_reversed(*pair, story, theirs)}
    return found


def _is_reversed(first, second, ours, theirs):
    gaps = [story[second] - story[first] for story in theirs if first in story and second in story]
    return ours[second] - ours[first] >= _APART and bool(gaps) and max(gaps) < 0
