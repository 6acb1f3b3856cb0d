"""What has really become of a pod whose kubelet cannot report on it.

A kubelet that goes on without the API restarts containers from its caches, probes them and evicts pods, and its own
decisions say so. One that has started without the API knows no pod and decides nothing, so its restart and the outage
are both causes. `unattended_ends` keeps these causes after the healing.
"""

from typing import NamedTuple

from capstan.why.answer import Condition, Step
from capstan.why.chain import Graph, Link, derived, fault_link
from capstan.why.differences.inquiry import Inquiry
from capstan.why.differences.manifest import place_of, root_at
from capstan.why.evidence import Fault
from capstan.why.indexes.decisions import Noted
from capstan.why.indexes.objects import Object, subject
from capstan.why.unattended_ends import ENDS, STARTS, outage_since_start
from cluster.api import meta, views
from cluster.api.pod_health import container_statuses
from cluster.config.node_hosts import kubelet_of
from cluster.faults.rules import POD

_DOWN = ("container-backoff", "container-kept-down", "container-cannot-start", "container-awaits-api")


class Ending(NamedTuple):
    """How a kubelet ends a whole pod. Where no fault has led to that, the `field` has, and `words` say how."""

    has: str
    field: str = ""
    words: str = ""


_ENDINGS = {
    "pod-evicted-for-pressure": Ending("a pod that its kubelet has evicted"),
    "pod-over-storage-limit": Ending(
        "a pod that its kubelet has evicted", "spec", "{place.pod} has written more than its limit allows"
    ),
    "pod-over-deadline": Ending(
        "a pod that its kubelet has ended", "spec.activeDeadlineSeconds", "{place.pod} may run only for {seconds} s"
    ),
}


class Truth(NamedTuple):
    """`has` says what kind of pod it is, and `links` why. `root` is a field that is a cause beside their faults.

    `restart` is that of its kubelet. It stays a cause although it is over, and a cut has lasted beyond it."""

    has: str
    links: list[Link]
    restart: tuple[Link, ...] = ()
    root: Link | None = None
    condition: Condition | None = None
    """What `has` says of its containers, where that is more than a guess."""


def truth_of(inquiry: Inquiry, pod: Object) -> Truth | None:
    """Returns what has ended the pod, or keeps it from serving or unattended, if its kubelet runs without the API."""
    kubelet, at = kubelet_of(views.pod_node(pod)), inquiry.at
    silent = inquiry.causes.blocked(kubelet, at)
    if views.is_mirror_pod(pod):
        return None
    if not silent:
        # A kubelet asks for its first list with a back-off, and so may still lack it after the healing.
        outage = outage_since_start(inquiry.causes, kubelet, at)
        return _unknown_to_kubelet(inquiry, pod, outage) if outage else None
    if any(inquiry.causes.indexes.processes.downtimes(kubelet, at, at)):
        return _kept_down(inquiry, pod, silent)  # a kubelet that is paused keeps its waits
    for find in (_ended_by_kubelet, _unknown_to_kubelet, _kept_down, _ended_for_good, _unhealthy):
        if truth := find(inquiry, pod, silent):
            return truth
    return None


def restarts_from_caches(inquiry: Inquiry, pod: Object) -> list[Link]:
    """Returns the restarts with which a kubelet has mended the pod, and that it cannot report."""
    causes, at, kubelet = inquiry.causes, inquiry.at, kubelet_of(views.pod_node(pod))
    if views.is_mirror_pod(pod) or not causes.blocked(kubelet, at):
        return []
    reported = {status["name"]: status.get("restartCount", 0) for status in container_statuses(pod)}
    restarts = []
    for name, noted in _latest_of_containers(inquiry, pod).items():
        is_new = noted.decision.rule == "container-restarted" and noted.decision.facts["attempt"] > reported.get(
            name, 0
        )
        if not is_new:
            continue
        if any(causes.indexes.processes.downtimes(kubelet, noted.time, at)) or _own_hits(inquiry, pod, noted):
            return []  # it may be down again
        restarts.append(causes.decided(noted))
    return restarts


def has_unreported_end(inquiry: Inquiry, pod: Object) -> bool:
    """Returns whether the kubelet has ended the pod, or seen a container end, since the pod's last change."""
    indexes = inquiry.causes.indexes
    end = indexes.decisions.last(subject(pod), inquiry.at, *_ENDINGS, *ENDS)
    history = indexes.changes.named(subject(pod), inquiry.at)
    if end is None or history is None:
        return False
    own = [write.time for write in history.writes if write.change.writer == end.host and write.time <= inquiry.at]
    return max(own, default=history.writes[0].time) < end.time


def _latest_of_containers(inquiry: Inquiry, pod: Object) -> dict[str, Noted]:
    """Returns the last start or end of each container, since the pod was created."""
    history = inquiry.causes.indexes.changes.named(subject(pod), inquiry.at)
    names = {status["name"] for status in container_statuses(pod)}
    latest: dict[str, Noted] = {}
    for noted in inquiry.causes.indexes.decisions.back_from(subject(pod), inquiry.at):
        if names <= latest.keys() or (history is not None and noted.time < history.writes[0].time):
            break
        if noted.decision.rule in (*STARTS, *ENDS):
            latest.setdefault(noted.decision.facts["container"], noted)
    return latest


