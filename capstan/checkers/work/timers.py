"""Says whether the faults of a run have outlasted the timer that a mechanism waits on.

Most mechanisms have work only when their timer has run out: a standby takes a Lease after it has expired. `too_short`
explains why those had none. The work of the others is the wait itself, and begins at once. A pod tolerates a taint from
the moment when its node gets one, so a cut of 5 s gives tolerations work. But no pod is evicted within 5 s whatever it
tolerates, and the run says nothing about what happens afterwards. `WAITS` has the mechanisms of that kind."""

import math
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass

from capstan.checkers.failover.lost_hosts import leader_timeout, lost_nodes, timing_of
from capstan.checkers.failover.timeline import predict_steps
from capstan.checkers.fault_windows import fault_end, hitting, merge_windows
from capstan.checkers.kubernetes.node_taints import taint_periods
from capstan.checkers.object_checks import journal_events
from capstan.checkers.work import store
from capstan.checkers.work.aftermath import Aftermath
from capstan.history.run import Run
from cluster.api import meta
from cluster.config.spec import OFF, Timing
from cluster.journal.decisions.values import DECISION

_TOLERATED_BY_DEFAULT = ("node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable")


@dataclass(frozen=True, slots=True)
class Wait:
    """A wait that ends in an `event`. `seconds` is the longest that a fault needs for that, where the timers tell.

    A control of a run that ended sooner `shows` only this much."""

    event: str
    shows: str
    ran_out: Callable[[Aftermath], bool]
    seconds: Callable[[Timing], float] | None = None


def _latest(step: str) -> Callable[[Timing], float]:
    return lambda timing: predict_steps(timing)[step][1]


def _outlasted_a_toleration(seen: Aftermath) -> bool:
    """Returns whether a pod was evicted, or one without tolerations of its own would have been."""
    if "taint-evicted" in seen.rules:
        return True
    usual = timing_of(seen.run).default_toleration
    for periods in taint_periods(seen.run).values():
        during = [period for period in periods if seen.has(period.since)]
        if any(taint["key"] not in _TOLERATED_BY_DEFAULT for period in during for taint in period.taints):
            return True
        # A timer runs on when one taint takes the place of another.
        windows = merge_windows((period.since, min(period.until, seen.run.meta.seconds)) for period in during)
        if any(until - since >= usual for since, until in windows):
            return True
    return False


def _waits(seen: Aftermath, rule: str) -> Iterator[tuple[float, float]]:
    """Yields the beginning and the planned end of each wait by this rule."""
    for time, _, decision, _ in journal_events(seen.run, DECISION):
        if decision["rule"] == rule and seen.has(time):
            yield time, time + decision["facts"]["seconds"]


def _outlasted_a_detach(seen: Aftermath) -> bool:
    if "claim-in-use" in seen.rules:  # the protection of a claim has no timer
        return True
    ends = [fault_end(fault, seen.run) for fault in hitting(seen.run)] or [seen.run.meta.seconds]
    writes = journal_events(seen.run, "write")
    detached = [time for time, _, w, _ in writes if (w.get("kind"), w.get("verb")) == ("VolumeAttachment", "delete")]
    for since, due in _waits(seen, "detach-awaits-unmount"):
        if min([due, *(time for time in detached if time >= since)]) <= max(ends):
            return True
    return False


def _restarted_after_a_backoff(seen: Aftermath) -> bool:
    waiting = set()
    for decision in seen.notes(DECISION):
        if decision["rule"] == "container-backoff":
            waiting.add(decision["subject"])
        elif decision["rule"] == "container-restarted" and decision["subject"] in waiting:
            return True
    return False


def _outlasted_a_daemon_backoff(seen: Aftermath) -> bool:
    return any(due <= seen.run.meta.seconds for _, due in _waits(seen, "daemon-backs-off"))


