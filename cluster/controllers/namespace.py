"""Deletes the contents of a namespace that is being deleted, then removes its finalizer. The apiserver does the first,
because it knows all kinds, and reports when the namespace is empty."""

from collections.abc import Iterator

from cluster.api import meta
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Object, Plan, PlanBuilder, Purge, Update
from cluster.controllers.reasons import decided, seen, waiting
from cluster.controllers.view import View

FINALIZER = "kubernetes"


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    namespace = view.get("Namespace", "", key)
    if namespace is None or not meta.deleting(namespace):
        return DONE
    finalizers = (namespace.get("spec") or {}).get("finalizers") or []
    if FINALIZER not in finalizers:
        return DONE
    plan = PlanBuilder()
    because = seen(namespace, "deleting")
    if not ctx.is_disabled("deletion-order"):
        plan.add(Purge(key))
    plan.waits.append(waiting(namespace, "namespace-not-empty", because))  # it holds if the plan stops at the purge
    rest = [f for f in finalizers if f != FINALIZER]
    spec = {**(namespace.get("spec") or {}), "finalizers": rest}
    plan.add(decided(Update({**namespace, "spec": spec}, "finalize"), "namespace-finalized", because))
    return plan.build()


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind == "Namespace":
        if new is not None:
            yield meta.name_of(new)
    elif new is None and old is not None and meta.namespace_of(old):
        namespace = view.get("Namespace", "", meta.namespace_of(old))
        if namespace is not None and meta.deleting(namespace):
            yield meta.name_of(namespace)


CONTROLLER = Controller(
    name="namespace-controller",
    kinds=("Namespace",),
    all_kinds=True,
    keys=_keys,
    reconcile=reconcile,
    qps_factor=20,
    burst_factor=100,
    longest_backoff=60.0,
)
