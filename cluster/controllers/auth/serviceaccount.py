"""Keeps a ServiceAccount called default in every namespace."""

from collections.abc import Iterator

from cluster.api import meta
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Create, Object, Plan
from cluster.controllers.reasons import decided, seen
from cluster.controllers.view import View

DEFAULT = "default"


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    namespace = view.get("Namespace", "", key)
    if namespace is None or meta.deleting(namespace) or view.get("ServiceAccount", key, DEFAULT) is not None:
        return DONE
    metadata = {"name": DEFAULT, "namespace": key}
    create = Create({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata})
    return Plan((decided(create, "default-created", seen(namespace, "created"), kind="ServiceAccount", namespace=key),))


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind == "Namespace":
        if new is not None:
            yield meta.name_of(new)
    elif new is None and old is not None and meta.name_of(old) == DEFAULT:
        yield meta.namespace_of(old)


CONTROLLER = Controller(
    name="serviceaccount-controller", kinds=("Namespace", "ServiceAccount"), keys=_keys, reconcile=reconcile
)
