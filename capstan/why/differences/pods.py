"""Compares a pod with one that is ready on a node, and many pods at once."""

from collections.abc import Hashable, Iterable, Sequence
from dataclasses import replace

from capstan.why.answer import Claim, Step
from capstan.why.chain import Link, Part, derived, fault_link
from capstan.why.differences import containers
from capstan.why.differences.broken_nodes import route_of
from capstan.why.differences.cut_off_pods import has_unreported_end, pause_of, restarts_from_caches, truth_of
from capstan.why.differences.inquiry import Comparison, Inquiry
from capstan.why.differences.manifest import (
    Place,
    in_namespace,
    missing,
    place_of,
    root_at,
    root_at_volumes,
)
from capstan.why.differences.placement import lost_labels, without_node
from capstan.why.indexes.ledger import LOSSES
from capstan.why.indexes.objects import Object, subject
from capstan.why.obstacles import instant
from capstan.why.states.objects import awaiting_verdict, object_state
from cluster.api import meta, views
from cluster.api.core.volume_views import claims_of, uses_claim
from cluster.api.pod_health import container_statuses
from cluster.base.wording import listed
from cluster.config.node_hosts import kubelet_of
from cluster.world.cpu.shortage import SHORT

_TAINTS_OF_READINESS = ("node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable")
_MAX_GROUPS = 8
"""Pods that look alike form a group, and one of each of the largest groups is examined."""
_WANTS, _UNREADY = "a ready pod", "one that is not ready"
_WAITS_FOR_API = ("awaits-kubelet", "container-awaits-api")
_ENDED_BY = {
    "DeadlineExceeded": ("spec.activeDeadlineSeconds", "{place.pod} may run only for {activeDeadlineSeconds} s"),
    "NodeAffinity": ("spec.nodeName", "{place} is pinned to {nodeName}, whose kubelet has rejected it ({message})"),
}


def compare_pod(inquiry: Inquiry, pod: Object) -> Comparison:
    state, name = object_state(inquiry.causes, subject(pod), inquiry.at), meta.name_of(pod)
    links = state.waits or state.history
    if views.pod_terminal(pod) and (root := _lost_label(inquiry, pod)):
        return Comparison(
            state.text, [Part(_WANTS, "one that its kubelet has rejected", links, root, is_beside_fault=True)]
        )
    if views.pod_phase(pod) == "Succeeded":
        return Comparison(state.text)
    if not views.pod_node(pod):
        return Comparison(f"{name} stays Pending", without_node(inquiry, pod, state.waits))
    if views.pod_phase(pod) == "Failed":
        return Comparison(state.text, [_with_route(inquiry, pod, _failed(inquiry, pod, links))])
    if not views.pod_ready(pod):
        return Comparison(state.text, [_with_route(inquiry, pod, _unready(inquiry, pod, links))])
    if not truth_of(inquiry, pod) and (restarts := restarts_from_caches(inquiry, pod)):
        text = f"{name} runs on {views.pod_node(pod)} without the API, after a container was restarted"
        return Comparison(text, [Part(_WANTS, "one with a restart that the API lacks", restarts, is_remark=True)])
    if belief := _belief(inquiry, pod):
        return Comparison(f"The API shows {name} as ready, but it is {belief.has}", [belief])
    if eviction := _coming_eviction(inquiry, pod):
        return eviction
    # A master's program exits only while a fault lasts, so its past exits promise no further one.
    is_looping = containers.is_looping(inquiry, pod) and not views.is_mirror_pod(pod)
    if is_looping and (fault := _fault(inquiry, pod, _last_end(inquiry, pod), is_looping=True)):
        return Comparison(
            f"{name} is ready now, but keeps restarting", [replace(fault, has="a pod that keeps restarting")]
        )
    return Comparison(state.text, [Part(_WANTS, "a pod that is slow", state.waits)] if state.waits else ())


def _with_route(inquiry: Inquiry, pod: Object, part: Part) -> Part:
    """A pod that has a mistake of its own, or is only starting, would be no better off on another node."""
    found = None if part.root or part.is_under_way else route_of(inquiry, pod)
    return part if found is None else replace(part, route=found[0], context=[*part.context, *found[1]])


