"""Reduces the record of real faults to the outcomes that `survive` states for a DaemonSet.

A node counts while it is Ready. It lacks the DaemonSet while no pod of it there is ready, unless that pod is
terminating or of the broken version.
"""

import math
from collections import Counter

from cluster.api import meta, views
from tests.fidelity.agreement import ClusterFailed, Outcome
from tests.fidelity.daemons.on_kubernetes import NEW, STRUCK, serves, version_of

_LOSING_A_NODE = ("reboot", "lost-node-rollout")
_RESTARTING = ("reboot", "broken-rollout", "pressure")


def outcome(grade, nodes, seconds, *, recovered, is_blocked):
    """Without a recovery, the seconds would only say how long the trial has waited."""
    kind = grade + ("" if recovered else " for good") + (", blocks the rollout" if is_blocked else "")
    return Outcome(kind, figures={"nodes": nodes, "seconds": round(seconds, 1)} if recovered else {"nodes": nodes})


def outcomes_of(case, record):
    """Returns the Outcomes by their faults. Raises ClusterFailed if something broke that no fault explains."""
    return {
        window.fault: _outcome_in(window, case, record.events) for window in record.windows if window.name == case.name
    }


def _outcome_in(window, case, events):
    lacked, state, clock = Counter(), _State(window), window.since
    for event in events:
        if event.time > window.until:
            break
        if event.time > window.since:
            _check(event, window)
            lacked.update(dict.fromkeys(state.lacking(), event.time - clock))
            clock = event.time
        state.apply(event)
    lacked.update(dict.fromkeys(state.lacking(), window.until - clock))
    recovered = not state.lacking()
    is_blocked = window.fault in ("rollout", "lost-node-rollout") and state.has_old_pod()
    grade = _grade(window, case, len(lacked), recovered)
    return outcome(grade, len(lacked), max(lacked.values(), default=0), recovered=recovered, is_blocked=is_blocked)


def _check(event, window):
    name = meta.name_of(event.object)
    if event.kind == "Node" and (meta.condition(event.object, "Ready") or {}).get("status") == "Unknown":
        if name != STRUCK or window.fault not in _LOSING_A_NODE:
            raise ClusterFailed(f"{name} was lost under {window.fault}")
    elif name.startswith(window.name) and window.fault not in _RESTARTING and views.pod_restarts(event.object):
        raise ClusterFailed(f"{name} was restarted under {window.fault}")


def _grade(window, case, nodes, recovered):
    if not nodes:
        return "unharmed"
    if recovered:
        return "degraded"
    if window.fault == "broken-rollout" and nodes <= _most_unavailable(case, window) and nodes < len(window.nodes):
        return "degraded"
    if window.fault == "pressure" and case.priority_class and not case.priority_class.startswith("system-"):
        return "degraded"
    return "down"


def _most_unavailable(case, window):
    stated = case.update.get("maxUnavailable", 1)
    if isinstance(stated, int):
        return stated
    return math.ceil(int(stated.removesuffix("%")) * len(window.nodes) / 100)


class _State:
    """The nodes and the pods of one DaemonSet, as the events so far have left them."""

    def __init__(self, window):
        self._window = window
        self._ready = set()
        self._pods = {}

    def apply(self, event):
        name = meta.name_of(event.object)
        if event.kind == "Node" and name in self._window.nodes:
            self._ready.discard(name)
            if views.node_ready(event.object):
                self._ready.add(name)
        elif event.kind == "Pod" and meta.labels_of(event.object).get("app") == self._window.name:
            self._pods[name] = event.object
            if event.type == "DELETED":
                del self._pods[name]

    def lacking(self):
        return self._ready - {views.pod_node(pod) for pod in self._pods.values() if serves(pod)}

    def has_old_pod(self):
        updated = {views.pod_node(pod) for pod in self._pods.values() if version_of(pod) == NEW and serves(pod)}
        return any(views.pod_node(pod) in self._ready - updated for pod in self._pods.values() if not version_of(pod))
