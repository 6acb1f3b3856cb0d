"""Gives each Cluster its execution namespace, and empties and removes that when the member leaves.

A Cluster that is deleted stays until its member has removed the copies of its Works. A leave is forced by taking the
Cluster's finalizers away. The Works of a namespace without a Cluster then lose theirs, and the copies stay.
"""

from collections.abc import Iterator

from cluster.api import meta
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import Action, Create, Emit, Object, Patch, Plan, Update
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers import service_import
from cluster.federation.controllers.clusterset import remove
from cluster.federation.controllers.reconciler import Reconciler
from cluster.federation.controllers.works import with_condition

FINALIZER = "karmada.io/cluster-controller"
_SYSTEM = "karmada.io/system"


def reconciler() -> Reconciler:
    kinds = (names.CLUSTER, "Namespace", names.WORK)
    return Reconciler(Controller("cluster-controller", kinds, _keys, reconcile, memory=set))


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    if "/" in key:
        return Plan(tuple(_refuse(view.get(names.WORK, *meta.split_key(key)), ctx.now)))
    cluster, space = view.get(names.CLUSTER, "", key), view.get("Namespace", "", names.execution_space(key))
    if cluster is None:
        return Plan(tuple(_abandon(view, space)))
    if meta.deleting(cluster):
        return Plan(tuple(_leave(view, cluster, space, ctx.memory)))
    return Plan(tuple(_join(cluster, space)))


def _refuse(work: Object | None, now: float) -> Iterator[Action]:
    """Reports on a Work outside the execution namespaces, which no link reads."""
    if work is not None and meta.condition(work, "Applied") is None:
        message = f"no member reads this namespace; create the Work in {names.execution_space('CLUSTER')}"
        conditions = with_condition(work, [], "Applied", ("False", "AppliedFailed", message), now)
        yield Update({**work, "status": {"conditions": conditions}}, "status")


def _join(cluster: Object, space: Object | None) -> Iterator[Action]:
    if FINALIZER not in meta.finalizers_of(cluster):
        yield _set_finalizers(cluster, [*meta.finalizers_of(cluster), FINALIZER])
    if space is None:
        name = names.execution_space(meta.name_of(cluster))
        yield Create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": {_SYSTEM: "true"}}})
        yield Emit(cluster, "Normal", "CreateExecutionSpaceSucceed", f"the member's Works are in the namespace {name}")


def _leave(view: View, cluster: Object, space: Object | None, warned: set[str]) -> Iterator[Action]:
    """The namespace goes last, since it has the Lease of an agent that may still be at work."""
    name, finalizers = meta.name_of(cluster), meta.finalizers_of(cluster)
    works = view.list(names.WORK, names.execution_space(name))
    if works or service_import.FINALIZER in finalizers:
        if names.readiness(cluster) != "True" and meta.uid_of(cluster) not in warned:
            warned.add(meta.uid_of(cluster))
            message = (
                f"{name} is not Ready, so its copies cannot be removed; it leaves when it is back, "
                f"or at once with `capstan federation leave --force {name}`, which lets it keep them"
            )
            yield Emit(cluster, "Warning", "RemoveExecutionSpaceFailed", message)
        yield from (remove(names.WORK, work) for work in works if not meta.deleting(work))
    elif space is not None:
        if not meta.deleting(space):
            yield remove("Namespace", space)
    elif FINALIZER in finalizers:
        yield _set_finalizers(cluster, [each for each in finalizers if each != FINALIZER])
        yield Emit(cluster, "Normal", "RemoveExecutionSpaceSucceed", f"{name} has left, and its Works are removed")


def _abandon(view: View, space: Object | None) -> Iterator[Action]:
    if space is None or _SYSTEM not in meta.labels_of(space):
        return
    for work in view.list(names.WORK, meta.name_of(space)):
        if meta.finalizers_of(work):
            patch = {"metadata": {"finalizers": None, "uid": meta.uid_of(work)}}
            yield Patch(names.WORK, meta.name_of(space), meta.name_of(work), patch)
    if not meta.deleting(space):
        yield remove("Namespace", space)


def _set_finalizers(cluster: Object, finalizers: list[str]) -> Patch:
    patch = {"metadata": {"finalizers": finalizers, "resourceVersion": cluster["metadata"]["resourceVersion"]}}
    return Patch(names.CLUSTER, "", meta.name_of(cluster), patch)


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    obj = new or old or {}
    if kind == names.CLUSTER:
        yield meta.name_of(obj)
    elif cluster := names.cluster_of_space(meta.namespace_of(obj) or meta.name_of(obj)):
        yield cluster
    elif kind == names.WORK:
        yield meta.key_of(obj)
