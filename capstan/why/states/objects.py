"""The state of an object by the notes alone, with the writes that have led to it and the waits that keep it so.

`differences` builds on these states where the objects themselves can be read.

A component that is dead or cut off notes no wait. So where an object needs its kubelet, the scheduler or the
controller manager for its next step, the record of that host is consulted too.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import takewhile

from capstan.why.answer import Claim, Step
from capstan.why.causes import MAX_ALIKE, Causes
from capstan.why.chain import Link, State, derived
from capstan.why.indexes.changes import ObjectHistory, Write, kind_of, name_of
from capstan.why.indexes.ledger import LOSSES
from capstan.why.indexes.returns import CORDON
from capstan.why.obstacles import BRIEF, Span, instant
from capstan.why.states.hosts import awaiting_role
from capstan.why.words import title
from cluster.base.wording import counted, listed
from cluster.config.node_hosts import CONTROL_PLANE_ROLE, kubelet_of
from cluster.journal.decisions.values import Aspect, Saw
from cluster.world.cpu.shortage import SHORT

_MANAGER = "controller-manager"
_MAKING_ROOM: Mapping[str, tuple[Aspect, ...]] = {
    "Node": ("created", "spec", "labels", "taints"),
    "Pod": ("spec", "labels", "ended", "removed"),
    "PersistentVolume": ("created", "spec"),
    "PersistentVolumeClaim": ("created", "spec"),
}
_ENDS = ("container-exited", "container-oom-victim")
_NOTICED_WITHIN = 1.5
"""Seconds. A kubelet lists its containers once a second."""
_PAST_SHORTAGES = {"node-oom": "its kernel has killed a container", "threshold-met": "has met an eviction threshold"}
_WORKLOADS = ("Deployment", "ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet", "Job")


def object_state(causes: Causes, subject: str, at: float) -> State:
    history, kind = causes.indexes.changes.named(subject, at), kind_of(subject)
    if history is None:
        waits = causes.holding(subject, at)
        text = f"{title(subject)} is not created" if waits else f"The record has no change of {title(subject)} by then"
        return State(text, waits=waits)
    if history.last(at, "removed"):
        return _removed(causes, history, at)
    if history.last(at, "deleting"):
        return _terminating(causes, history, at)
    if kind == "Pod":
        return _pod(causes, history, at)
    if kind == "Node":
        return _node(causes, history, at)
    if kind == "Service":
        return service_state(causes, subject, at)
    if kind in _WORKLOADS:
        return _workload(causes, history, at)
    last, waits = history.latest(at), causes.holding(subject, at)
    if waits:
        return State(f"{title(subject)} waits", causes.written(last), waits)
    if "created" in last.change.aspects:
        return State(
            f"{title(subject)} exists, and the record has nothing more about it", consequences=causes.written(last)
        )
    return State(f"{title(subject)} has changed", causes.written(last))


def latest_change(causes: Causes, subject: str, text: str, at: float) -> State:
    """Returns the state of an object that has what it wants."""
    changes = causes.indexes.changes
    history = changes.named(subject, at)
    if history is None:
        return State(text, is_settled=True)
    if kind_of(subject) == "Service":
        return State(text, service_state(causes, subject, at).links, is_settled=True, latest="last changed")
    if kind_of(subject) not in _WORKLOADS:
        return _settled(causes, text, history.latest(at), (), at)
    request = history.last(at, "created", "spec") or history.latest(at)
    pods = _of_kinds(changes.descendants(subject, at), "Pod")
    return _settled(causes, text, request, [pod for pod in pods if not pod.last(at, *LOSSES)] or pods, at)


def with_consequences(causes: Causes, subject: str, state: State, at: float) -> State:
    """Adds the components that wait for the subject, without whatever else they wait for."""
    waits = [causes.decided(wait) for wait in causes.indexes.decisions.awaiting(subject, at)]
    waits = [replace(wait, causes=lambda: state.links) for wait in waits if state.waits or state.parts]
    return replace(state, consequences=[*state.consequences, *waits])


def _of_kinds(objects: Sequence[ObjectHistory], *kinds: str) -> list[ObjectHistory]:
    return [history for history in objects if kind_of(history.subject) in kinds]


def _awaiting_kubelet(causes: Causes, node: str, work: str, subject: str, at: float) -> list[Link]:
    kubelet = kubelet_of(node)
    blocked = causes.blocked(kubelet, at) if node else []
    if not blocked:
        return []
    obstacle, claim = "gets no write through to the API", Claim(kubelet, "running", at)
    if downtime := next(causes.indexes.processes.downtimes(kubelet, at, at), None):
        claim = Claim(kubelet, "paused" if downtime.is_pause else "down", at)
        obstacle = f"is {claim.condition}"
    step = Step(at, kubelet, f"has to {work}, but {obstacle}", "awaits-kubelet", subject, waits=True)
    return [derived(step, blocked, claims=[claim])]


def awaiting_verdict(causes: Causes, node: str, subject: str, at: float) -> list[Link]:
    """Returns why no controller manager marks a silent node NotReady. That matters only once it is overdue."""
    silent_since = min((link.step.time for link in causes.blocked(kubelet_of(node), at)), default=at)
    if at < silent_since + causes.indexes.evidence.node_grace:
        return []
    return awaiting_role(causes, _MANAGER, f"mark {node} NotReady", subject, at)


def _awaiting_replacement(causes: Causes, history: ObjectHistory, at: float) -> list[Link]:
    owner = history.latest(at).change.owner
    if not any(causes.indexes.ledger.is_unreplaced(write, at) for write in history.writes):
        return []
    controller = causes.indexes.changes.named(owner, at)
    if controller is None or not controller.exists(at) or controller.value(at, "spec") == 0:
        return []
    work = f"replace {title(history.subject)}"
    return awaiting_role(causes, _MANAGER, work, history.subject, at) or causes.holding(owner, at)


def _removed(causes: Causes, history: ObjectHistory, at: float) -> State:
    links = causes.written(history.last(at, "deleting"), history.last(at, "removed"))
    if waits := _awaiting_replacement(causes, history, at):
        return State(f"{title(history.subject)} is gone, and is not replaced", links, waits)
    return State(f"{title(history.subject)} is gone", links)


def _terminating(causes: Causes, history: ObjectHistory, at: float) -> State:
    subject, name, last = history.subject, title(history.subject), history.latest(at)
    waits = _awaiting_kubelet(causes, last.change.node, f"confirm that {name} has stopped", subject, at)
    waits = waits or causes.holding(subject, at)
    if not waits and (finalizers := history.value(at, "deleting")):
        text = f"keeps {name} until its finalizers are removed: {listed(finalizers)}"
        contents = _of_kinds(causes.indexes.changes.descendants(subject, at), "Pod")
        step = Step(at, last.apiserver, text, "awaits-finalizers", subject, waits=True)
        waits = [derived(step, _unfinished(causes, contents, at) if kind_of(subject) != "Pod" else ())]
    verb = "stays" if waits else "is"
    return State(f"{name} {verb} Terminating", causes.written(history.last(at, "deleting")), waits)


# ── pods and nodes ───────────────────────────────────────────────────────────────────────────────────────────


def _pod(causes: Causes, pod: ObjectHistory, at: float) -> State:
    subject, name, node = pod.subject, name_of(pod.subject), pod.latest(at).change.node
    if phase := pod.value(at, "ended"):
        links = causes.written(pod.last(at, "ended"))
        return State(f"{name} has {phase.lower()}", links, is_lacking=phase == "Failed")
    placed = causes.written(pod.last(at, "created"), pod.last(at, "bound"))
    if not node:
        waits = awaiting_role(causes, "scheduler", f"choose a node for {name}", subject, at)
        refusals = causes.holding(subject, at)
        if refusals and not (waits and _may_have_room(causes, refusals[-1].step.time, at)):
            return State(f"{name} stays Pending", placed, refusals)
        return State(f"{name} stays Pending" if waits else f"{name} was created", placed, waits)
    readiness = pod.last(at, "ready")
    if readiness is None:
        waits = _awaiting_kubelet(causes, node, f"start {name}", subject, at) or causes.holding(subject, at)
        return State(f"{name} is not ready yet" if waits else f"{name} is starting on {node}", placed, waits)
    links = causes.written(readiness)
    if not readiness.change.aspects["ready"]:
        return replace(_unready_pod(causes, pod, links, at), claims=[Claim(subject, "not ready", at)])
    if at > readiness.time and (waits := _awaiting_kubelet(causes, node, f"report on {name}", subject, at)):
        return State(f"{name} still counts as ready, but its kubelet is silent", placed, waits)
    if waits := _short_of_cpu(causes, subject, at):
        return State(f"{name} is ready, but slow", placed, waits)
    claims = [Claim(subject, "ready", at), Claim(subject, "running", at)]
    # A kubelet that cannot write for a while reports a restart without the lapse of readiness that went with it.
    restart = causes.indexes.decisions.last(subject, at, "container-restarted")
    unready = causes.indexes.changes.last(subject, readiness.change.revision - 1, "ready")
    if restart and (unready is None or restart.time > readiness.time):
        return State(
            f"{name} runs on {node}, after a container was restarted", [causes.decided(restart)], claims=claims
        )
    if unready:
        links = causes.written(unready, readiness)
        return State(f"{name} is ready again on {node}, after it was not ready", links, claims=claims)
    return State(f"{name} runs on {node}", [*placed, *links], is_settled=True, claims=claims)


def _short_of_cpu(causes: Causes, pod: str, at: float) -> list[Link]:
    return [wait for wait in causes.holding(pod, at) if wait.step.rule == SHORT]


def _may_have_room(causes: Causes, since: float, at: float) -> bool:
    """Returns whether a write within that time could make the scheduler place a pod that it has refused."""
    writes = (write for write in causes.indexes.changes.writes if since < write.time <= at)
    return any(write.touches(_MAKING_ROOM.get(kind_of(write.change.subject), ())) for write in writes)


def _unready_pod(causes: Causes, pod: ObjectHistory, links: Sequence[Link], at: float) -> State:
    subject, name, node = pod.subject, name_of(pod.subject), pod.latest(at).change.node
    waits = causes.holding(subject, at)
    silent = _awaiting_kubelet(causes, node, f"report on {name}", subject, at)
    if not silent:
        return State(f"{name} is not ready", links, waits, is_lacking=True)
    if causes.indexes.decisions.last(subject, at, "pod-evicted-for-pressure", "pod-over-storage-limit"):
        return State(f"{name} is not ready", links, [*silent, *waits])  # its kubelet has not waited for the taint
    waits = waits or causes.holding(f"Node/{node}", at) or awaiting_role(causes, _MANAGER, f"evict {name}", subject, at)
    if any(wait.step.rule == "taint-tolerated-for-ever" for wait in waits):
        return State(f"{name} is never evicted, since it tolerates a lost node, and is not ready", links, waits)
    return State(f"{name} is not evicted yet, and is not ready", links, [*silent, *waits])


def _node(causes: Causes, node: ObjectHistory, at: float) -> State:
    subject, name, changes = node.subject, name_of(node.subject), causes.indexes.changes
    readiness, taints = node.last(at, "created", "ready"), node.value(at, "taints") or ()
    revision = node.latest(at).change.revision
    keys = [key for key in taints if key != CONTROL_PLANE_ROLE]  # a master always has that one
    tainting = {key.removeprefix("node.kubernetes.io/"): changes.tainting(subject, revision, key) for key in keys}
    if readiness is not None and not readiness.change.aspects.get("ready"):
        links = causes.written(readiness, tainting.get("unreachable"), tainting.get("not-ready"))
        state = State(f"{name} is NotReady", links, is_lacking=True, claims=[Claim(subject, "not ready", at)])
        if at == readiness.time:
            return state
        silent = _awaiting_kubelet(causes, name, "renew the node's Lease", subject, at)
        waits = [*links, *silent] if silent else []  # the fault that keeps it silent may not be the one that began it
        return replace(state, waits=waits, consequences=causes.holding(subject, at))
    ready = [Claim(subject, "ready", at)]
    if silent := _awaiting_kubelet(causes, name, "renew the node's Lease", subject, at):
        manager = awaiting_verdict(causes, name, subject, at)
        return State(f"{name} still counts as Ready, but is silent", waits=[*silent, *manager], claims=ready)
    if "unschedulable" in tainting:
        links = causes.closing(subject, CORDON, tainting["unschedulable"], at)
        return State(f"{name} takes no new pods", links, lasts_at=at, claims=[Claim(subject, "cordoned", at)])
    if tainting:
        writes = zip(dict.fromkeys(keys), tainting.values(), strict=True)
        links = [link for key, write in writes for link in causes.closing(subject, key, write, at)]
        tainted = [Claim(subject, "tainted", at, key) for key in keys]
        return State(f"{name} has the taint {listed(list(tainting))}", links, lasts_at=at, claims=tainted)
    return _sound_node(causes, node, at)


def _sound_node(causes: Causes, node: ObjectHistory, at: float) -> State:
    """Nothing is wrong with the node now, so this names what last was."""
    subject, name, changes = node.subject, name_of(node.subject), causes.indexes.changes
    readiness, revision = node.last(at, "created", "ready"), node.latest(at).change.revision
    ready = [Claim(subject, "ready", at)]
    shortage = causes.indexes.decisions.last(subject, at, *_PAST_SHORTAGES)
    if shortage and (readiness is None or readiness.time < shortage.time):
        return State(
            f"{name} is Ready, but {_PAST_SHORTAGES[shortage.decision.rule]}", [causes.decided(shortage)], claims=ready
        )
    lapses = (
        write for write in changes.back_from(subject, revision, ("ready",)) if write.change.aspects["ready"] is False
    )
    if lapse := next(lapses, None):
        return State(f"{name} is Ready again, after it was NotReady", causes.written(lapse, readiness), claims=ready)
    return State(f"{name} is Ready", causes.written(readiness), claims=ready)


# ── workloads and Services ───────────────────────────────────────────────────────────────────────────────────


def _is_serving(pod: ObjectHistory, at: float) -> bool:
    return bool(pod.value(at, "ready")) and pod.last(at, *LOSSES) is None


def _unfinished(causes: Causes, pods: Sequence[ObjectHistory], at: float) -> list[Link]:
    """Returns the links of a few of the pods that neither serve nor have ended, on different nodes."""
    by_node = {
        pod.latest(at).change.node: pod for pod in pods if not _is_serving(pod, at) and not pod.last(at, "ended")
    }
    return [link for pod in list(by_node.values())[:MAX_ALIKE] for link in object_state(causes, pod.subject, at).links]


def _readiness_text(workload: ObjectHistory, pods: Sequence[ObjectHistory], at: float) -> str:
    name, wanted = title(workload.subject), workload.value(at, "spec")
    ready = sum(_is_serving(pod, at) for pod in pods)
    if type(wanted) is not int:
        return f"{name} has {counted(ready, 'ready pod')}"
    if ready > wanted:
        return f"{name} has {counted(ready, 'ready pod')} instead of {wanted}"
    return f"{name} has {ready} of {counted(wanted, 'pod')} ready"


def _unreplaced(causes: Causes, owners: Sequence[str], missing: int | None, at: float) -> list[Write]:
    """A scaling down makes up for a loss too, so only as many count as pods are `missing`, where that is known."""
    losses = [loss for owner in owners for loss in causes.indexes.ledger.unreplaced(owner, at)]
    return losses if missing is None else losses[: max(0, missing)]


def _workload(causes: Causes, workload: ObjectHistory, at: float) -> State:
    subject, indexes = workload.subject, causes.indexes
    owned = indexes.changes.descendants(subject, at)
    pods = _of_kinds(owned, "Pod")
    active = [pod for pod in pods if not pod.last(at, *LOSSES)]
    owners = [subject, *(each.subject for each in _of_kinds(owned, *_WORKLOADS))]
    text, replicas = _readiness_text(workload, pods, at), workload.value(at, "spec")
    missing = replicas - len(active) if type(replicas) is int else None
    losses = _unreplaced(causes, owners, missing, at)
    request = workload.last(at, "created", "spec") or workload.latest(at)
    is_unseen = all(each.latest(at).change.revision < request.change.revision for each in owned)
    if is_unseen or losses or missing:
        waits = awaiting_role(causes, _MANAGER, f"act on {title(subject)}", subject, at)
        if waits:
            return State(f"{text}, and waits", causes.written(*(losses[:MAX_ALIKE] or [request])), waits)
    if waits := [wait for owner in owners for wait in causes.holding(owner, at)]:
        return State(f"{text}, and waits", waits=waits)
    if waits := _unfinished(causes, pods if losses else active, at):
        return State(text, waits=waits)
    if type(replicas) is not int:  # only the object says how many pods it wants
        return State(f"{text}, and the record does not say how many it wants", consequences=causes.written(request))
    if missing:
        return State(text, causes.written(*losses[:MAX_ALIKE]), is_lacking=True)
    return _settled(causes, text, request, active or pods, at)


def _settled(causes: Causes, text: str, request: Write, pods: Sequence[ObjectHistory], at: float) -> State:
    """A workload that waits for nothing is explained by its last change, or by its newest pod if that came later,
    or by a pod that has failed and recovered since."""
    newest = max(pods, key=lambda pod: pod.writes[0].change.revision, default=None)
    if newest is None or newest.writes[0].change.revision < request.change.revision:
        return State(text, causes.written(request), is_settled=True, latest="last changed")
    creation = newest.writes[0]
    lapses = [write for pod in pods if _is_serving(pod, at) for write in pod.writes if _is_lapse(write, creation, at)]
    if lapse := max(lapses, key=lambda write: write.change.revision, default=None):
        recovery = causes.indexes.changes.history_of(lapse).last(at, "ready")
        latest = f"has kept {name_of(lapse.change.subject)}, which was not ready for a while"
        return State(text, causes.written(lapse, recovery), is_settled=True, latest=latest)
    links = causes.written(creation, newest.last(at, "bound"))
    stall = _stall(causes, request, creation)
    return State(text, links, consequences=stall, is_settled=True, latest="got its newest pod")


def _is_lapse(write: Write, after: Write, at: float) -> bool:
    return write.change.aspects.get("ready") is False and after.time < write.time <= at


def _stall(causes: Causes, request: Write, creation: Write) -> list[Link]:
    """Returns the wait that took most of the time between a workload's change and its newest pod, if there is one."""
    decisions, whole = causes.indexes.decisions, Span(request.time, creation.time)
    for wait in decisions.waits.get(request.change.subject, ()):
        span = Span(wait.time, decisions.end_of(wait)).within(whole)
        if span.seconds > max(BRIEF, whole.seconds / 2):
            return [causes.waiting(wait, instant(span.until - BRIEF))]
    return []


