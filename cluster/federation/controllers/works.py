"""Builds Works and reads them. A Work holds one manifest, and lies in the hub's namespace for one member."""

import hashlib
from collections.abc import Iterator, Mapping

from cluster.api import meta
from cluster.api.kinds import kind_key
from cluster.controllers.controller import fields_changed
from cluster.controllers.plan import Action, Create, Delete, Object, Update
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers import manifests, overrides

FINALIZER = "karmada.io/execution-controller"
CONFLICT_RESOLUTION = "work.karmada.io/conflict-resolution"
_BINDING_NAMESPACE, _BINDING_NAME = "resourcebinding.karmada.io/namespace", "resourcebinding.karmada.io/name"
_CLUSTER_BINDING_NAME = "clusterresourcebinding.karmada.io/name"
_CLUSTER_FIELDS = ("metadata.labels", "metadata.deletionTimestamp", "spec.provider", "spec.region", "spec.zones")


def name_for(kind: str, namespace: str, name: str) -> str:
    """Returns the name that the Works of one template have. `kind` is the key of its kind."""
    digest = hashlib.sha256(f"{kind}/{namespace}/{name}".encode()).digest()
    plain = "".join(letter if letter.isascii() and letter.isalnum() else "-" for letter in name.lower()[:200])
    return f"{plain.strip('-') or 'work'}-{meta.safe_encode(str(int.from_bytes(digest[:5], 'big')))}"


def manifest_of(work: Object) -> Object:
    manifest: Object = work["spec"]["workload"]["manifests"][0]
    return manifest


def report_of(work: Object) -> Object:
    """Returns the entry of `status.manifestStatuses`, or {} while the member has not reported a copy."""
    return next(iter((work.get("status") or {}).get("manifestStatuses") or ()), {})


def cluster_of(work: Object) -> str:
    return names.cluster_of_space(meta.namespace_of(work))


def binding_of(work: Object) -> Iterator[str]:
    """Yields the key of the binding from which the Work was made. It is an index."""
    notes = meta.annotations_of(work)
    if _BINDING_NAME in notes:
        yield f"{notes.get(_BINDING_NAMESPACE, '')}/{notes[_BINDING_NAME]}"
    elif _CLUSTER_BINDING_NAME in notes:
        yield notes[_CLUSTER_BINDING_NAME]


def binding_annotations(binding: Object) -> dict[str, str]:
    if namespace := meta.namespace_of(binding):
        return {_BINDING_NAMESPACE: namespace, _BINDING_NAME: meta.name_of(binding)}
    return {_CLUSTER_BINDING_NAME: meta.name_of(binding)}


def open_cluster(view: View, name: str) -> Object | None:
    """Returns the Cluster if it takes Works, which it does once it has joined and until it begins to leave."""
    cluster, space = view.get(names.CLUSTER, "", name), view.get("Namespace", "", names.execution_space(name))
    return cluster if all(obj is not None and not meta.deleting(obj) for obj in (cluster, space)) else None


def changes_clusters(kind: str, old: Object | None, new: Object | None) -> bool:
    """Returns whether a change may open or close a cluster, or make other overrides apply to it."""
    if kind == "Namespace" and names.cluster_of_space(meta.name_of(new or old or {})):
        return fields_changed(old, new, "metadata.deletionTimestamp")
    return kind == names.CLUSTER and fields_changed(old, new, *_CLUSTER_FIELDS)


def build(view: View, template: Object, cluster: Object, share: Object, notes: Mapping[str, str]) -> Object:
    """Returns the template's Work for a cluster, with `share` in the manifest's spec and `notes` as annotations.
    Raises OverrideFailed."""
    manifest = manifests.portable(template)
    if share:
        manifest["spec"] |= share
    manifest, applied = overrides.apply(view, manifest, cluster)
    metadata = {
        "name": name_for(kind_key(template), meta.namespace_of(template), meta.name_of(template)),
        "namespace": names.execution_space(meta.name_of(cluster)),
        "annotations": {**notes, **applied},
        "finalizers": [FINALIZER],
    }
    spec = {"workload": {"manifests": [manifests.with_origin(manifest, template)]}}
    return {"apiVersion": names.API_VERSIONS[names.WORK], "kind": "Work", "metadata": metadata, "spec": spec}


def is_as(work: Object, wanted: Object) -> bool:
    return not meta.deleting(work) and _updated(work, wanted) == work


def write(view: View, wanted: Object) -> list[Action]:
    """Returns the next write on the way to this Work, if one can be made now."""
    work = view.get(names.WORK, meta.namespace_of(wanted), meta.name_of(wanted))
    if work is None:
        return [Create(wanted)]
    if meta.deleting(work) or is_as(work, wanted):
        return []
    if _template_uid(work) != _template_uid(wanted):  # a template that was deleted and made again starts anew
        return remove(work)
    return [Update(_updated(work, wanted))]


def remove(work: Object) -> list[Action]:
    if meta.deleting(work):
        return []
    return [Delete(names.WORK, meta.namespace_of(work), meta.name_of(work), meta.uid_of(work))]


def _updated(work: Object, wanted: Object) -> Object:
    metadata = {**work["metadata"], "annotations": wanted["metadata"]["annotations"]}
    return {**work, "metadata": metadata, "spec": wanted["spec"]}


def _template_uid(work: Object) -> str:
    return meta.annotations_of(manifest_of(work)).get(manifests.TEMPLATE_UID, "")


def with_condition(
    obj: Object, conditions: list[Object], type: str, state: tuple[str, str, str], now: float
) -> list[Object]:
    """Returns the conditions with one that has this status, reason and message, for the object's generation."""
    changed = meta.set_condition(conditions, type, *state, meta.timestamp(now))
    return [
        each | {"observedGeneration": meta.generation_of(obj)} if each["type"] == type else each for each in changed
    ]