def _lost_label(inquiry: Inquiry, pod: Object) -> Link | None:
    """Returns the change of its node's labels for which a kubelet has rejected the pod.

    The pod's status does not tell, since a rejected pod whose containers exit with 0 has succeeded without a reason."""
    rejection = inquiry.causes.indexes.decisions.last(subject(pod), inquiry.at, "pod-rejected")
    if rejection is None or rejection.decision.facts["reason"] != "NodeAffinity":
        return None
    then = inquiry.earlier(rejection.time) or inquiry  # the label may be back by now
    node = then.objects.get("Node", "", views.pod_node(pod))
    if node is None or views.node_matches(pod, node):
        return None
    return lost_labels(then, place_of(inquiry, pod), pod, [node])


def _coming_eviction(inquiry: Inquiry, pod: Object) -> Comparison | None:
    """The end of a toleration's wait is not recorded, so the wait counts only while the node has its taint."""
    waits = inquiry.causes.indexes.decisions.holding(subject(pod), inquiry.at)
    wait = next((each for each in waits if each.decision.rule == "taint-tolerated"), None)
    node = inquiry.objects.get("Node", "", views.pod_node(pod))
    if wait is None or node is None:
        return None
    key, seconds = wait.decision.facts["taint"], wait.decision.facts["seconds"]
    left = wait.time + seconds - inquiry.at
    if left < 0 or views.eviction_delay(views.taints(node), views.tolerations(pod)) is None:
        return None
    if key in _TAINTS_OF_READINESS and views.node_ready(node):
        return None  # the node controller is about to remove it
    place = place_of(inquiry, pod)
    text = f"{meta.name_of(node)} has the taint {key}:NoExecute, which {place} tolerates only for {seconds:g} s"
    root = root_at(inquiry, Place(node), "spec.taints", text, subject(place.owner), "request")
    link = inquiry.causes.waiting(wait, instant(inquiry.at))
    part = Part("a pod that stays", f"a pod that will be evicted in {left:.0f} s", [link], root)
    return Comparison(f"{meta.name_of(pod)} is ready, but will be evicted in {left:.0f} s", [part])


def parts_of_pods(inquiry: Inquiry, pods: Iterable[Object]) -> list[Part]:
    groups: dict[Hashable, list[Object]] = {}
    # A headline may have room for only one of the pods that are short of CPU, so the slowest comes first.
    for pod in sorted(pods, key=lambda pod: _cpu_delay(inquiry, pod), reverse=True):
        groups.setdefault(_likeness(inquiry, pod), []).append(pod)
    troubled = [group for likeness, group in groups.items() if likeness is not None]
    largest = sorted(troubled, key=len, reverse=True)[:_MAX_GROUPS]
    parts = []
    for group in largest:
        losses = _replaced_by(inquiry, group[0])
        parts += [
            replace(part, count=len(group), losses=[*part.losses, *losses]) for part in inquiry.parts_of(group[:1])
        ]
    return parts


def _cpu_delay(inquiry: Inquiry, pod: Object) -> float:
    waits = inquiry.causes.indexes.decisions.holding(subject(pod), inquiry.at)
    return max((float(wait.decision.facts["seconds"]) for wait in waits if wait.decision.rule == SHORT), default=0.0)


def _replaced_by(inquiry: Inquiry, pod: Object) -> list[Link]:
    """Returns the loss for which a pod is to make up, as long as it has never been ready.

    The loss of a pod that has not been ready either has changed nothing."""
    history = inquiry.causes.indexes.changes.named(subject(pod), inquiry.at)
    if history is None or history.last(inquiry.at, "ready"):
        return []
    room = inquiry.causes.indexes.ledger.room_for.get(history.writes[0])
    if room is None or not room.touches(LOSSES):
        return []
    lost = inquiry.causes.indexes.changes.history_of(room)
    has_served = any(write.change.aspects.get("ready") for write in lost.writes)
    return inquiry.causes.written(room) if has_served else []


