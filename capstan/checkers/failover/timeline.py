"""Failover of a lost node's pods, step by step from watch events, beside what the timers predict."""

import math
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from capstan.checkers.kubernetes.node_taints import is_evicted_by_taint, tolerated_seconds
from cluster.api.meta import condition, controller_of, deleting, labels_of, name_of, parse_time, uid_of
from cluster.api.views import pod_node, pod_ready, pod_terminal, taints, tolerations
from cluster.config.spec import Timing

Object = Mapping[str, Any]

SLACK = 1.5
_NOT_READY, _UNREACHABLE = "node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"
STEPS = (
    "detected",
    "endpoint removed",
    "tainted",
    "evicted",
    "recreated",
    "bound",
    "running",
    "endpoint added",
)


@dataclass(frozen=True, slots=True)
class FailoverStep:
    """`seconds` since the last renewal of the node's Lease; None if the step was not seen. `predicted`: (earliest,
    latest). `what`: the object and change that showed it."""

    name: str
    seconds: float | None
    predicted: tuple[float, float]
    what: str = ""

    def delayed(self, seconds: float) -> FailoverStep:
        earliest, latest = self.predicted
        return replace(self, predicted=(earliest, latest + seconds))


def loss_taint(node: Object) -> str:
    """Returns the key of the NoExecute taint that the node has for being lost, if any."""
    keys = (taint["key"] for taint in taints(node) if taint.get("effect") == "NoExecute")
    return next((key for key in keys if key in (_NOT_READY, _UNREACHABLE)), "")


def _line_of(pod: Object) -> tuple[str, str]:
    """Returns what a pod has in common with its replacement: the controller, and in a StatefulSet the name too."""
    owner = controller_of(pod) or {}
    return owner.get("uid", ""), name_of(pod) if owner.get("kind") == "StatefulSet" else ""


def starting_seconds(timing: Timing) -> float:
    """Returns the longest time from a kubelet's decision to start a container until the API shows it as running."""
    return max(SLACK, timing.simulated_sandbox + timing.simulated_start + timing.pleg_relist)


def predict_steps(timing: Timing, toleration: float | None = None) -> dict[str, tuple[float, float]]:
    """The earliest and latest time of each step in seconds since the last renewal, on an otherwise idle machine.

    The node lifecycle controller sees the last renewal at most one monitor period late, and notices the silence in its
    first pass after the grace period; eviction waits for tolerationSeconds; the other steps take at most `slack` each,
    unless the start of a pod alone takes longer. `delays.py` adds what depends on the rest of the cluster."""
    slack = SLACK
    toleration = timing.default_toleration if toleration is None else toleration
    detected = timing.node_monitor_grace
    passes = math.ceil(round(detected / timing.node_monitor_period, 6))
    latest_detected = (passes + 1) * timing.node_monitor_period + slack
    starting = starting_seconds(timing)
    evicted = detected + toleration
    latest_evicted = latest_detected + toleration + slack
    return {
        "detected": (detected, latest_detected),
        "endpoint removed": (detected, latest_detected + slack),
        "tainted": (detected, latest_detected + slack),
        "evicted": (evicted, latest_evicted),
        "recreated": (evicted, latest_evicted + slack),
        "bound": (evicted, latest_evicted + slack),
        "running": (evicted, latest_evicted + slack + starting),
        "endpoint added": (evicted, latest_evicted + slack + starting),
    }


def _predict_announced_steps(
    timing: Timing, toleration: float, noticed: float, evicted: float | None
) -> dict[str, tuple[float, float]]:
    """Like `predict_steps`, for a node that declares itself not ready at most `noticed` seconds after its fault.

    Its kubelet may end the pods at once, so no step has an earliest time. Later steps count from the eviction."""
    silent = predict_steps(timing)
    latest_detected = noticed + 2 * timing.node_status_update + SLACK
    latest_tainted = latest_detected + timing.node_monitor_period + SLACK
    latest_evicted = latest_tainted + toleration + SLACK
    shift = (latest_evicted if evicted is None else evicted) + SLACK - silent["evicted"][1]
    latest = {name: times[1] + shift for name, times in silent.items()}
    latest |= {"detected": latest_detected, "tainted": latest_tainted, "evicted": latest_evicted}
    latest["endpoint removed"] = latest["recreated"]
    return {name: (0.0, seconds) for name, seconds in latest.items()}