def service_state(causes: Causes, subject: str, at: float) -> State:
    """Returns the state of a Service.

    Its waits say why requests can fail: it has no endpoints, or one is on a machine that is off, or lacks CPU."""
    changes, decisions = causes.indexes.changes, causes.indexes.decisions
    slices = _of_kinds(changes.descendants(subject, at), "EndpointSlice")
    if not slices:
        service = changes.named(subject, at)
        return State(f"{title(subject)} exists", causes.written(service.latest(at) if service else None))
    ready = sum(each.value(at, "ready") or 0 for each in slices)
    last = max((each.last(at, "ready") or each.latest(at) for each in slices), key=lambda write: write.change.revision)
    links = causes.written(last)
    routed = decisions.last(subject, at, "service-routed")
    if routed is not None and routed.time >= last.time:
        links.append(causes.decided(routed))
    text = f"{title(subject)} has {counted(ready, 'ready endpoint')}"
    if not ready:
        return State(text, waits=links)
    if lost := _lost_endpoints(causes, subject, at):
        return State(f"{text}, but it routes to a pod that cannot answer", waits=lost)
    return State(f"{text}, and that last changed", links)


def serving_endpoints(causes: Causes, service: str, at: float) -> Iterator[tuple[ObjectHistory, str]]:
    """Yields each pod that counts as serving, with the host that lists it."""
    indexes = causes.indexes
    slices = _of_kinds(indexes.changes.descendants(service, at), "EndpointSlice")
    listings = [noted for each in slices for noted in indexes.decisions.back_from(each.subject, at)]
    seen = [trigger.subject for noted in listings for trigger in noted.decision.because if isinstance(trigger, Saw)]
    for subject in dict.fromkeys(seen):
        pod = indexes.changes.named(subject, at)
        if pod is not None and kind_of(subject) == "Pod" and _is_serving(pod, at):
            yield pod, listings[0].host