def _ended_by_kubelet(inquiry: Inquiry, pod: Object, silent: list[Link]) -> Truth | None:
    noted = inquiry.causes.indexes.decisions.last(subject(pod), inquiry.at, *_ENDINGS, "pod-admitted")
    if noted is None or noted.decision.rule not in _ENDINGS:
        return None
    ending, link = _ENDINGS[noted.decision.rule], inquiry.causes.decided(noted)
    root = None
    if ending.field and not _has_fault(link):
        place = place_of(inquiry, pod)
        root = root_at(inquiry, place, ending.field, ending.words.format(place=place, **noted.decision.facts))
    is_explained = root is not None or _has_fault(link)
    return Truth(ending.has, [link, *_unreported(inquiry, pod, silent, is_explained=is_explained)], root=root)


def _ended_for_good(inquiry: Inquiry, pod: Object, silent: list[Link]) -> Truth | None:
    """Returns the ends of the containers that the pod's restartPolicy leaves down."""
    latest, links = _latest_of_containers(inquiry, pod), []
    for container in views.containers(pod):
        end = latest.get(container["name"])
        if end is None or end.decision.rule not in ENDS:
            continue
        code = end.decision.facts.get("code")
        policy = views.restart_policy(pod, container["name"], code)
        if policy == "Never" or (policy == "OnFailure" and code == 0):
            links.append(inquiry.causes.decided(end))
    if not links or not has_unreported_end(inquiry, pod):
        return None
    unreported = _unreported(inquiry, pod, silent, is_explained=any(map(_has_fault, links)))
    return Truth("a pod whose container has ended", [*links, *unreported], condition="down")


def _unreported(inquiry: Inquiry, pod: Object, silent: list[Link], *, is_explained: bool) -> list[Link]:
    """The outage has not ended the pod. It is a cause if a controller would act on that end, or no other is known."""
    if is_explained and meta.controller_of(pod) is None:
        return []
    text = f"cannot report that {meta.name_of(pod)} has ended"
    step = Step(inquiry.at, kubelet_of(views.pod_node(pod)), text, "unreported-end", subject(pod), waits=True)
    return [derived(step, silent)]


def _has_fault(link: Link) -> bool:
    return any(cause.fault for cause in Graph([link]).behind([link], with_starts=False))


def _unhealthy(inquiry: Inquiry, pod: Object, silent: list[Link]) -> Truth | None:
    """Returns why a container that runs does not serve."""
    waits = {wait.step.rule: wait for wait in inquiry.causes.holding(subject(pod), inquiry.at)}
    if stopping := waits.get("container-stopping"):
        return Truth("a pod whose container is being stopped", [stopping])
    restarts = restarts_from_caches(inquiry, pod)
    if probing := waits.get("pod-awaits-probe"):
        # With the API, the kubelet would have taken the pod out of its Services.
        return Truth("a pod that does not pass its probe", [*restarts, probing, *silent])
    pause = pause_of(inquiry, pod)
    return Truth("a pod that is paused", [pause], condition="paused") if pause else None


def pause_of(inquiry: Inquiry, pod: Object) -> Link | None:
    """Returns the fault that keeps a container of the pod paused. One that has started since was not met by it."""
    starts = [noted for noted in _latest_of_containers(inquiry, pod).values() if noted.decision.rule in STARTS]
    hits = (fault for start in starts for fault in _own_hits(inquiry, pod, start))
    pause = next((fault for fault in hits if any(effect.kind == "stopped" for effect in fault.effects)), None)
    return None if pause is None else fault_link(pause, POD + meta.key_of(pod))


def _unknown_to_kubelet(inquiry: Inquiry, pod: Object, silent: list[Link]) -> Truth | None:
    causes, at, node = inquiry.causes, inquiry.at, views.pod_node(pod)
    kubelet, decisions, processes = kubelet_of(node), causes.indexes.decisions, causes.indexes.processes
    end, start = processes.last_end(kubelet, at), decisions.last(subject(pod), at, *STARTS)
    if end is None or start is None:
        return None
    known = decisions.last(subject(pod), at, "pod-admitted", *STARTS)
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
    return Truth(
        has,
        [*hits, derived(step, [restart, *silent])],
        (restart,),
        condition="not running" if reboots or hits else None,
    )


def _kept_down(inquiry: Inquiry, pod: Object, silent: list[Link]) -> Truth | None:
    """The outage is a cause only if the start needs the API. A back-off would be as long without the outage."""
    waits = [wait for wait in inquiry.causes.holding(subject(pod), inquiry.at) if wait.step.rule in _DOWN]
    if not waits:
        return None
    needs_api = any(wait.step.rule == "container-awaits-api" for wait in waits)
    return Truth("a pod whose container is down", [*waits, *silent] if needs_api else waits, condition="down")


def _own_hits(inquiry: Inquiry, pod: Object, start: Noted) -> list[Fault]:
    """Returns those of the later hits that concern the container which has started."""
    return [fault for fault in _hits_after(inquiry, pod, start) if fault.may_hit(start.decision.facts["container"])]


def _hits_after(inquiry: Inquiry, pod: Object, start: Noted) -> list[Fault]:
    """Returns the faults that have killed a container of the pod since that start, or that keep one paused."""
    hits = []
    for fault in inquiry.causes.indexes.faults_on_subject(subject(pod)):
        kinds = {effect.kind for effect in fault.effects}
        has_killed = "ended" in kinds and start.time < fault.since <= inquiry.at
        is_held = fault.is_in_force(inquiry.at) and POD + meta.key_of(pod) not in fault.returned(inquiry.at)
        is_pausing = "stopped" in kinds and is_held and start.time < fault.since
        if has_killed or is_pausing:
            hits.append(fault)
    return hits