def _likeness(inquiry: Inquiry, pod: Object) -> Hashable:
    """Returns None for a pod that needs no closer look."""
    indexes, node = inquiry.causes.indexes, views.pod_node(pod)
    is_touched = bool(indexes.faults_on_subject(subject(pod)) or indexes.decisions.holding(subject(pod), inquiry.at))
    if (node, "is troubled") not in inquiry.memory:
        kubelet = kubelet_of(node)
        downtime = indexes.processes.last_end(kubelet, inquiry.at)
        inquiry.memory[node, "is troubled"] = bool(node and (downtime or inquiry.causes.blocked(kubelet, inquiry.at)))
    troubled_node = node if inquiry.memory[node, "is troubled"] else ""
    has_ended = bool(troubled_node) and has_unreported_end(inquiry, pod)
    if views.pod_ready(pod):
        is_suspect = is_touched or has_ended or views.pod_restarts(pod) > 1
        return (subject(pod) if is_suspect else troubled_node) or None
    states = (state for status in container_statuses(pod) for state in (status.get("state") or {}).items())
    reasons = tuple(details.get("reason", state) for state, details in states)
    pinned = "" if node else str((pod["spec"].get("affinity") or {}).get("nodeAffinity"))
    owner = (meta.controller_of(pod) or {}).get("uid")
    return owner, bool(node), troubled_node, has_ended, pinned, views.pod_phase(pod), reasons, tuple(claims_of(pod))


def _fault(inquiry: Inquiry, pod: Object, links: Sequence[Link], *, is_looping: bool) -> Part | None:
    faults = (container.fault(is_looping=is_looping) for container in containers.containers_of(inquiry, pod, links))
    return next(filter(None, faults), None)


def _last_end(inquiry: Inquiry, pod: Object) -> list[Link]:
    ends = ("container-exited", "container-oom-victim", "container-lost")
    end = inquiry.causes.indexes.decisions.last(subject(pod), inquiry.at, *ends)
    return [inquiry.causes.decided(end)] if end else []


def _failed(inquiry: Inquiry, pod: Object, links: Sequence[Link]) -> Part:
    status, place = pod.get("status") or {}, place_of(inquiry, pod)
    reason = status.get("reason") or ""
    if not reason:
        return _fault(inquiry, pod, links, is_looping=False) or Part(_WANTS, "one that has failed", links)
    field, words = _ENDED_BY.get("NodeAffinity" if reason.startswith(("OutOf", "NodePorts")) else reason, ("", ""))
    if reason == "Evicted" and inquiry.causes.indexes.decisions.last(
        subject(pod), inquiry.at, "pod-over-storage-limit"
    ):
        field, words = "spec", "{place.pod} has written more than its limit allows ({message})"
    if not field:
        return Part(_WANTS, "one that has failed", links)
    text = words.format_map({**pod["spec"], "place": place, "message": status.get("message") or reason})
    return Part(_WANTS, "one that has failed", links, root_at(inquiry, place, field, text))


def _unready(inquiry: Inquiry, pod: Object, links: Sequence[Link]) -> Part:
    place, node, has = place_of(inquiry, pod), f"Node/{views.pod_node(pod)}", _UNREADY
    waits = {link.step.rule: link.step for link in links if link.step.waits}
    if inquiry.objects.lacks(node) and inquiry.causes.indexes.changes.named(node, inquiry.at) is None:
        return missing(inquiry, place, "spec.nodeName", node, has)
    if waits.keys() & _WAITS_FOR_API:
        return _without_api(inquiry, pod, links)
    if "volume-attached-elsewhere" in waits and (use := next(claims_of(pod), None)):
        return _attached_elsewhere(inquiry, pod, use.claim, waits["volume-attached-elsewhere"].facts["node"], links)
    if "pod-awaits-volume" in waits:
        return _without_volume(inquiry, pod, waits["pod-awaits-volume"].facts["message"], links)
    is_looping = containers.is_looping(inquiry, pod)
    found = _fault(inquiry, pod, [*(_last_end(inquiry, pod) if is_looping else ()), *links], is_looping=is_looping)
    delays = (container.delay() for container in containers.containers_of(inquiry, pod, links))
    if found := found or next(filter(None, delays), None):
        return found
    gates = (gate["conditionType"] for gate in pod["spec"].get("readinessGates") or ())
    if closed := [gate for gate in gates if (meta.condition(pod, gate) or {}).get("status") != "True"]:
        text = f"{place} has the readiness gate {listed(closed)}, and nothing has set that condition"
        return Part(_WANTS, has, links, root_at(inquiry, place, "spec.readinessGates", text))
    starting = Part(_WANTS, "one that is starting", links)
    return starting if waits else inquiry.pending(starting, kubelet_of(views.pod_node(pod)), pod)


def _without_api(inquiry: Inquiry, pod: Object, links: Sequence[Link]) -> Part:
    truth = truth_of(inquiry, pod)
    if truth is not None:
        return Part(_WANTS, _UNREADY, [*links, *truth.links], truth.root, is_beside_fault=True, losses=truth.restart)
    # A crash that the kubelet has mended matters for the pod itself, and takes nothing from its workload.
    restarts = restarts_from_caches(inquiry, pod) if inquiry.is_about(pod) else []
    return Part(_WANTS, _UNREADY, links, losses=restarts)