def _lost_endpoints(causes: Causes, service: str, at: float) -> list[Link]:
    stale, slow = [], []
    for pod, host in serving_endpoints(causes, service, at):
        node = pod.latest(at).change.node
        if found := causes.indexes.obstacles.of_machine(node, at):
            text = f"still lists {name_of(pod.subject)} on {node} as an endpoint of {title(service)}"
            step = Step(at, host, text, "stale-endpoint", service, waits=True)
            stale.append(derived(step, causes.obstructed(found), claims=[Claim(pod.subject, "ready", at)]))
        slow += _short_of_cpu(causes, pod.subject, at)
    slow.sort(key=lambda link: -link.step.facts["seconds"])
    return [*stale, *slow][:MAX_ALIKE]


def ended_endpoints(causes: Causes, service: str, at: float) -> list[Link]:
    """Returns why pods that still counted as serving had lost a container, which their kubelets saw just after."""
    links = []
    for pod, _ in serving_endpoints(causes, service, at):
        recent = causes.indexes.decisions.back_from(pod.subject, at + _NOTICED_WITHIN)
        ends = [each for each in takewhile(lambda each: each.time >= at, recent) if each.decision.rule in _ENDS]
        for end in ends[-1:]:
            if before := [link for link in causes.decided(end).causes() if link.step.time <= at]:
                text = f"was about to notice that a container of {name_of(pod.subject)} had ended"
                links.append(derived(Step(at, end.host, text, "stale-endpoint", pod.subject), before))
    return links[:MAX_ALIKE]
