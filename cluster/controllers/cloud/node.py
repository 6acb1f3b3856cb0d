"""Asks the cloud about nodes that are new or not Ready, and believes it: a Node without an instance is deleted."""

from collections.abc import Iterator

from cluster.api import meta, views
from cluster.controllers.cloud.calls import Calls
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Delete, Emit, Object, Plan, Update
from cluster.controllers.view import View

UNINITIALIZED = "node.cloudprovider.kubernetes.io/uninitialized"
SHUTDOWN = "node.cloudprovider.kubernetes.io/shutdown"


def keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    yield meta.name_of(new or old or {})


def reconcile(view: View, key: str, context: Context) -> Plan:
    calls: Calls = context.memory
    node = view.get("Node", "", key)
    taints = {taint["key"] for taint in views.taints(node or {})}
    if node is None or (views.node_ready(node) and UNINITIALIZED not in taints):
        calls.forget(key)
        return Plan((Update(_without(node, SHUTDOWN)),)) if node and SHUTDOWN in taints else DONE
    call = calls.of(key, "get-instance", {"name": key, "uid": meta.uid_of(node)}, context)
    if not (wait := call.wait(context, context.timing.node_monitor_period)):
        return call.ask(lambda why: Emit(node, "Warning", "InstanceUnknown", f"Error asking the cloud: {why}"))
    instance = call.answer or {"state": ""}
    if instance["state"] == "on" and UNINITIALIZED in taints:
        metadata = {**node["metadata"], "labels": {**meta.labels_of(node), **instance["labels"]}}
        event = Emit(node, "Normal", "Synced", "Node synced successfully")
        return Plan((Update({**_without(node, UNINITIALIZED), "metadata": metadata}), event), wait)
    if views.node_ready(node) or meta.deleting(node):
        return Plan((), wait)
    if instance["state"] == "gone":
        text = f"Deleting node {key} because it does not exist in the cloud provider"
        return Plan((Delete("Node", "", key, meta.uid_of(node)), Emit(node, "Normal", "DeletingNode", text)))
    if instance["state"] == "off" and SHUTDOWN not in taints:
        spec = {**node["spec"], "taints": [*views.taints(node), {"key": SHUTDOWN, "effect": "NoSchedule"}]}
        return Plan((Update({**node, "spec": spec}),), wait)
    return Plan((), wait)


def _without(node: Object, taint: str) -> Object:
    return {**node, "spec": {**node["spec"], "taints": [each for each in views.taints(node) if each["key"] != taint]}}


CONTROLLER = Controller("cloud-node-controller", ("Node",), keys, reconcile)
