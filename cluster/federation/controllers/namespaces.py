"""Propagates the hub's namespaces to every member, without a policy."""

from collections.abc import Iterator

from cluster.api import meta
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Emit, Object, Plan, Verify
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers import works
from cluster.federation.controllers.overrides import OverrideFailed
from cluster.federation.controllers.reconciler import Reconciler
from cluster.federation.controllers.selection import is_reserved

SKIP = "namespace.karmada.io/skip-auto-propagation"
_MADE_FOR = "federation.capstan.io/namespace"


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    namespace = view.get("Namespace", "", key)
    if namespace is None:
        removals = [action for work in view.by_index(names.WORK, _namespace_of, key) for action in works.remove(work)]
        return Plan((Verify("Namespace", "", key, "unchanged"), *removals)) if removals else DONE
    if not goes_everywhere(namespace):  # its Works stay, since their removal would delete all that runs in it
        return DONE
    clusters = (works.open_cluster(view, meta.name_of(each)) for each in view.list(names.CLUSTER))
    try:
        wanted = [works.build(view, namespace, cluster, {}, {_MADE_FOR: key}) for cluster in clusters if cluster]
    except OverrideFailed as error:
        if ctx.memory.get(key) == str(error):
            return DONE
        ctx.memory[key] = str(error)
        return Plan((Emit(namespace, "Warning", "ApplyOverridePolicyFailed", str(error)),))
    ctx.memory.pop(key, None)
    return Plan(tuple(action for work in wanted for action in works.write(view, work)))


def goes_everywhere(namespace: Object) -> bool:
    name = meta.name_of(namespace)
    if name == "default" or is_reserved(name):
        return False
    return meta.labels_of(namespace).get(SKIP, "").lower() != "true" and not meta.deleting(namespace)


def _namespace_of(work: Object) -> Iterator[str]:
    if name := meta.annotations_of(work).get(_MADE_FOR):
        yield name


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    obj = new or old or {}
    if kind == names.CLUSTER_OVERRIDE_POLICY or works.changes_clusters(kind, old, new):
        yield from map(meta.name_of, view.list("Namespace"))
    elif kind == "Namespace":
        yield meta.name_of(obj)
    elif kind == names.WORK and works.manifest_of(obj)["kind"] == "Namespace":
        yield meta.name_of(works.manifest_of(obj))


_KINDS = ("Namespace", names.CLUSTER, names.CLUSTER_OVERRIDE_POLICY, names.WORK)
RECONCILER = Reconciler(Controller("namespace-sync-controller", _KINDS, _keys, reconcile, memory=dict))
