"""Gives each Service of type LoadBalancer a balancer of the cloud. A finalizer keeps the Service until that is gone."""

from collections.abc import Iterator
from functools import partial

from cluster.api import meta, views
from cluster.controllers.cloud.calls import LONGEST_VALID, Calls
from cluster.controllers.controller import Context, Controller, fields_changed
from cluster.controllers.plan import DONE, Emit, Object, Plan, Update
from cluster.controllers.view import View

FINALIZER = "service.kubernetes.io/load-balancer-cleanup"
EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"


def keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind == "Service":
        yield meta.key_of(new or old or {})
    elif fields_changed(old, new, "metadata.labels", "metadata.deletionTimestamp", "status.addresses"):
        yield from map(meta.key_of, view.by_index("Service", _balanced, True))


def _balanced(service: Object) -> tuple[bool]:
    return (_wants_balancer(service),)


def reconcile(view: View, key: str, context: Context) -> Plan:
    calls: Calls = context.memory
    service = view.get("Service", *meta.split_key(key)) or {}
    wanted, finalizers = _wants_balancer(service), meta.finalizers_of(service) if service else []
    if FINALIZER not in finalizers:
        calls.forget(key)
        return Plan((_with_finalizers(service, [*finalizers, FINALIZER]),), 0.0) if wanted else DONE
    if wanted:
        call, words = calls.of(key, "ensure-balancer", _balancer(view, service), context), ("Ensuring", "Ensured")
    else:
        call, words = calls.of(key, "delete-balancer", {"id": meta.uid_of(service)}, context), ("Deleting", "Deleted")
    if not (wait := call.wait(context, min(context.timing.resync, LONGEST_VALID))):
        news = [[Emit(service, "Normal", f"{word}LoadBalancer", f"{word} load balancer")] for word in words]
        before, after = news if call.answer is None else ((), ())
        return call.ask(partial(_failed, service), before, after, hints={"published": _published(view)})
    if call.answer is None:
        return Plan((), wait)
    status = service.get("status") or {}
    balancer = {"ingress": [{"ip": call.answer["ip"], "ipMode": "VIP"}]} if wanted else {}
    if (status.get("loadBalancer") or {}) != balancer:
        return Plan((Update({**service, "status": {**status, "loadBalancer": balancer}}, "status"),), wait)
    return Plan((), wait) if wanted else Plan((_with_finalizers(service, [f for f in finalizers if f != FINALIZER]),))


def _wants_balancer(service: Object) -> bool:
    spec = service.get("spec") or {}
    return spec.get("type") == "LoadBalancer" and not spec.get("loadBalancerClass") and not meta.deleting(service)


def _balancer(view: View, service: Object) -> Object:
    """Nodes that are not Ready stay behind it: its health checks leave them out."""
    spec = service["spec"]
    nodes = (node for node in view.list("Node") if not meta.deleting(node) and EXCLUDED not in meta.labels_of(node))
    return {
        "id": meta.uid_of(service),
        "service": meta.key_of(service),
        "ip": spec.get("loadBalancerIP") or "",
        "ports": [[port.protocol, port.port, port.node_port] for port in views.service_ports(service)],
        "nodes": {meta.name_of(node): ip for node in nodes if (ip := views.node_address(node))},
        "local": spec.get("externalTrafficPolicy") == "Local",
        "sticky": spec.get("sessionAffinity") == "ClientIP",
        "sources": spec.get("loadBalancerSourceRanges") or [],
    }


def _published(view: View) -> dict[str, str]:
    """Returns the address in the status of each Service that wants a balancer, by the Service's UID."""
    return {
        meta.uid_of(service): point["ip"]
        for service in view.by_index("Service", _balanced, True)
        for point in ((service.get("status") or {}).get("loadBalancer") or {}).get("ingress") or ()
        if point.get("ip")
    }


def _with_finalizers(service: Object, finalizers: list[str]) -> Update:
    return Update({**service, "metadata": {**service["metadata"], "finalizers": finalizers}})


def _failed(service: Object, why: str) -> Emit:
    return Emit(service, "Warning", "SyncLoadBalancerFailed", f"Error syncing load balancer: {why}")


CONTROLLER = Controller("service-controller", ("Service", "Node"), keys, reconcile)
