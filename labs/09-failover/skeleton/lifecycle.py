"""The controller of lost nodes. README.md has the rules."""

from cluster.controllers.plan import Delete, Plan, Update


def set_ready(node, status):
    return Update({**node, "status": {"conditions": [{"type": "Ready", "status": status}]}}, "status")


def evict(pod):
    return Delete("Pod", pod["metadata"]["namespace"], pod["metadata"]["name"], pod["metadata"]["uid"])


def reconcile(view, key, ctx):
    actions = []
    return Plan(tuple(actions))
