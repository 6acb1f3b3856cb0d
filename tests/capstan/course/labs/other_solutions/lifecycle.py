"""A controller of lost nodes that times each toleration from the look at which it found the node lost."""

from dataclasses import dataclass

from cluster.controllers.plan import Delete, Plan, Update

GRACE_SECONDS = 40
UNREACHABLE = "node.kubernetes.io/unreachable"


@dataclass
class Watch:
    stamp: str
    changed: float
    lost: float | None = None


def with_ready(node, status):
    others = [condition for condition in node["status"]["conditions"] if condition["type"] != "Ready"]
    conditions = [*others, {"type": "Ready", "status": status, "reason": "LeaseWatched"}]
    return Update({**node, "status": {**node["status"], "conditions": conditions}}, "status")


def is_due(pod, lost_for):
    entries = {entry["key"]: entry for entry in pod["spec"].get("tolerations", [])}
    if UNREACHABLE not in entries:
        return True
    seconds = entries[UNREACHABLE].get("tolerationSeconds")
    return seconds is not None and lost_for >= seconds


def reconcile(view, key, ctx):
    now, watches, actions = ctx.monotonic, {}, []
    leases = {lease["metadata"]["name"]: lease for lease in view.list("Lease")}
    for node in view.list("Node"):
        name = node["metadata"]["name"]
        stamp, watch = leases[name]["spec"]["renewTime"], ctx.memory.get("watches", {}).get(name)
        if watch is None or watch.stamp != stamp:
            watch = Watch(stamp, now)
        if watch.lost is None and now - watch.changed > GRACE_SECONDS:
            watch.lost = now
        watches[name], status = watch, "True" if watch.lost is None else "Unknown"
        if {c["type"]: c["status"] for c in node["status"]["conditions"]}["Ready"] != status:
            actions.append(with_ready(node, status))
    ctx.memory["watches"] = watches
    if any(watch.lost is None for watch in watches.values()):
        for pod in view.list("Pod"):
            own, lost = pod["metadata"], watches[pod["spec"]["nodeName"]].lost
            if lost is not None and is_due(pod, now - lost):
                actions.append(Delete("Pod", own["namespace"], own["name"], own["uid"]))
    return Plan(tuple(actions))
