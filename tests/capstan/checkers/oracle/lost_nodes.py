"""Short runs in which two workers lose their power, with the timers of the profile `fast`. They are grafted."""

from cluster.config.spec import PROFILES
from tests.capstan.checkers.runs import node, obj, pod, run, seen, strike, with_meta

WORKLOAD = "app=lost"
NOTICED = 0.5 + PROFILES["fast"].node_monitor_grace + 0.1
TOLERATION = 1
ON_TIME = NOTICED + TOLERATION
_TAINT = {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute"}
_EVICTED = {"type": "DisruptionTarget", "status": "True", "reason": "DeletionByTaintManager"}


def _pod(name, machine, *conditions, **fields):
    found = pod(name, 2, machine, labels={"app": "lost"}, **fields)
    found["spec"]["tolerations"] = [{"operator": "Exists", "tolerationSeconds": TOLERATION}]
    return {**found, "status": {"conditions": list(conditions)}}


def lost_zone(evicted=ON_TIME, ready=(0.1, 0.1)):
    """Each worker's pod is `evicted` at this time, and its replacement is `ready` so many seconds later."""
    events, machines = [], ("worker-0", "worker-1")
    for number, (machine, starting) in enumerate(zip(machines, ready, strict=True)):
        old, new, at = f"old-{number}", f"new-{number}", evicted + number / 1000
        events += [
            seen(0, "ADDED", node(machine, 1)),
            seen(0.1, "ADDED", _pod(old, machine)),
            seen(0.5, "ADDED", obj("Lease", machine, 3, meta={"namespace": "kube-node-lease"})),
            seen(NOTICED, "MODIFIED", node(machine, 4, ready=False, spec={"taints": [_TAINT]})),
            seen(at, "MODIFIED", _pod(old, machine, _EVICTED, deletionTimestamp="2026-01-01T00:00:00Z")),
            seen(at + 0.01, "ADDED", _pod(new, "worker-2")),
            seen(at + starting, "MODIFIED", _pod(new, "worker-2", {"type": "Ready", "status": "True"})),
        ]
    events.sort(key=lambda event: event.time)
    events = [seen(0, "ADDED", node("worker-2", 1)), *events]
    case = run(events=events, strikes=[strike("poweroff", 0.6, events[-1].time, *machines)])
    # Masters of its own would change which side of the stage's cut has a majority.
    return with_meta(case, machines={f"kubelet-{number}": f"worker-{number}" for number in range(3)})


VIOLATING = [
    ({"workload": WORKLOAD}, lost_zone(evicted=NOTICED + 0.1)),
    ({"workload": WORKLOAD}, lost_zone(evicted=ON_TIME + 6)),
    ({"workload": WORKLOAD, "within": 5}, lost_zone(ready=(0.1, 3))),
    ({"workload": WORKLOAD, "within": 5}, lost_zone(ready=(3, 0.1))),
]
"""The pods go before their own toleration has ended, or long after it, or only one of the two is back in time."""
