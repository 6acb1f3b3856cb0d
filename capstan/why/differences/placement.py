"""Why a pod has no node. The scheduler's own filters say what each node has against it."""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import islice
from typing import NamedTuple

from capstan.why.answer import Root, Step
from capstan.why.causes import MAX_ALIKE
from capstan.why.chain import Link, Part, derived
from capstan.why.differences.containers import volume_field
from capstan.why.differences.inquiry import Inquiry
from capstan.why.differences.manifest import (
    Place,
    in_namespace,
    missing,
    place_of,
    root_at,
    root_at_volumes,
)
from capstan.why.differences.stale_taints import awaiting_removal
from capstan.why.indexes.changes import Write
from capstan.why.indexes.objects import Object, subject
from capstan.why.indexes.returns import CORDON
from capstan.why.words import title
from cluster.api import meta, views
from cluster.api.core.volume_views import claims_of, is_bound, reachable_from
from cluster.base.wording import listed
from cluster.config.node_hosts import kubelet_of
from cluster.journal.decisions.values import Decision
from cluster.journal.decisions.words import sentence
from cluster.scheduler import filters
from cluster.scheduler.infos import NodeInfo, PodInfo
from cluster.scheduler.pod_filters import PodFilters
from cluster.scheduler.remedies import Refused
from cluster.scheduler.snapshot import Snapshot

_WANTS, _HAS = "a node", "none"
_CLOSING = ("NodeUnschedulable", "TaintToleration")
_MOST_CLOSED = 8
_MOST_LABEL_WRITES = 5
"""The search for the write that has removed a label goes back through so many. Each costs a view of all objects."""
_REFUSED = ("pod-unschedulable", "pod-blocked", "pod-awaits-claims", "pod-awaits-room", "pod-gated")


@dataclass(frozen=True, slots=True)
class Case:
    """A pod, and the nodes that one filter refuses for `reason`. `refused` is about the first of these."""

    inquiry: Inquiry
    pod: Object
    place: Place
    nodes: Sequence[NodeInfo]
    reason: str
    refused: Refused
    no_node: str
    """These words say that no node fits, or none of those that are neither cordoned nor tainted."""

    def root(self, field: str, text: str, other: str = "") -> Link:
        return root_at(self.inquiry, self.place, field, text, other)


def without_node(inquiry: Inquiry, pod: Object, links: Sequence[Link]) -> list[Part]:
    place, spec = place_of(inquiry, pod), pod["spec"]
    if gates := [gate["name"] for gate in spec.get("schedulingGates") or ()]:
        root = root_at(inquiry, place, "spec.schedulingGates", f"{place} has the scheduling gate {listed(gates)}")
        return [Part(_WANTS, _HAS, links, root, is_certain=True)]
    scheduler = spec.get("schedulerName") or "default-scheduler"
    if inquiry.causes.indexes.decisions.last(subject(pod), inquiry.at, *_REFUSED) is None:
        if scheduler != "default-scheduler":
            text = f"{place} asks for the scheduler {scheduler}, and none of that name has placed its pod"
            return [Part(_WANTS, _HAS, (), root_at(inquiry, place, "spec.schedulerName", text))]
        if links:
            return _without_scheduler(inquiry, pod, place, links)
        if meta.condition(pod, "PodScheduled") is None:  # Kubernetes' own scheduler sets only the condition
            return [inquiry.pending(Part(_WANTS, _HAS), "scheduler", pod)]
    if any(link.step.rule == "awaits-leader" for link in links):
        return _without_scheduler(inquiry, pod, place, links)
    if any(link.step.rule == "pod-awaits-room" for link in links):
        return [Part(_WANTS, _HAS, links)]
    return _of_claims(inquiry, pod, place, links) or _of_filters(inquiry, pod, place, links)


def _without_scheduler(inquiry: Inquiry, pod: Object, place: Place, links: Sequence[Link]) -> list[Part]:
    """A scheduler that is missing is no cause if the manifest leaves the pod no node, and no room can be made."""
    parts = [] if pod["spec"].get("priority") or any(claims_of(pod)) else _of_filters(inquiry, pod, place, ())
    is_own_mistake = all(part.root and part.root.root and part.root.root.kind == "manifest" for part in parts)
    return parts if parts and is_own_mistake else [Part(_WANTS, _HAS, links)]