def _attached_elsewhere(inquiry: Inquiry, pod: Object, claim: str, holder: str, links: Sequence[Link]) -> Part:
    """While a pod on the holder needs the volume, no fault of that node makes a difference."""
    on_holder = (each for each in inquiry.objects.list("Pod", meta.namespace_of(pod)) if views.pod_node(each) == holder)
    is_needed = any(uses_claim(each, claim) and views.is_pod_active(each) for each in on_holder)
    if not is_needed and (detaching := _awaiting_detach(inquiry, pod, holder)):
        return Part(_WANTS, _UNREADY, [detaching, *links])
    place = place_of(inquiry, pod)
    text = f"{place} needs the claim {claim}, whose volume only one node can have, and {holder} has it"
    root = root_at_volumes(inquiry, place, text, in_namespace("PersistentVolumeClaim", pod, claim))
    return Part(_WANTS, _UNREADY, links, root, is_certain=is_needed)


def _awaiting_detach(inquiry: Inquiry, pod: Object, holder: str) -> Link | None:
    silent = inquiry.causes.blocked(kubelet_of(holder), inquiry.at)
    text = f"detaches the volume from {holder} only when its kubelet has unmounted it, or by force after a timeout"
    step = Step(inquiry.at, "controller-manager", text, "awaits-detach", subject(pod), waits=True)
    return derived(step, silent) if silent else None


def _without_volume(inquiry: Inquiry, pod: Object, message: str, links: Sequence[Link]) -> Part:
    place = place_of(inquiry, pod)
    references = list(containers.volume_references(pod, place))
    if found := containers.unmet_reference(inquiry, place, references, links):
        return found
    if any(claims_of(pod)):
        work = f"attach the volumes of {meta.name_of(pod)}"
        return Part(_WANTS, "one without its volume", [*inquiry.without_manager(work, pod), *links])
    text = f"a volume of {place} cannot be mounted ({message})"
    return containers.unreadable_reference(inquiry, place, references, "spec.volumes", text, links)


# ── where the API is behind the truth ────────────────────────────────────────────────────────────────────────


def _belief(inquiry: Inquiry, pod: Object) -> Part | None:
    """Returns why a pod that the API shows as ready is not, or may not be."""
    causes, at, name, node = inquiry.causes, inquiry.at, meta.name_of(pod), views.pod_node(pod)
    history = causes.indexes.changes.named(subject(pod), at)
    readiness = history and history.last(at, "ready")
    if readiness and at <= readiness.time:
        return None
    restart = causes.indexes.decisions.last(subject(pod), at, "container-started", "container-restarted")
    since = readiness.time if readiness else at
    if restart is not None:
        since = max(since, restart.time)
    silent = causes.blocked(kubelet_of(node), at)
    step = Step(at, "apiserver", f"still shows {name} on {node} as ready", "stale-status", subject(pod), waits=True)
    claims = [Claim(subject(pod), "ready", at)]
    if found := truth_of(inquiry, pod):
        claims += [Claim(subject(pod), found.condition, at)] if found.condition else []
        part = Part(_WANTS, found.has, [derived(step, found.links)], found.root, is_beside_fault=True, is_belief=True)
        return replace(part, losses=found.restart, context=silent, claims=claims)
    if off := causes.indexes.processes.faults_on(node, since, at, "powered off"):
        has, truth = f"a pod that has ended with {node}", [fault_link(off[0], node), *silent]
        claims.append(Claim(subject(pod), "down", at))
    elif silent:
        has, truth = f"a pod that may not be ready, since the kubelet of {node} is silent", silent
    else:
        pause = pause_of(inquiry, pod)
        if pause is None:
            return None
        has, truth = "a pod that is paused", [pause]
        claims.append(Claim(subject(pod), "paused", at))
    unnoticed = awaiting_verdict(causes, node, subject(pod), at) if silent else []
    is_guess = bool(silent) and not off
    waits = [] if silent else causes.holding(subject(pod), at)  # as for the grace period after a failed probe
    links = [derived(step, [*truth, *unnoticed, *waits])]
    return Part(_WANTS, has, links, is_belief=True, is_guess=is_guess, claims=claims)