@dataclass(slots=True)
class FailoverTimeline:
    """`start` with the pods before the fault, then `feed` every watch event of Nodes, Pods and EndpointSlices.

    `labels` select the workload's pods; `service` is the Service whose endpoints count."""

    node: str
    labels: Mapping[str, str]
    service: str
    victims: dict[str, str] = field(default_factory=dict)
    """uid to name of the pods that were on the node at the start."""
    seen: dict[str, tuple[float, str]] = field(default_factory=dict)
    _known: dict[str, str] = field(default_factory=dict)
    _addresses: dict[str, str] = field(default_factory=dict)
    """Pod address to uid, of the victims and their replacements."""
    _reached: dict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    """The uids of the pods that have made each step."""
    _evicted: set[str] = field(default_factory=set)
    _unreplaced: dict[tuple[str, str], list[bool]] = field(default_factory=lambda: defaultdict(list))
    """For the evicted pods of all nodes that wait for a replacement, in order, whether each is another node's."""
    to_move: dict[str, Object] = field(default_factory=dict)
    """The victims by uid, without those that were deleted before the loss was detected, by a rollout for example."""
    new_nodes: set[str] = field(default_factory=set)
    """The nodes to which the replacements were bound."""
    is_announced: bool = False
    """Whether the node's own word counts as its loss, and a pod that its kubelet has ended as evicted."""

    def start(self, pods: Sequence[Object]) -> None:
        """`pods`: all of the workload before the fault."""
        for pod in pods:
            self._known[uid_of(pod)] = name_of(pod)
            if deleting(pod) or pod_terminal(pod):
                self._evicted.add(uid_of(pod))
            if pod_node(pod) == self.node and not deleting(pod) and not pod_terminal(pod):
                self.to_move[uid_of(pod)] = pod
                self.victims[uid_of(pod)] = name_of(pod)
                self._addresses[pod.get("status", {}).get("podIP", "")] = uid_of(pod)

    @property
    def toleration(self) -> float:
        """The seconds for which the first victim to go tolerates the loss. It is infinite if all of them stay."""
        taint = {"key": _NOT_READY if self.is_announced else _UNREACHABLE, "effect": "NoExecute"}
        return min((tolerated_seconds([taint], tolerations(pod)) for pod in self.to_move.values()), default=math.inf)

    def done(self) -> bool:
        return all(step in self.seen for step in STEPS)

    def feed(self, kind: str, type: str, obj: Object, now: float) -> None:
        if kind == "Node" and name_of(obj) == self.node:
            self._node(obj, now)
        elif kind == "Pod" and self.labels.items() <= labels_of(obj).items():
            self._pod(type, obj, now)
        elif kind == "EndpointSlice" and labels_of(obj).get("kubernetes.io/service-name") == self.service:
            self._slice(obj, now)

    def _mark(self, step: str, now: float, what: str) -> None:
        self.seen.setdefault(step, (now, what))

    def _node(self, node: Object, now: float) -> None:
        ready = condition(node, "Ready")
        status = ready.get("status") if ready else None
        if status == "Unknown" or (self.is_announced and status == "False"):
            self._mark("detected", now, f"{self.node} Ready={status}")
        if key := loss_taint(node):
            self._mark("tainted", now, f"{key}:NoExecute")

    def _reach(self, step: str, uid: str, now: float, what: str) -> None:
        """A step of the replacements is made once there is one for each evicted pod."""
        self._reached[step].add(uid)
        if len(self._reached[step]) >= len(self._reached["evicted"]):
            self._mark(step, now, what)

    def _pod(self, type: str, pod: Object, now: float) -> None:
        uid = uid_of(pod)
        if uid in self.to_move:
            if self.is_announced and pod_terminal(pod):
                self._reach("evicted", uid, now, f"{name_of(pod)}, by its kubelet")
            elif (deleting(pod) or type == "DELETED") and "detected" in self.seen:
                self._reach("evicted", uid, now, name_of(pod))
            elif (deleting(pod) or type == "DELETED") and uid not in self._reached["evicted"]:
                del self.to_move[uid]
        is_foreign = self._replaces_pod_of_other_node(pod)
        if uid in self._known:
            return
        if is_foreign or "evicted" not in self.seen:  # or it was created by a rollout or by scaling
            self._known[uid] = name_of(pod)
            return
        self._reach("recreated", uid, now, name_of(pod))
        if pod_node(pod):
            if "running" not in self.seen:
                self.new_nodes.add(pod_node(pod))
            self._reach("bound", uid, now, f"{name_of(pod)} to {pod_node(pod)}")
        address = pod.get("status", {}).get("podIP", "")
        if address:
            self._addresses[address] = uid
        if pod_ready(pod):
            self._reach("running", uid, now, name_of(pod))

    def _replaces_pod_of_other_node(self, pod: Object) -> bool:
        """Pairs new pods with evicted ones in their order, so that one new pod cannot stand for those of two nodes."""
        uid, waiting = uid_of(pod), self._unreplaced[_line_of(pod)]
        if uid not in self._known and uid not in self._reached["recreated"]:
            return bool(waiting) and waiting.pop(0)
        is_evicted = (deleting(pod) and is_evicted_by_taint(pod)) or (self.is_announced and pod_terminal(pod))
        if (is_evicted or uid in self._reached["evicted"]) and uid not in self._evicted:
            self._evicted.add(uid)
            waiting.append(uid not in self._reached["evicted"] | self._reached["recreated"])
        return False

    def _slice(self, item: Object, now: float) -> None:
        ready = [a for e in item.get("endpoints") or [] if e.get("conditions", {}).get("ready") for a in e["addresses"]]
        uids = {self._addresses.get(a, "") for a in ready}
        if not uids & set(self.victims) and any(map(pod_ready, self.to_move.values())):
            self._mark("endpoint removed", now, f"{len(ready)} ready left")
        for address in ready:
            if (uid := self._addresses.get(address, "")) in self._reached["recreated"]:
                self._reach("endpoint added", uid, now, address)

    def steps(self, origin: float, timing: Timing, noticed: float = 0.0) -> list[FailoverStep]:
        """`origin` is the last renewal of the node's Lease, or the fault if the node announces it after `noticed` s."""
        seconds = {name: time - origin for name, (time, _) in self.seen.items()}
        predicted = predict_steps(timing, self.toleration)
        if self.is_announced:
            predicted = _predict_announced_steps(timing, self.toleration, noticed, seconds.get("evicted"))
        return [
            FailoverStep(name, seconds.get(name), predicted[name], self.seen.get(name, (0, ""))[1]) for name in STEPS
        ]


def last_renewal(lease: Object) -> float:
    """When it was renewed, in seconds since 1970."""
    return parse_time(lease["spec"]["renewTime"])
