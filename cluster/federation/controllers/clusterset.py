"""The hub's records of exported Services, and the rules by which several exports become one Service (KEP-1645).

The hub keeps each member's export in that member's execution namespace: the Service as a ServiceImport with the name
NAMESPACE.NAME, and its endpoints as EndpointSlices. The annotation SERVICE has the
key of the Service in each of them.
"""

import hashlib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from cluster.api import meta
from cluster.controllers.plan import Action, Create, Delete, Object, Update
from cluster.controllers.view import View
from cluster.federation.api import names

SERVICE = "federation.capstan.io/service"
SINCE = "federation.capstan.io/exported-since"
SERVICE_NAME = "kubernetes.io/service-name"
MANAGED = {"endpointslice.kubernetes.io/managed-by": "federation.capstan.io"}
SHARED_FIELDS = {
    "type": "TypeConflict",
    "sessionAffinity": "SessionAffinityConflict",
    "sessionAffinityConfig": "SessionAffinityConfigConflict",
    "internalTrafficPolicy": "InternalTrafficPolicyConflict",
    "trafficDistribution": "TrafficDistributionConflict",
}
"""These fields of a Service come from its oldest export. Each has the reason that a difference in it is given."""


@dataclass(frozen=True, slots=True)
class Export:
    """One member's export. `spec` is that of a ServiceImport."""

    cluster: str
    spec: Object
    labels: Object
    annotations: Object
    since: str


def service_of(obj: Object) -> Iterator[str]:
    """Yields the key of the Service for which a federation's controller made this object. It is an index."""
    if key := meta.annotations_of(obj).get(SERVICE):
        yield key


def exports_of(view: View, key: str) -> list[Export]:
    """Returns the exports of a Service by the members that are not leaving, the oldest first."""
    found = []
    for record in view.by_index(names.SERVICE_IMPORT, service_of, key):
        cluster = view.get(names.CLUSTER, "", names.cluster_of_space(meta.namespace_of(record)))
        if cluster is not None and not meta.deleting(cluster) and "spec" in record:
            notes = meta.annotations_of(record)
            exported = {name: value for name, value in notes.items() if name not in (SERVICE, SINCE)}
            since = notes.get(SINCE, "")
            found.append(Export(meta.name_of(cluster), record["spec"], meta.labels_of(record), exported, since))
    return sorted(found, key=lambda export: (export.since, export.cluster))


def united_ports(exports: Sequence[Export]) -> list[Object]:
    """Returns the ports of all exports. Of two that one Service cannot have together, the older export's stays."""
    united: list[Object] = []
    for port in (port for export in exports for port in export.spec["ports"]):
        if not any(_clash(port, other) for other in united):
            united.append(port)
    return united


def _clash(one: Object, other: Object) -> bool:
    if not one.get("name") or not other.get("name"):  # only a Service's single port may lack a name
        return True
    return one["name"] == other["name"] or (one["port"], one.get("protocol")) == (other["port"], other.get("protocol"))


def conflicts(exports: Sequence[Export]) -> list[str]:
    """Returns a reason for each way in which the exports differ."""
    compared: dict[str, list[object]] = {
        "PortConflict": [sorted(sorted(port.items()) for port in export.spec["ports"]) for export in exports],
        **{reason: [export.spec.get(field) for export in exports] for field, reason in SHARED_FIELDS.items()},
        "LabelsConflict": [export.labels for export in exports],
        "AnnotationsConflict": [export.annotations for export in exports],
    }
    return [reason for reason, values in compared.items() if any(value != values[0] for value in values)]


def short_name(prefix: str, name: str, most: int) -> str:
    """Returns prefix and name, cut and ended by a hash if together they have more than `most` characters."""
    if len(prefix + name) <= most:
        return prefix + name
    return f"{(prefix + name)[: most - 11].rstrip('-.')}-{hashlib.sha256(name.encode()).hexdigest()[:10]}"


def make_so(kind: str, wanted: Iterable[Object], existing: Iterable[Object], fields: Sequence[str]) -> list[Action]:
    """Returns the writes after which just the wanted objects exist, with their labels, annotations and these fields."""
    left = {meta.key_of(obj): obj for obj in existing}
    actions: list[Action] = []
    for obj in wanted:
        old = left.pop(meta.key_of(obj), None)
        if old is None:
            actions.append(Create(obj))
        elif not meta.deleting(old) and _content(old, fields) != _content(obj, fields):
            own = {part: obj["metadata"].get(part) or {} for part in ("labels", "annotations")}
            changed = {field: obj.get(field) for field in fields}
            actions.append(Update({**old, **changed, "metadata": {**old["metadata"], **own}}))
    return actions + [remove(kind, obj) for obj in left.values() if not meta.deleting(obj)]


def remove(kind: str, obj: Object) -> Delete:
    return Delete(kind, meta.namespace_of(obj), meta.name_of(obj), meta.uid_of(obj))


def _content(obj: Object, fields: Sequence[str]) -> list[object]:
    return [meta.labels_of(obj), meta.annotations_of(obj), *(obj.get(field) or None for field in fields)]


def endpoint_slice(metadata: Object, source: Object, ports: list[Object], endpoints: list[Object]) -> Object:
    head = {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": metadata}
    return {**head, "addressType": source["addressType"], "ports": ports, "endpoints": endpoints}


def slices_by_service(slice: Object) -> Iterator[str]:
    """Yields the key of the Service that an EndpointSlice belongs to. It is an index."""
    if name := meta.labels_of(slice).get(SERVICE_NAME):
        yield f"{meta.namespace_of(slice)}/{name}"