def _of_claims(inquiry: Inquiry, pod: Object, place: Place, links: Sequence[Link]) -> list[Part]:
    for use in claims_of(pod):
        name = in_namespace("PersistentVolumeClaim", pod, use.claim)
        claim, field = inquiry.objects.named(name), volume_field(place, use.volume)
        if claim is None and field and not use.ephemeral:
            return [missing(inquiry, place, f"{field}.persistentVolumeClaim.claimName", name, _HAS, links)]
        if claim is not None and (meta.deleting(claim) or not is_bound(claim)):
            if parts := [part for part in inquiry.parts_of([claim]) if not part.is_under_way]:
                return [replace(part, links=[*part.links, *links]) for part in parts]
    return []


def snapshot_of(inquiry: Inquiry) -> Snapshot:
    if Snapshot not in inquiry.memory:
        snapshot = inquiry.memory[Snapshot] = Snapshot(inquiry.objects)
        for node in inquiry.objects.list("Node"):
            snapshot.set_node(node)
        for pod in inquiry.objects.list("Pod"):
            snapshot.set_pod(pod)
    found: Snapshot = inquiry.memory[Snapshot]
    return found


def _of_filters(inquiry: Inquiry, pod: Object, place: Place, links: Sequence[Link]) -> list[Part]:
    """Each filter is a part. Nodes that would do if they were open come first, and then the largest group.

    A filter that refuses an open node is a root even if a fault has closed another node, since mending either helps."""
    snapshot, info = snapshot_of(inquiry), PodInfo.of(pod)
    check = PodFilters(info, snapshot)
    nodes = [snapshot.nodes[name] for name in info.only_nodes or snapshot.names if name in snapshot.nodes]
    by_filter = {} if check.blocked else _refusing_filters(nodes, check)
    closings = _closings(inquiry, info, [node for plugin in _CLOSING for node, _ in by_filter.get(plugin, ())])
    if by_filter:
        links = [_kept_up_by(_with_reasons(link, nodes, check), closings) for link in links]
        links += _lasting_pressure(inquiry, links)
    closed = {node.name for node in nodes if _is_closed(info, node)}
    no_node = "no node" if by_filter.keys().isdisjoint(_CLOSING) else "no schedulable node"
    plugins = sorted(by_filter, key=lambda name: (name not in _CLOSING, -len(by_filter[name])))
    parts = []
    for plugin in filter(_ROOTS.__contains__, plugins):
        group = sorted(by_filter[plugin], key=lambda refusal: refusal[0].name in closed)
        first, reason = group[0]
        is_open = first.name not in closed
        if not is_open and plugin not in _CLOSING and plugins[0] in _CLOSING:
            continue
        case = Case(
            inquiry, pod, place, [node for node, _ in group], reason, Refused(info, first, snapshot, check), no_node
        )
        alike = _at_other_nodes(case, _ROOTS[plugin]) if plugin in _CLOSING else ()
        part = Part(_WANTS, _HAS, links, _ROOTS[plugin](case), is_beside_fault=is_open)
        parts.append(replace(part, alike=alike, context=closings.others))
    return parts or [Part(_WANTS, _HAS, links)]


def _at_other_nodes(case: Case, root_of: Callable[[Case], Link]) -> list[Link]:
    """Each node was closed by a write of its own."""
    firsts = range(1, min(len(case.nodes), MAX_ALIKE))
    return [root_of(replace(case, nodes=[*case.nodes[first:], *case.nodes[:first]])) for first in firsts]


def _with_reasons(link: Link, nodes: Sequence[NodeInfo], check: PodFilters) -> Link:
    """Completes the scheduler's step. Where it names a closed node, it has recorded no reasons for the others."""
    step = link.step
    if step.rule != "pod-unschedulable" or not step.facts.get("others"):
        return link
    reasons = Counter[str]()
    for node in nodes:
        if node.name not in step.facts["closed"]:
            # The scheduler stops at the first filter that refuses a node.
            reasons.update(next((why for _, why in check.each(node) if why), ()))
    if not reasons:
        return link
    facts = {**step.facts, "reasons": dict(reasons.most_common())}
    text = sentence(Decision(step.subject, step.rule, facts))
    return replace(link, step=replace(step, text=text, facts=facts))


class _Closings(NamedTuple):
    """The writes that keep closed the nodes which would do. Of several for one node, the `decisive` one has evicted
    its pods, or else came first. To undo only one of the `others` would change nothing."""

    decisive: list[Link]
    others: list[Link]


