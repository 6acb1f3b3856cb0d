"""Keeps a route of the cloud to the pods of each node, and the node's condition NetworkUnavailable."""

from collections.abc import Iterator

from cluster.api import meta
from cluster.controllers.cloud.calls import LONGEST_VALID, Calls
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Emit, Object, Plan, Update
from cluster.controllers.view import View

CONDITION = "NetworkUnavailable"
CREATED = ("False", "RouteCreated", "RouteController created a route")
MISSING = ("True", "NoRouteCreated", "RouteController failed to create a route")


def keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    yield "routes"


def reconcile(view: View, key: str, context: Context) -> Plan:
    calls: Calls = context.memory
    nodes = [node for node in view.list("Node") if (node.get("spec") or {}).get("podCIDR")]
    if not nodes:
        return DONE
    call = calls.of(key, "set-routes", {meta.name_of(node): node["spec"]["podCIDR"] for node in nodes}, context)
    if not (wait := call.wait(context, min(context.timing.resync, LONGEST_VALID))):
        about = min(nodes, key=lambda node: _status(node) == CREATED[0])
        return call.ask(lambda why: Emit(about, "Warning", "FailedToCreateRoute", f"Could not set routes: {why}"))
    updates = []
    for node in nodes:
        # A route that exists stays when the cloud fails to answer.
        routed = _status(node) == CREATED[0] if call.answer is None else meta.name_of(node) in call.answer
        wanted, status = CREATED if routed else MISSING, node.get("status") or {}
        if _status(node) != wanted[0]:
            now = meta.timestamp(context.now)
            conditions = meta.set_condition(status.get("conditions") or (), CONDITION, *wanted, now)
            updates.append(Update({**node, "status": {**status, "conditions": conditions}}, "status"))
    return Plan(tuple(updates), wait)


def _status(node: Object) -> str:
    return str((meta.condition(node, CONDITION) or {}).get("status"))


CONTROLLER = Controller("route-controller", ("Node",), keys, reconcile)
