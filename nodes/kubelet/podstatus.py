"""A pod's status as the kubelet writes it: containers, conditions, addresses.

Kubernetes: PodStatus. Conditions of others (PodScheduled, readiness gates) stay as they are.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from cluster.api import meta
from cluster.api.core.pod_status_rules import may_restart, revives
from nodes.kubelet.observed_state import (
    RESTARTING_CONDITION,
    TERMINATION_BY_KUBELET,
    Instant,
    Object,
    PodFacts,
    Termination,
    key_of,
)
from nodes.kubelet.podstate import PodActions, is_sidecar

PREFIX = "capstan://"
"""The prefix of a containerID."""
_NEVER_STARTED = {
    "exitCode": 137,
    "reason": "ContainerStatusUnknown",
    "message": "The container could not be located when the pod was terminated",
}


@dataclass(frozen=True, slots=True)
class NodeAddress:
    """Where the pod runs."""

    node: str
    host_ip: str


def render(pod: Object, facts: PodFacts, outcome: PodActions, place: NodeAddress, now: Instant) -> Object:
    """The whole status. It depends on `now` only if a condition changes, so that two of them can be compared."""
    spec = pod.get("spec") or {}
    old = pod.get("status") or {}
    status: Object = {
        "phase": outcome.phase,
        "hostIP": place.host_ip,
        "hostIPs": [{"ip": place.host_ip}],
        "startTime": meta.timestamp(facts.started_at),
        "qosClass": old.get("qosClass") or qos_class(spec),
    }
    if meta.generation_of(pod) and not meta.deleting(pod):  # a deletion raises it, which is not worth a write
        status["observedGeneration"] = meta.generation_of(pod)
    if facts.ip:
        status["podIP"] = facts.ip
        status["podIPs"] = [{"ip": facts.ip}]
    if outcome.verdict is not None and outcome.phase == "Failed":
        status["reason"] = outcome.verdict.reason
        status["message"] = outcome.verdict.message
        if facts.rejected:
            status["message"] = f"Pod was rejected: {facts.rejected.message}"
    elif outcome.terminal and old.get("reason"):
        status["reason"] = old["reason"]
        status["message"] = old.get("message", "")
    init = [_container(pod, c, facts, outcome) for c in spec.get("initContainers") or ()]
    for entry, container in zip(init, spec.get("initContainers") or (), strict=True):
        if not is_sidecar(container):  # Kubernetes: a plain init container is ready once it has succeeded
            entry["ready"] = (entry["state"].get("terminated") or {}).get("exitCode") == 0
    mains = [_container(pod, c, facts, outcome) for c in spec.get("containers") or ()]
    has_containers = facts.rejected is None or bool(facts.containers)
    if has_containers:
        if init:
            status["initContainerStatuses"] = init
        status["containerStatuses"] = mains
        if spec.get("ephemeralContainers"):
            status["ephemeralContainerStatuses"] = [
                {**_container(pod, c, facts, outcome), "ready": False} for c in spec["ephemeralContainers"]
            ]
    status["conditions"] = _conditions(pod, facts, outcome, init, mains, meta.timestamp(now.wall))
    if init and has_containers:
        # After a reboot init containers run again, but the apiserver refuses a status that shows it.
        before = {entry["name"]: entry for entry in old.get("initContainerStatuses") or ()}
        status["initContainerStatuses"] = [
            before[e["name"]] if revives(e, before.get(e["name"], {}), "initContainerStatuses", spec) else e
            for e in init
        ]
    return status


def _container(pod: Object, container: Object, pod_facts: PodFacts, outcome: PodActions) -> Object:
    name = container["name"]
    facts = pod_facts.of(name)
    waiting = outcome.waiting.get(name)
    state: Object
    last: Termination | None = facts.last
    shown = facts.attempt
    if facts.phase == "running":
        state = {"running": {"startedAt": meta.timestamp(facts.started_at)}}
    elif facts.phase == "starting" and facts.last is not None and waiting is None:
        state, last, shown = _terminated(pod, name, facts.last), None, facts.attempt - 1
        if not may_restart(pod["spec"], container, facts.last.exit_code):
            # It has ended for a resize. Once the apiserver saw this end, it would refuse the next start.
            state, last = {"waiting": {"reason": "ContainerCreating"}}, facts.last
    elif facts.attempt < 0 and outcome.terminal and (outcome.initialized or _is_first_init(pod, name)):
        state = {"terminated": dict(_NEVER_STARTED)}
    elif waiting is not None:
        state = {"waiting": {"reason": waiting.reason, **({"message": waiting.message} if waiting.message else {})}}
        if facts.phase == "starting":
            shown = facts.attempt - 1
        last = facts.ended or facts.last
    elif facts.ended is not None:
        state = _terminated(pod, name, facts.ended)
    else:
        state = {"waiting": {"reason": "ContainerCreating"}}
    running = facts.phase == "running"
    entry: Object = {
        "name": name,
        "image": container.get("image", ""),
        "imageID": facts.image_id,
        "ready": running and facts.health.ready,
        "started": running and facts.health.started,
        "restartCount": max(shown, 0),
        "state": state,
        "lastState": _terminated(pod, name, last) if last is not None else {},
    }
    if shown >= 0:
        entry["containerID"] = PREFIX + key_of(pod, name, shown).id
    return entry


def _is_first_init(pod: Object, name: str) -> bool:
    """Of a pod that has ended before any start, only this container is shown as ended."""
    init = pod["spec"].get("initContainers")
    return bool(init and init[0]["name"] == name)


def _terminated(pod: Object, name: str, ended: Termination) -> Object:
    detail: Object = {
        "exitCode": ended.exit_code,
        "reason": ended.reason,
        "startedAt": meta.timestamp(ended.started_at),
        "finishedAt": meta.timestamp(ended.finished_at),
        "containerID": PREFIX + key_of(pod, name, ended.attempt).id,
    }
    if ended.signal:
        detail["signal"] = ended.signal
    if ended.message:
        detail["message"] = ended.message
    return {"terminated": detail}


def _conditions(
    pod: Object, facts: PodFacts, outcome: PodActions, init: list[Object], mains: list[Object], now: str
) -> list[Object]:
    conditions: list[Object] = list((pod.get("status") or {}).get("conditions") or ())
    places = {entry.get("type"): at for at, entry in enumerate(conditions)}

    def put(type: str, holds: bool, reason: str = "", message: str = "") -> None:
        at, status = places.setdefault(type, len(conditions)), "True" if holds else "False"
        conditions[at : at + 1] = meta.set_condition(conditions[at : at + 1], type, status, reason, message, now)

    waiting_for = [entry["name"] for entry in init if not entry["ready"]]
    unready = [entry["name"] for entry in mains if not entry["ready"]]
    unready += [
        entry["name"]
        for entry, container in zip(init, (pod.get("spec") or {}).get("initContainers") or (), strict=True)
        if is_sidecar(container) and not entry["ready"]
    ]
    put("PodReadyToStartContainers", bool(facts.ip) and not outcome.terminal)
    if outcome.initialized:
        put("Initialized", True, "PodCompleted" if outcome.phase == "Succeeded" else "")
    else:
        put(
            "Initialized",
            False,
            "ContainersNotInitialized",
            f"containers with incomplete status: [{' '.join(waiting_for)}]",
        )
    is_over = outcome.terminal or facts.rejected is not None
    if is_over:
        reason, message = ("PodCompleted" if outcome.phase == "Succeeded" else "PodFailed"), ""
    else:
        reason, message = "ContainersNotReady", f"containers with unready status: [{' '.join(unready)}]"
    ready = not unready and not is_over and bool(mains)
    put("ContainersReady", ready, "" if ready else reason, "" if ready else message)
    closed = _closed_gates(pod)
    if ready and closed:
        put("Ready", False, "ReadinessGatesNotReady", f"the status of pod readiness gate {closed[0]!r} is not True")
    else:
        put("Ready", ready, "" if ready else reason, "" if ready else message)
    if facts.restarting_all or facts.superseded:
        restarting = facts.restarting_all and not outcome.terminal
        put(RESTARTING_CONDITION, restarting, "RestartAllContainersStarted" if restarting else "")
    if outcome.terminal and facts.evicted and facts.evicted.is_disruption:
        put("DisruptionTarget", True, TERMINATION_BY_KUBELET, facts.evicted.message)
    if meta.condition(pod, "PodScheduled") is None:
        put("PodScheduled", True)
    return conditions


def _closed_gates(pod: Object) -> list[str]:
    gates = [gate["conditionType"] for gate in (pod.get("spec") or {}).get("readinessGates") or ()]
    return [gate for gate in gates if (meta.condition(pod, gate) or {}).get("status") != "True"]


def qos_class(spec: Mapping[str, Any]) -> str:
    """Kubernetes: Guaranteed if the cpu and memory requests of every container equal its limits, BestEffort if there
    are none, else Burstable."""
    containers = [*(spec.get("initContainers") or ()), *(spec.get("containers") or ())]
    none, all_equal = True, bool(containers)
    for container in containers:
        resources = container.get("resources") or {}
        limits, requests = resources.get("limits") or {}, resources.get("requests") or {}
        for name in ("cpu", "memory"):
            if name in limits or name in requests:
                none = False
            if name not in limits or requests.get(name, limits[name]) != limits[name]:
                all_equal = False
    return "BestEffort" if none else "Guaranteed" if all_equal else "Burstable"