def _closings(inquiry: Inquiry, pod: PodInfo, nodes: Sequence[NodeInfo]) -> _Closings:
    changes, found = inquiry.causes.indexes.changes, _Closings([], [])
    for node in (each.obj or {} for each in nodes[:_MOST_CLOSED]):
        name, revision, tolerations = subject(node), meta.revision_of(node), views.tolerations(pod.obj)
        taints = [taint for taint in views.taints(node) if views.untolerated_taint([taint], tolerations)]
        by_key = {taint["key"]: changes.tainting(name, revision, taint["key"]) for taint in taints}
        cordon = changes.last(name, revision, "spec") if views.node_unschedulable(node) else None
        if cordon is not None:  # a controller manager may not have added its taint
            by_key.setdefault(CORDON, cordon)
        evicting = {taint["key"] for taint in views.taints(node) if taint["effect"] == "NoExecute"}
        if cordon is not None and _is_of_drain(inquiry, cordon):
            evicting.add(CORDON)
        writes = sorted((key not in evicting, write.time, key) for key, write in by_key.items() if write is not None)
        links = _keeping_closed(inquiry, node, {key: by_key[key] for *_, key in writes})
        found.decisive.extend(links[:1])
        found.others.extend(links[1:])
    return found


def _keeping_closed(inquiry: Inquiry, node: Object, writes: Mapping[str, Write | None]) -> list[Link]:
    """A manager that does not work is the cause only if it could open the node, by taking off all these taints."""
    stale = {key: awaiting_removal(inquiry, node, key) for key in writes}
    lasting = (key for key in writes if not stale[key])
    links = [link for key in lasting for link in inquiry.causes.closing(subject(node), key, writes[key], inquiry.at)]
    return links or next(iter(stale.values()), [])


def _is_of_drain(inquiry: Inquiry, cordon: Write) -> bool:
    fault = inquiry.causes.indexes.fault_behind(cordon)
    return fault is not None and any(effect.kind == "evicted" for effect in fault.effects)


def _kept_up_by(link: Link, closings: _Closings) -> Link:
    """The scheduler has recorded the nodes that were closed when it last tried, also those that would not do."""
    if link.step.rule != "pod-unschedulable" or not link.step.facts.get("closed"):
        return link
    return replace(link, causes=lambda: closings.decisive)


def _lasting_pressure(inquiry: Inquiry, links: Sequence[Link]) -> list[Link]:
    """A kubelet records no wait for the end of a pressure, which outlasts the shortage."""
    refusals = (link.step for link in links if link.step.rule == "pod-unschedulable")
    closed = (pair for step in refusals for pair in step.facts.get("closed", {}).items())
    text = "reports the pressure until the shortage has been over for its evictionPressureTransitionPeriod"
    pressed = (
        (inquiry.objects.get("Node", "", node), node, taint) for node, taint in closed if taint.endswith("-pressure")
    )
    kubelets = [
        kubelet_of(name) for node, name, taint in pressed if not (node and awaiting_removal(inquiry, node, taint))
    ]
    return [derived(Step(inquiry.at, kubelet, text, "pressure-lasts")) for kubelet in kubelets]


def _is_closed(pod: PodInfo, node: NodeInfo) -> bool:
    untolerated = views.untolerated_taint(node.hard_taints, views.tolerations(pod.obj))
    return bool(filters.node_unschedulable(pod, node) or untolerated)


def _refusing_filters(nodes: Sequence[NodeInfo], check: PodFilters) -> dict[str, list[tuple[NodeInfo, str]]]:
    """Returns the nodes by the filter that matters for each, with its reason, or nothing if one of them fits.

    A node that the pod does not select counts only if all that it selects are closed."""
    by_filter: dict[str, list[tuple[NodeInfo, str]]] = {}
    for node in nodes:
        reasons = {plugin: why[0] for plugin, why in check.each(node) if why}
        if not reasons:
            return {}
        plugin = min(reasons, key=lambda name: (name != "NodeAffinity", name in _CLOSING))
        by_filter.setdefault(plugin, []).append((node, reasons[plugin]))
    if by_filter.keys() - {"NodeAffinity", *_CLOSING}:
        by_filter.pop("NodeAffinity", None)
    return by_filter


# ── the root behind each filter ──────────────────────────────────────────────────────────────────────────────


