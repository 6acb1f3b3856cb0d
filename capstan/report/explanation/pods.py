"""Describes the pods that were not well at some time, the Warning Events, and what their containers wrote."""

import math
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby

from capstan.checkers.object_checks import Object, ObjectCache
from capstan.checkers.validity.stand_ins import EVENTS
from capstan.history.run import ObjectEvent, Run
from capstan.report.explanation.scope import SYSTEM, Scope
from capstan.report.explanation.section import Excerpt
from cluster.api import meta, views
from cluster.api.core.printers import pod_status
from cluster.api.placeholders import IMITATION
from cluster.api.pod_health import container_statuses, is_well, restarts
from cluster.base.wording import counted

MAX_GROUPS, MAX_WARNINGS, MAX_LINES = 10, 10, 20


@dataclass(frozen=True, slots=True)
class Replicas:
    """Pods of one owner that are in the same state. `pod` stands for all `count` of them."""

    pod: Object
    count: int


def objects_at(events: Iterable[ObjectEvent], time: float) -> ObjectCache:
    objects = ObjectCache()
    for event in events:
        if event.time <= time:
            objects.apply(event)
    return objects


def replicas(pods: Iterable[Object]) -> list[Replicas]:
    """Groups the pods. The user's own come before those of kube-system."""
    groups: dict[tuple[object, ...], list[Object]] = {}
    for pod in sorted(pods, key=lambda pod: (meta.namespace_of(pod) == "kube-system", meta.key_of(pod))):
        owner = (meta.controller_of(pod) or pod["metadata"]).get("uid", "")
        groups.setdefault((owner, pod_status(dict(pod)), *_exit_codes(pod)), []).append(pod)
    return [Replicas(group[0], len(group)) for group in groups.values()]


def _exit_codes(pod: Object) -> Iterator[int]:
    for status in container_statuses(pod):
        ended = (status.get("state") or {}).get("terminated") or (status.get("lastState") or {}).get("terminated")
        if ended:
            yield ended.get("exitCode", 0)


def unwell(objects: ObjectCache, run: Run, scope: Scope) -> list[Replicas]:
    """Returns the pods that need a closer look. On a cluster that was up already, earlier restarts do not count."""
    before: dict[str, int] = {}
    for event in run.events:
        if event.kind == "Pod" and meta.uid_of(event.object) not in before:
            before[meta.uid_of(event.object)] = restarts(event.object)
    known = (pod for key, pod in objects.by_kind("Pod").items() if scope.has("Pod", key) and not is_working_dns(pod))
    return replicas(pod for pod in known if not is_well(pod, before.get(meta.uid_of(pod), 0)))


def is_working_dns(pod: Object) -> bool:
    """Every application asks the cluster's DNS, whose log and earlier restarts explain nothing while it is ready."""
    is_dns = meta.namespace_of(pod) == SYSTEM and meta.labels_of(pod).get("k8s-app") == "kube-dns"
    return is_dns and views.pod_ready(pod)


def describe(groups: Sequence[Replicas], objects: ObjectCache, explained: Collection[str] = ()) -> Iterator[str]:
    """Yields each group's status. The explainer says what the pods wait for whose subjects are in `explained`."""
    for group in groups[:MAX_GROUPS]:
        pod, status = group.pod, pod_status(dict(group.pod))
        status += " but not ready" if status == "Running" and not views.pod_ready(pod) else ""
        obstacles = () if f"Pod/{meta.key_of(pod)}" in explained else _obstacles(pod, objects)
        details = "; ".join([*_endings(pod), *obstacles])
        others = f" So {'is' if group.count == 2 else 'are'} {counted(group.count - 1, 'other pod')} of its owner."
        state = f"Pod {placed(pod, objects)} is {status}{': ' if details else ''}{details.rstrip('.')}."
        yield state + (others if group.count > 1 else "")
    if rest := sum(group.count for group in groups[MAX_GROUPS:]):
        yield f"Pods that are not well either: {rest}."


def placed(pod: Object, objects: ObjectCache) -> str:
    """Returns "shop/db-0 on worker-1 in zone b"."""
    name = views.pod_node(pod)
    zone = views.node_zone(objects.by_kind("Node").get(name) or {})
    return meta.key_of(pod) + (f" on {name}" if name else "") + (f" in zone {zone}" if zone else "")


def is_on_lost_node(pod: Object, objects: ObjectCache) -> bool:
    node = objects.by_kind("Node").get(views.pod_node(pod))
    return node is not None and not views.node_ready(node)


