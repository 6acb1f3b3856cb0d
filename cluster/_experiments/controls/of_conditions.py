"""The controls of an `await` and of the steady state, by what has to happen for the condition to hold.

A condition has none if the fault itself or its healing brings it about, or if the pods that were spared meet it.
"""

from __future__ import annotations

from collections.abc import Sequence

from cluster._experiments.checkers.inventory import SeenPod
from cluster._experiments.checkers.kubernetes.leader_leases import LEASES
from cluster._experiments.checkers.object_checks import journal_events, observer_events
from cluster._experiments.controls.control import Control
from cluster._experiments.controls.controller_switches import CREATION, JOB_STATUS, MANAGER, POD_STATUS, TAKEOVER
from cluster._experiments.controls.lost_pods import LostPods, is_daemon, timeline_start
from cluster._experiments.history.run import AskedCondition, Run
from cluster._kubernetes.api import meta

_BY_STATUS = ("deployment", "replicaset", "statefulset", "daemonset", "endpoints")
"""Only the manager writes what these conditions read."""
_COUNTS = ("count", "ready", "available", "running", "bound")
_OF_EVERY_POD = ("is rolled out", "are Ready", "is Ready", "is Running", "is bound", "is on")
_OF_READINESS = ("ready", "available", "is rolled out", "are Ready", "is Ready")


def control_of(asked: AskedCondition, time: float, run: Run) -> Control | None:
    """Returns the control of a condition that has held at this time."""
    if asked.never:
        return None
    if asked.subject in ("lease", "role"):
        return TAKEOVER if _needs_takeover(asked, time, run) else None
    if asked.subject in ("node", "nodes"):
        return MANAGER if _needs_marking(asked, time, run) else None
    if asked.subject == "job":
        return JOB_STATUS if asked.predicate in ("is complete", "is failed") and not asked.negated else None
    if asked.subject not in ("pod", "pods", *_BY_STATUS):
        return None
    lost = LostPods(run)
    pods = [pod for pod in lost.of(asked.subject, asked.name) if asked.where in ("", pod.node)]
    if _needs_new_pods(asked, time, pods, lost):
        return CREATION
    return POD_STATUS if _needs_withdrawal(asked, time, lost.at_start(pods), lost) else None


def _needs_takeover(asked: AskedCondition, time: float, run: Run) -> bool:
    name = asked.name.removeprefix("leader:").removeprefix("kube-system/")
    lease = LEASES.get(name, name)
    if asked.negated or lease not in LEASES.values():
        return False
    if asked.predicate in ("changed", "changed hands"):
        return True
    leaders = [
        (host, at)
        for at, host, data, _ in journal_events(run, "role")
        if data.get("name") == lease and data["role"] == "leader"
    ]
    first = [host for host, at in leaders if at <= timeline_start(run)][-1:]
    ends = (effect for fault in run.strikes if fault.since <= time for effect in fault.effects_of("ended"))
    return asked.predicate == "is held" and any(host in effect.targets for effect in ends for host in first)


def _needs_marking(asked: AskedCondition, time: float, run: Run) -> bool:
    """Returns whether it waits for a silent node to be marked."""
    nodes = [event.object for event in observer_events(run, "Node") if event.time <= time]
    latest = {meta.name_of(node): meta.condition(node, "Ready") or {} for node in nodes}
    if not any(ready.get("status") == "Unknown" for ready in latest.values()):
        return False
    if asked.predicate == "notready":
        return not asked.is_met_by(0)
    if asked.predicate == "ready":
        has_all_nodes = not asked.name and not any(fault.did("removed") for fault in run.strikes)
        return has_all_nodes and not asked.is_met_by(len(latest))
    if asked.negated:
        return asked.predicate in ("is Ready", "are Ready")
    if asked.predicate == "has taint":
        return str(asked.value).startswith("node.kubernetes.io/unreachable")
    return asked.predicate in ("is NotReady", "is Unknown", "are NotReady")


def _needs_new_pods(asked: AskedCondition, time: float, pods: Sequence[SeenPod], lost: LostPods) -> bool:
    old = lost.at_start(pods)
    missing = [pod for pod in old if _is_missing(asked, time, pod, lost)]
    # Nothing takes the place of a DaemonSet's pod whose node is lost.
    to_replace = [pod for pod in missing if pod.owners and (not is_daemon(pod) or lost.is_struck(pod, time))]
    if not to_replace and not any(lost.is_new(pod, time) for pod in pods):
        return False
    if asked.predicate in _COUNTS:
        return not any(map(asked.is_met_by, range(len(old) - len(missing) + 1)))
    return asked.predicate in _OF_EVERY_POD and not asked.negated


def _is_missing(asked: AskedCondition, time: float, pod: SeenPod, lost: LostPods) -> bool:
    """Returns whether the pod should no longer count for the condition, whatever the API still says of it."""
    if (asked.subject, asked.predicate) == ("pods", "count"):  # which includes those that are Terminating
        return lost.is_gone(pod, time) and pod.until <= time
    needs_node = asked.subject == "endpoints" or asked.predicate in _OF_READINESS
    return lost.is_gone(pod, time) or (needs_node and lost.is_away(pod, time))


def _needs_withdrawal(asked: AskedCondition, time: float, old: Sequence[SeenPod], lost: LostPods) -> bool:
    """Returns whether it waits until the manager has given up some of the pods."""
    wants_fewer = asked.predicate in _COUNTS and any(map(asked.is_met_by, range(len(old))))
    wants_fewer = wants_fewer and not asked.is_met_by(len(old))
    if asked.subject in _BY_STATUS:
        return wants_fewer
    if any(lost.is_struck(pod, time) for pod in old) or not any(lost.is_away(pod, time) for pod in old):
        return False
    if asked.predicate == "terminating":
        return not asked.is_met_by(0)
    return wants_fewer or asked.predicate == ("is Ready" if asked.negated else "is Terminating")
