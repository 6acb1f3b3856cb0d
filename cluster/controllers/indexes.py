"""Looks objects up by what they refer to, at a cost that does not grow with the cluster. Results are sorted by key."""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from typing import TYPE_CHECKING

from cluster.api import meta, views
from cluster.api.core.volume_views import claims_of
from cluster.api.selectors import Selector
from cluster.controllers.plan import Object

if TYPE_CHECKING:
    from cluster.controllers.controller import View


def on_node(view: View, kind: str, node: str) -> list[Object]:
    """Pods or VolumeAttachments."""
    return view.by_index(kind, _node, node)


def finished_pods(view: View) -> list[Object]:
    return view.by_index("Pod", _finished, True)


def pods_with_claim(view: View, claim: Object) -> list[Object]:
    return view.by_index("Pod", _claims, meta.key_of(claim))


def selected(view: View, kind: str, namespace: str, selector: Selector, *, orphans: bool = False) -> list[Object]:
    """The objects that match, found by the rarest label that is required. `orphans`: only those without controller."""
    index = _labels_of_orphan if orphans else _labels
    choices: list[list[Hashable]] = [
        [(namespace, each.key, value) for value in each.values]
        for each in selector.requirements
        if each.operator == "In"
    ]
    choices.append([namespace])
    rarest = min(choices, key=lambda values: view.count_by_index(kind, index, *values))
    return [obj for obj in view.by_index(kind, index, *rarest) if selector.matches(meta.labels_of(obj))]


def may_select(view: View, kind: str, *objects: Object | None) -> list[Object]:
    """Services, budgets or workloads: all whose selector matches one of `objects`, and perhaps others."""
    return view.by_index(kind, _required_label, *[value for obj in objects if obj for value in _labels(obj)])


def _node(obj: Object) -> Iterable[Hashable]:
    return (views.pod_node(obj),)


def _finished(pod: Object) -> Iterable[Hashable]:
    return (True,) if views.pod_terminal(pod) else ()


def _claims(pod: Object) -> Iterable[Hashable]:
    return [f"{meta.namespace_of(pod)}/{use.claim}" for use in claims_of(pod)]


def _labels(obj: Object) -> Iterable[Hashable]:
    namespace = meta.namespace_of(obj)
    return [namespace, *[(namespace, key, value) for key, value in meta.labels_of(obj).items()]]


def _labels_of_orphan(obj: Object) -> Iterable[Hashable]:
    return _labels(obj) if meta.controller_of(obj) is None else ()


def _required_label(obj: Object) -> Iterable[Hashable]:
    """One of the values of `_labels` that everything has which `obj` selects."""
    namespace, selector = meta.namespace_of(obj), (obj.get("spec") or {}).get("selector") or {}
    labels = selector if obj["kind"] in ("Service", "ReplicationController") else selector.get("matchLabels")
    return ((namespace, *min(labels.items())) if labels else namespace,)
