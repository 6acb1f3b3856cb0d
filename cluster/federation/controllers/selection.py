"""Says which objects a policy's resource selectors match, and which clusters its affinities match."""

from collections.abc import Iterable

from cluster.api import meta
from cluster.api.kinds import kind_key
from cluster.api.meta import Object
from cluster.api.selectors import from_label_selector
from cluster.federation.api import names

NO_MATCH, BY_KIND, BY_LABELS, BY_NAME = range(4)
"""These are the implicit priorities of a selector: the more exactly it names an object, the higher."""
BINDINGS = (names.BINDING, names.CLUSTER_BINDING)


def selector_priority(selectors: Iterable[Object], obj: Object) -> int:
    """Returns the highest implicit priority with which one of the selectors matches the object."""
    return max((_priority(selector, obj) for selector in selectors), default=NO_MATCH)


def _priority(selector: Object, obj: Object) -> int:
    # Versions are not compared, because the hub shows an object in one of its kind's versions only.
    if kind_key(selector) != kind_key(obj) or selector.get("namespace", "") not in ("", meta.namespace_of(obj)):
        return NO_MATCH
    if selector.get("name"):
        return BY_NAME if selector["name"] == meta.name_of(obj) else NO_MATCH
    if "labelSelector" not in selector:
        return BY_KIND
    return BY_LABELS if from_label_selector(selector["labelSelector"]).matches(meta.labels_of(obj)) else NO_MATCH


def cluster_matches(affinity: Object | None, cluster: Object) -> bool:
    return not mismatch(affinity or {}, cluster)


def mismatch(affinity: Object, cluster: Object) -> str:
    """Returns why a cluster affinity does not match the cluster, or "" if it does."""
    name, spec = meta.name_of(cluster), cluster.get("spec") or {}
    if name in affinity.get("exclude", ()):
        return "the policy excludes it"
    if affinity.get("clusterNames") and name not in affinity["clusterNames"]:
        return f"it is not among the clusterNames ({', '.join(affinity['clusterNames'])})"
    labels = from_label_selector(affinity.get("labelSelector", {}))
    if not labels.matches(meta.labels_of(cluster)):
        return f"its labels do not match {labels}"
    for term in affinity.get("fieldSelector", {}).get("matchExpressions", ()):
        values, wanted = term.get("values", ()), term["operator"] == "In"
        if any(value in values for value in field_values(spec, term["key"])) != wanted:
            return f"its {term['key']} is {'not ' * wanted}one of {', '.join(values)}"
    return ""


def field_values(spec: Object, field: str) -> list[str]:
    """Returns a cluster's provider, its region or its zones."""
    return [value for value in (spec.get("zones", ()) if field == "zone" else [spec.get(field)]) if value]


def is_reserved(namespace: str) -> bool:
    """Returns whether the objects of this namespace belong to the hub itself, and are never propagated."""
    return namespace in ("karmada-system", "karmada-cluster") or namespace.startswith(("kube-", "karmada-es-"))


def is_propagated(kind: str) -> bool:
    """Returns whether a policy may select the kind with this key."""
    return kind not in ("Event", "Event.events.k8s.io", "Lease") and not kind.endswith(".karmada.io")


def binding_name(obj: Object) -> str:
    return f"{meta.name_of(obj).replace(':', '.')}-{obj['kind']}".lower()


def binding_kind(namespace: str) -> str:
    return names.BINDING if namespace else names.CLUSTER_BINDING