def _shrank(seen: Aftermath) -> bool:
    wanted: dict[str, int] = {}
    for event in seen.events("HorizontalPodAutoscaler"):
        uid, count = meta.uid_of(event.object), (event.object.get("status") or {}).get("desiredReplicas") or 0
        if count < wanted.get(uid, 0):
            return True
        wanted[uid] = count
    return False


def _missed_a_quorum(seen: Aftermath) -> bool:
    return store.refused_without_quorum(seen, for_at_least=timing_of(seen.run).raft_election)


_QUORUM = Wait(
    "a member of the store could have noticed that it had no quorum",
    "only the first moments without a quorum",
    _missed_a_quorum,
    lambda timing: 2 * timing.raft_election,
)
WAITS: Mapping[str, Wait] = {
    "read-quorum": _QUORUM,
    "quorums": _QUORUM,
    "node-grace": Wait(
        "any node could have been marked as lost",
        "only that a node is not marked at once",
        lambda seen: "node-marked-unknown" in seen.rules,
        _latest("detected"),
    ),
    "toleration-time": Wait(
        "any pod could have been evicted",
        "only that pods are not evicted at once",
        _outlasted_a_toleration,
        _latest("evicted"),
    ),
    "volume-protection": Wait(
        "any volume could have been taken from a lost node",
        "only that a volume is not detached at once",
        _outlasted_a_detach,
        lambda timing: _latest("evicted")(timing) + timing.force_detach,
    ),
    "crash-backoff": Wait(
        "any container's back-off had run out", "only that a restart waits", _restarted_after_a_backoff
    ),
    "daemon-backoff": Wait(
        "any DaemonSet's back-off had run out", "only that a replacement waits", _outlasted_a_daemon_backoff
    ),
    "autoscaler-window": Wait(
        "any autoscaler's window had run out", "only that autoscalers do not shrink at once", _shrank
    ),
}
_AFTER_LOST_NODE = {
    **dict.fromkeys(("node-grace", "controller-manager", "endpointslice-controller", "proxy"), "detected"),
    **dict.fromkeys(("toleration-time", "pod-creation", "replica-count", "scheduler"), "evicted"),
    **dict.fromkeys(("statefulset-identity", "volume-protection", "graceful-deletion", "pod-termination"), "evicted"),
}
"""The step after the loss of a node at which each of these mechanisms gets its work."""
_LEADERS = {"elections": "store", "leader-state": "store", "lease-takeover": "kube-controller-manager"}


def longest_node_loss(run: Run) -> float:
    """Returns the seconds for which a node was lost while the masters could notice that, or 0."""
    losses = (loss for fault in hitting(run) for loss in lost_nodes(run, fault))
    return max((loss.seconds for loss in losses if loss.is_replaceable), default=0.0)


def too_short(run: Run, mechanism: str) -> str:
    """Returns a clause on the timer that the faults have not outlasted, or "" if the mechanism waited on none."""
    if mechanism in _AFTER_LOST_NODE:
        step, lasted = _AFTER_LOST_NODE[mechanism], longest_node_loss(run)
        timing = timing_of(run)
        if lasted and step == "evicted" and timing.eviction_interval == OFF:
            return "a node was lost, but node-eviction-rate is 0, so its pods are never evicted"
        needed = _latest(step)(timing)
        if 0 < lasted < needed:
            what = "its pods are evicted" if step == "evicted" else "that is noticed"
            waits = f"the grace period of {timing.node_monitor_grace:g} s"
            if step == "evicted":
                waits += f" and the default toleration of {timing.default_toleration:g} s"
            enough = f"{math.ceil(needed)} s are enough, with a margin"
            return f"a node was lost for {lasted:.3g} s, but {what} only after {waits} ({enough})"
    if mechanism in _LEADERS:
        lasting = [fault for fault in hitting(run) if fault.did("cut", "stopped")]
        lasted = max((fault_end(fault, run) - fault.since for fault in lasting), default=math.inf)
        if lasted < (needed := leader_timeout(run, _LEADERS[mechanism])):
            return f"a fault lasted {lasted:.3g} s, and it takes up to {math.ceil(needed)} s to replace a silent leader"
    return ""