def _cordoned(case: Case) -> Link:
    names = sorted(node.name for node in case.nodes)
    text = f"{listed(names)} {'is' if len(names) == 1 else 'are'} cordoned, and no other node fits"
    node = Place(case.nodes[0].obj or {})
    return root_at(case.inquiry, node, "spec.unschedulable", text, subject(case.place.owner), "request")


def _tainted(case: Case) -> Link:
    nodes = [node.obj or {} for node in case.nodes]
    return untolerated(case.inquiry, case.place, nodes, views.tolerations(case.pod))


def untolerated(inquiry: Inquiry, place: Place, nodes: Sequence[Object], tolerations: Sequence[Object]) -> Link:
    taint = views.untolerated_taint(views.taints(nodes[0]), tolerations) or {}
    names = [
        meta.name_of(node) for node in nodes if any(each["key"] == taint.get("key") for each in views.taints(node))
    ]
    shown = f"{taint.get('key')}{'=' + taint['value'] if taint.get('value') else ''}:{taint.get('effect')}"
    have = "has" if len(names) == 1 else "have"
    text = f"{listed(sorted(names))} {have} the taint {shown}, which {place} does not tolerate"
    return root_at(inquiry, Place(nodes[0]), "spec.taints", text, subject(place.owner), "request")


def _unselected(case: Case) -> Link:
    return unselected(
        case.inquiry, case.place, case.pod, [node.obj or {} for node in case.nodes], f"{case.no_node} has"
    )


def unselected(inquiry: Inquiry, place: Place, pod: Object, nodes: Sequence[Object], lack: str) -> Link:
    """The root is at the node if that had the labels until they were changed."""
    if root := lost_labels(inquiry, place, pod, nodes):
        return root
    wanted = pod["spec"].get("nodeSelector") or {}
    has_labels = any(wanted.items() <= meta.labels_of(node).items() for node in nodes)
    field = "spec.affinity.nodeAffinity" if has_labels else "spec.nodeSelector"
    return root_at(inquiry, place, field, f"{place} asks for nodes with {_unmet(pod, nodes)}, which {lack}")


def lost_labels(inquiry: Inquiry, place: Place, pod: Object, nodes: Sequence[Object]) -> Link | None:
    """Returns the change of labels before which one of these nodes has still matched the pod."""
    changes = inquiry.causes.indexes.changes
    writes: list[Write] = []
    for each in nodes:
        writes += islice(changes.back_from(subject(each), meta.revision_of(each), ("labels",)), _MOST_LABEL_WRITES)
    for write in sorted(writes, key=lambda write: -write.time)[:_MOST_LABEL_WRITES]:
        before = inquiry.earlier(write.time)
        node = before and before.objects.named(write.change.subject)
        if node and views.node_matches(pod, node):
            text = f"{meta.name_of(node)} no longer has {_unmet(pod, nodes)}, which {place} asks for"
            root = Root("request", text, "", subject(node), "metadata.labels", subject(place.owner))
            return replace(inquiry.causes.written(write)[0], root=root)
    return None


def _unmet(pod: Object, nodes: Sequence[Object]) -> str:
    return listed(min((views.unmet_node_requirements(pod, node) for node in nodes), key=len))


def _without_room(case: Case) -> Link:
    remedy = case.refused.remedy("NodeResourcesFit", case.reason)
    if case.reason in filters.TOO_MANY:
        return case.root("", f"{case.no_node} has room for {case.place.pod} ({remedy})")
    resource = case.reason.removeprefix("Insufficient ")
    groups = [
        (group, each)
        for group in ("containers", "initContainers")
        for each in enumerate(case.pod["spec"].get(group) or ())
    ]
    group, (number, _) = max(groups, key=lambda pair: _request({"spec": {"containers": [pair[1][1]]}}, resource))
    field = f"spec.{group}[{number}].resources.requests.{resource}"
    text = f"{case.no_node} has enough {resource} for {case.place.pod} ({remedy})"
    users = Counter[str]()
    for other in case.nodes[0].pods.values():
        users[subject(place_of(case.inquiry, other.obj).owner)] += _request(other.obj, resource)
    whole = views.node_allocatable(case.nodes[0].obj or {}).get(resource, 0)
    if not users or _request(case.pod, resource) > whole:
        return case.root(field, text)
    holder = users.most_common(1)[0][0]
    if holder == subject(case.place.owner):
        return case.root(field, f"{text}, since its other pods take the room")
    return case.root(field, f"{text}, since {title(holder)} takes the room", holder)


