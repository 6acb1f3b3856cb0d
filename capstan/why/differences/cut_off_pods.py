"""What has really become of a pod whose kubelet cannot report on it.

A kubelet that goes on without the API restarts containers from its caches, and its own decisions say so. One that has
started without the API knows no pod and decides nothing, so its restart and the outage are both causes.
"""

from typing import NamedTuple

from capstan.why.answer import Step
from capstan.why.chain import Link, derived, fault_link
from capstan.why.differences.inquiry import Inquiry
from capstan.why.evidence import Fault
from capstan.why.indexes.decisions import Noted
from capstan.why.indexes.objects import Object, subject
from cluster.api import meta, views
from cluster.config.node_hosts import kubelet_of

_STARTS = ("container-started", "container-restarted")
_DOWN = ("container-backoff", "container-kept-down", "container-cannot-start", "container-awaits-api")


class Truth(NamedTuple):
    """`has` says what kind of pod it is, and `links` why.

    `restart` is that of its kubelet. It stays a cause although it is over, and a cut has lasted beyond it."""

    has: str
    links: list[Link]
    restart: tuple[Link, ...] = ()


def truth_of(inquiry: Inquiry, pod: Object) -> Truth | None:
    """Returns what keeps a container of the pod down or unattended, if its kubelet runs without the API."""
    silent = inquiry.causes.blocked(kubelet_of(views.pod_node(pod)), inquiry.at)
    if not silent or views.is_mirror_pod(pod):
        return None
    return _unknown_to_kubelet(inquiry, pod, silent) or _kept_down(inquiry, pod, silent)


def restart_from_caches(inquiry: Inquiry, pod: Object, since: float) -> Link | None:
    """Returns the restart with which a kubelet that has no API has mended the pod after that time."""
    causes, at, kubelet = inquiry.causes, inquiry.at, kubelet_of(views.pod_node(pod))
    restart = causes.indexes.decisions.last(subject(pod), at, *_STARTS, "container-exited", "container-stopped")
    if restart is None or restart.decision.rule != "container-restarted" or restart.time <= since:
        return None
    if not causes.blocked(kubelet, restart.time) or not causes.blocked(kubelet, at):
        return None
    if any(causes.indexes.processes.downtimes(kubelet, restart.time, at)):
        return None
    if causes.holding(subject(pod), at) or _hits_after(inquiry, pod, restart):
        return None
    return causes.decided(restart)


def _unknown_to_kubelet(inquiry: Inquiry, pod: Object, silent: list[Link]) -> Truth | None:
    causes, at, node = inquiry.causes, inquiry.at, views.pod_node(pod)
    kubelet, decisions, processes = kubelet_of(node), causes.indexes.decisions, causes.indexes.processes
    end, start = processes.last_end(kubelet, at), decisions.last(subject(pod), at, *_STARTS)
    if end is None or start is None or any(processes.downtimes(kubelet, at, at)):
        return None
    known = decisions.last(subject(pod), at, "pod-admitted", *_STARTS)
    if known is not None and known.time >= end.until:
        return None
    reboots = [each for each in processes.downtimes(kubelet, start.time, at) if each.event == "poweroff"]
    hits = [fault_link(fault) for fault in _hits_after(inquiry, pod, start)]
    if reboots:
        has, work = f"a pod that has ended with {node} and is not started again", "does not start"
        restart, hits = causes.started(kubelet, reboots[0].until), []
    else:
        has, work = "a pod that is neither probed nor restarted", "neither probes nor restarts"
        restart = causes.started(kubelet, at)
    if hits:
        has = "a pod whose container is down and is not restarted"
    text = f"{work} {meta.name_of(pod)}, since it has had no list of its pods since its own start"
    step = Step(at, kubelet, text, "awaits-pod-list", subject(pod), waits=True)
    return Truth(has, [*hits, derived(step, [restart, *silent])], (restart,))


def _kept_down(inquiry: Inquiry, pod: Object, silent: list[Link]) -> Truth | None:
    """The outage is a cause only if the start needs the API. A back-off would be as long without the outage."""
    waits = [wait for wait in inquiry.causes.holding(subject(pod), inquiry.at) if wait.step.rule in _DOWN]
    if not waits:
        return None
    needs_api = any(wait.step.rule == "container-awaits-api" for wait in waits)
    return Truth("a pod whose container is down", [*waits, *silent] if needs_api else waits)


def _hits_after(inquiry: Inquiry, pod: Object, start: Noted) -> list[Fault]:
    """Returns the faults that have killed a container of the pod since that start, or that keep one paused."""
    hits = []
    for fault in inquiry.causes.indexes.faults_on_subject(subject(pod)):
        kinds = {effect.kind for effect in fault.effects}
        has_killed = "ended" in kinds and start.time < fault.since <= inquiry.at
        is_pausing = "stopped" in kinds and fault.is_in_force(inquiry.at) and start.time < fault.since
        if has_killed or is_pausing:
            hits.append(fault)
    return hits
