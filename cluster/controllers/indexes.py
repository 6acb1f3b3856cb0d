"""Looks objects up by what they refer to, at a cost that does not grow with the cluster. Results are sorted by key."""

from collections.abc import Hashable, Iterable, Sequence

from cluster.api import meta, views
from cluster.api.core.volume_views import claims_of
from cluster.api.selectors import Selector
from cluster.controllers.plan import Object
from cluster.controllers.view import View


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


def selecting(view: View, kind: str, *objects: Object | None) -> list[Object]:
    """Returns the Services or budgets whose plain labels all match one of `objects`; expressions are not tested.

    Unlike `may_select` it reads none that only share a label, as all Services of one chart do."""
    shapes = view.count_by_value(kind, _selector_keys)
    if not shapes:
        return []
    wanted = [
        (meta.namespace_of(obj), *[(key, labels.get(key)) for key in keys])
        for obj in objects
        if obj
        for labels in (meta.labels_of(obj),)
        for keys in shapes
    ]
    return view.by_index(kind, _selector_labels, *wanted)


def with_node_labels(view: View, terms: Sequence[Object]) -> list[Object]:
    """Returns the nodes that match one of the nodeSelectorTerms, and perhaps others."""
    wanted: list[Hashable] = []
    for term in terms:
        required = next((each for each in term.get("matchExpressions") or () if each["operator"] == "In"), None)
        if required is None:
            return view.list("Node")
        wanted += [("", required["key"], value) for value in required.get("values") or ()]
    return view.by_index("Node", _labels, *wanted)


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
    namespace, labels = meta.namespace_of(obj), _match_labels(obj)
    return ((namespace, *min(labels.items())) if labels else namespace,)


def _selector_keys(obj: Object) -> Iterable[Hashable]:
    return (tuple(sorted(_match_labels(obj))),)


def _selector_labels(obj: Object) -> Iterable[Hashable]:
    return ((meta.namespace_of(obj), *sorted(_match_labels(obj).items())),)


def _match_labels(obj: Object) -> dict[str, str]:
    selector = (obj.get("spec") or {}).get("selector") or {}
    return selector if obj["kind"] in ("Service", "ReplicationController") else selector.get("matchLabels") or {}