def _endings(pod: Object) -> Iterator[str]:
    """Yields how the pod and its containers have ended, in their own words."""
    if message := (pod.get("status") or {}).get("message"):
        yield message
    for status in container_statuses(pod):
        state, count = status.get("state") or {}, status.get("restartCount", 0)
        ended = state.get("terminated") or (status.get("lastState") or {}).get("terminated")
        if ended and (ended.get("exitCode") or count or state.get("waiting")):
            yield _exit(status["name"], ended, count)


def _exit(container: str, ended: Object, count: int) -> str:
    reason = "" if ended.get("reason") in (None, "Error", "Completed") else f" ({ended['reason']})"
    message = f": {ended['message']}" if ended.get("message") else ""
    again = f" and was restarted {counted(count, 'time')}" if count else ""
    return f"container {container} exited with status {ended.get('exitCode', 0)}{reason}{again}{message}"


def _obstacles(pod: Object, objects: ObjectCache) -> Iterator[str]:
    """Yields what the pod waits for by its status."""
    scheduled = meta.condition(pod, "PodScheduled") or {}
    if scheduled.get("status") == "False" and scheduled.get("message"):
        yield scheduled["message"]
    if is_on_lost_node(pod, objects):
        yield "its node is not Ready"
    for status in container_statuses(pod):
        waiting = (status.get("state") or {}).get("waiting") or {}
        if waiting.get("message") and waiting.get("reason") != "CrashLoopBackOff":
            yield f"container {status['name']} waits: {waiting['message']}"


def warnings(run: Run, since: float, until: float, groups: Sequence[Replicas], scope: Scope) -> list[str]:
    """Returns the Warning Events of that time: those of the given pods, and those of the scope's other objects."""
    uids = {meta.uid_of(group.pod) for group in groups[:MAX_GROUPS]}
    latest: dict[tuple[str, str, str], Object] = {}
    for seen in run.events:
        event = seen.object
        if seen.kind != "Event" or seen.type == "DELETED" or not since <= seen.time <= until:
            continue
        if event.get("type") != "Warning" or event.get("reason") in EVENTS:  # the verdict names stand-ins itself
            continue
        if event.get("reason") == IMITATION:  # healthy pods have it too
            continue
        about = event.get("involvedObject") or {}
        kind, place = about.get("kind", ""), meta.key_of({"metadata": about})
        if about.get("uid") in uids if kind == "Pod" else scope.has(kind, place) and not _before_the_run(event, run):
            name = f"{kind} {place}"
            # A failed pull has two Events of one reason, of which only the first says why.
            key = (name, str(event.get("reason")), str(event.get("message"))[:12])
            latest[key] = event
    return [
        f"Warning {reason} on {name}{_times(event)}: {event.get('message', '')}"
        for (name, reason, _), event in list(latest.items())[-MAX_WARNINGS:]
    ]


def _times(event: Object) -> str:
    return f" ({event['count']} times)" if (event.get("count") or 1) > 1 else ""


def _before_the_run(event: Object, run: Run) -> bool:
    """A cluster that was up already still has the Events of earlier runs."""
    if run.meta.world != "proc" or not run.meta.began or not event.get("lastTimestamp"):
        return False
    return meta.parse_time(event["lastTimestamp"]) < meta.parse_time(run.meta.began)


def excerpts(run: Run, groups: Sequence[Replicas], since: float = -math.inf, until: float = math.inf) -> list[Excerpt]:
    """Returns the last lines that these pods wrote in that time, without a previous attempt that wrote the same.

    Equal lines in a row become one, so that an access log does not push an error out of sight."""
    found = []
    for group in groups[:MAX_GROUPS]:
        shown = set()
        for log in (log for log in run.logs if log.pod == meta.key_of(group.pod)):
            lines = [line for line in log.lines if since <= line[0] <= until]
            repeats = [(text, len(list(same))) for text, same in groupby(text for _, text in lines)][-MAX_LINES:]
            texts = tuple(f"{text} [{times} times]" if times > 1 else text for text, times in repeats)
            if lines and (log.container, texts) not in shown:
                shown.add((log.container, texts))
                attempt = ", previous attempt" if log.previous else ""
                title = f"Log of pod {log.pod}, container {log.container}{attempt}, up to {lines[-1][0]:.1f} s"
                found.append(Excerpt(title, texts))
    return found