def _request(pod: Object, resource: str) -> int:
    return views.pod_requests(pod).get(resource, 0)


def _port_taken(case: Case) -> Link:
    for other in case.nodes[0].pods.values():
        for number, port in _host_ports(case.pod):
            if any(views.host_ports_clash(port, taken) for taken in other.ports):
                return _port_held(case, f"spec.containers[{number}].ports", port[2], other.obj)
    return case.root("spec.containers", f"{case.place} needs a host port that is taken on every node")


def _host_ports(pod: Object) -> Iterator[tuple[int, tuple[str, str, int]]]:
    """Yields each host port with the number of its container."""
    for number, container in enumerate(views.containers(pod)):
        alone = {"spec": {**pod["spec"], "containers": [container], "initContainers": []}}
        yield from ((number, port) for port in views.host_ports(alone))


def _port_held(case: Case, field: str, port: int, pod: Object) -> Link:
    text, holder = (
        f"{case.place} needs the host port {port}, which {meta.name_of(pod)} holds",
        place_of(case.inquiry, pod).owner,
    )
    if subject(holder) != subject(case.place.owner):
        return case.root(field, text, subject(holder))
    if holder["kind"] == "DaemonSet" and not meta.deleting(pod):  # only a surge puts two of its pods on a node
        text += ", and its maxSurge keeps that old pod until the new one is ready"
    return case.root(field, text)


def _by_remedy(plugin: str, field: str, words: str) -> Callable[[Case], Link]:
    def root(case: Case) -> Link:
        remedy = case.refused.remedy(plugin, case.reason) or case.reason
        return case.root(field, f"{words.format(case.place, no_node=case.no_node)} ({remedy})")

    return root


def _pod_affinity(case: Case) -> Link:
    has_own_rule = "podAntiAffinity" in (case.pod["spec"].get("affinity") or {})
    if case.reason in filters.EXISTING_ANTI_AFFINITY and not has_own_rule:
        field, words = "metadata.labels", "the anti-affinity of other pods leaves {} no node"
    elif case.reason in (*filters.POD_ANTI_AFFINITY, *filters.EXISTING_ANTI_AFFINITY):
        field, words = "spec.affinity.podAntiAffinity", "the anti-affinity of {} leaves it no further node"
    else:
        field, words = "spec.affinity.podAffinity", "{no_node} meets the pod affinity of {}"
    return _by_remedy("InterPodAffinity", field, words)(case)


def _without_volume(case: Case) -> Link:
    """A volume that exists already keeps its pod to the nodes that reach it, whatever the manifest says."""
    objects, found = case.inquiry.objects, case.refused.check.volumes
    for volume in filter(None, found.bound if found else ()):
        if not reachable_from(volume, case.nodes[0].obj or {}):
            reaching = [meta.name_of(node) for node in objects.list("Node") if reachable_from(volume, node)]
            claim = (volume["spec"].get("claimRef") or {}).get("name")
            where = f"can be reached only from {listed(reaching)}" if reaching else "is on no node that the cluster has"
            text = f"the volume of the claim {claim}, which {case.place} needs, {where}"
            return root_at(case.inquiry, Place(volume), "spec.nodeAffinity", text, subject(case.place.owner))
    remedy = case.refused.remedy("VolumeBinding", case.reason) or case.reason
    return root_at_volumes(case.inquiry, case.place, f"{case.no_node} can have the volumes of {case.place} ({remedy})")


def _volume_in_use(case: Case) -> Link:
    remedy = case.refused.remedy("VolumeRestrictions", case.reason) or case.reason
    return root_at_volumes(case.inquiry, case.place, f"a volume of {case.place} is for one pod only ({remedy})")


_ROOTS: Mapping[str, Callable[[Case], Link]] = {
    "NodeUnschedulable": _cordoned,
    "TaintToleration": _tainted,
    "NodeAffinity": _unselected,
    "NodeResourcesFit": _without_room,
    "NodePorts": _port_taken,
    "InterPodAffinity": _pod_affinity,
    "PodTopologySpread": _by_remedy(
        "PodTopologySpread", "spec.topologySpreadConstraints", "{no_node} meets the spread constraint of {}"
    ),
    "VolumeBinding": _without_volume,
    "VolumeRestrictions": _volume_in_use,
}
