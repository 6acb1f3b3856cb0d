"""Failover of a lost node's pods, step by step from watch events, beside what the timers predict."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from cluster.api.meta import condition, deleting, labels_of, name_of, parse_time, uid_of
from cluster.api.views import pod_node, pod_ready, pod_terminal
from cluster.config.spec import Timing

Object = Mapping[str, Any]

SLACK = 1.5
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

    def after_election(self, seconds: float) -> FailoverStep:
        """Returns the step with its latest time counted from a new manager's election, which restarts all timers."""
        earliest, latest = self.predicted
        return replace(self, predicted=(earliest, latest + seconds))


def starting_seconds(timing: Timing) -> float:
    """Returns the longest time from a kubelet's decision to start a container until the API shows it as running."""
    return max(SLACK, timing.simulated_sandbox + timing.simulated_start + timing.pleg_relist)


def predict_steps(timing: Timing) -> dict[str, tuple[float, float]]:
    """The earliest and latest time of each step in seconds since the last renewal, on an otherwise idle machine.

    The node lifecycle controller sees the last renewal at most one monitor period late, and notices the silence in its
    first pass after the grace period; eviction waits for tolerationSeconds; the other steps take at most `slack` each,
    unless the start of a pod alone takes longer."""
    slack = SLACK
    detected = timing.node_monitor_grace
    passes = math.ceil(round(detected / timing.node_monitor_period, 6))
    latest_detected = (passes + 1) * timing.node_monitor_period + slack
    starting = starting_seconds(timing)
    evicted = detected + timing.default_toleration
    latest_evicted = latest_detected + timing.default_toleration + slack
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


def predict_announced_steps(timing: Timing, noticed: float, evicted: float | None) -> dict[str, tuple[float, float]]:
    """Like `predict_steps`, for a node that declares itself not ready at most `noticed` seconds after its fault.

    Its kubelet may end the pods at once, so no step has an earliest time. Later steps count from the eviction."""
    silent = predict_steps(timing)
    latest_detected = noticed + 2 * timing.node_status_update + SLACK
    latest_tainted = latest_detected + timing.node_monitor_period + SLACK
    latest_evicted = latest_tainted + timing.default_toleration + SLACK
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
    _replacements: dict[str, str] = field(default_factory=dict)
    _deleted_early: set[str] = field(default_factory=set)
    """uids of victims that were deleted before the node's loss was detected, by a rollout for example."""
    new_node: str = ""
    """The node to which the first replacement was bound."""
    is_announced: bool = False
    """Whether the node's own word counts as its loss, and a pod that its kubelet has ended as evicted."""

    def start(self, pods: Sequence[Object]) -> None:
        """`pods`: all of the workload before the fault."""
        for pod in pods:
            self._known[uid_of(pod)] = name_of(pod)
            if pod_node(pod) == self.node:
                self.victims[uid_of(pod)] = name_of(pod)
                self._addresses[pod.get("status", {}).get("podIP", "")] = uid_of(pod)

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
        for taint in node.get("spec", {}).get("taints") or []:
            if taint.get("effect") == "NoExecute":
                self._mark("tainted", now, f"{taint['key']}:NoExecute")

    def _pod(self, type: str, pod: Object, now: float) -> None:
        uid = uid_of(pod)
        if uid in self.victims:
            if self.is_announced and pod_terminal(pod) and uid not in self._deleted_early:
                self._mark("evicted", now, f"{name_of(pod)}, by its kubelet")
            elif (deleting(pod) or type == "DELETED") and uid not in self._deleted_early:
                if "detected" in self.seen:
                    self._mark("evicted", now, name_of(pod))
                else:
                    self._deleted_early.add(uid)
            return
        if uid in self._known:
            return
        if "evicted" not in self.seen:
            self._known[uid] = name_of(pod)  # created by a rollout or by scaling
            return
        self._replacements[uid] = name_of(pod)
        self._mark("recreated", now, name_of(pod))
        if pod_node(pod):
            self.new_node = self.new_node or pod_node(pod)
            self._mark("bound", now, f"{name_of(pod)} to {pod_node(pod)}")
        address = pod.get("status", {}).get("podIP", "")
        if address:
            self._addresses[address] = uid
        if pod_ready(pod):
            self._mark("running", now, name_of(pod))

    def _slice(self, item: Object, now: float) -> None:
        ready = [a for e in item.get("endpoints") or [] if e.get("conditions", {}).get("ready") for a in e["addresses"]]
        uids = {self._addresses.get(a, "") for a in ready}
        if not uids & set(self.victims):
            self._mark("endpoint removed", now, f"{len(ready)} ready left")
        for address in ready:
            if self._addresses.get(address, "") in self._replacements:
                self._mark("endpoint added", now, address)

    def steps(self, renewed: float, timing: Timing) -> list[FailoverStep]:
        """`renewed`: when the node's Lease was last renewed, on the same clock as the events."""
        predicted = predict_steps(timing)
        result = []
        for name in STEPS:
            time, what = self.seen.get(name, (None, ""))
            result.append(FailoverStep(name, None if time is None else time - renewed, predicted[name], what))
        return result

    def announced_steps(self, since: float, timing: Timing, noticed: float) -> list[FailoverStep]:
        """Returns the steps, counted from the fault at `since`. `predict_announced_steps` explains `noticed`."""
        steps = self.steps(since, timing)
        predicted = predict_announced_steps(timing, noticed, steps[STEPS.index("evicted")].seconds)
        return [replace(step, predicted=predicted[step.name]) for step in steps]


def last_renewal(lease: Object) -> float:
    """When it was renewed, in seconds since 1970."""
    return parse_time(lease["spec"]["renewTime"])
