"""Lets a workload that was stored under more lenient rules go on creating its pods, ReplicaSets, Jobs and claims.

An upgrade may find a Deployment whose template today's rules refuse. Without this, its first lost pod would never be
replaced. A new object may therefore have the errors that its stored owner's template has, and no others.
"""

from collections.abc import Iterator

from cluster.api import meta as m
from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import Object, dict_or_empty, list_or_empty
from cluster.api.schemas.defaults import default
from cluster.api.validation.field_errors import FieldError
from cluster.api.validation.validate import standing_errors, validate_with_excuses
from cluster.apiserver.storage.watch_cache import WatchCache

_OWNERS = {
    "Pod": ("ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet", "Job"),
    "ReplicaSet": ("Deployment",),
    "Job": ("CronJob",),
    "PersistentVolumeClaim": ("Pod",),
}


def stored_owners(kind: Kind, obj: Object, cache: WatchCache) -> list[Object]:
    """Returns the stored objects from whose templates `obj` may have been made."""
    if kind.key not in _OWNERS:
        return []
    namespace, found = m.namespace_of(obj), []
    for reference in map(dict_or_empty, list_or_empty(obj["metadata"].get("ownerReferences"))):
        if reference.get("controller") is True and reference.get("kind") in _OWNERS[kind.key]:
            owner = cache.get(reference["kind"], f"{namespace}/{reference.get('name')}")
            if owner is not None and m.uid_of(owner.obj) == reference.get("uid"):
                found += [owner.obj, *_at_current_revision(owner.obj, cache)]
            break
    if kind.key == "PersistentVolumeClaim":  # a StatefulSet does not own its claims, but its name is part of theirs
        prefix = m.name_of(obj).rpartition("-")[0]
        for name in (prefix[at + 1 :] for at, letter in enumerate(prefix[:253]) if letter == "-"):
            if (owner := cache.get("StatefulSet", f"{namespace}/{name}")) is not None:
                found.append(owner.obj)
    return found


def _at_current_revision(owner: Object, cache: WatchCache) -> Iterator[Object]:
    """Yields a StatefulSet with the template that the pods below its partition are still made from."""
    name = (owner.get("status") or {}).get("currentRevision")
    revision = cache.get("ControllerRevision", f"{m.namespace_of(owner)}/{name}") if name else None
    if revision is not None:
        template = dict_or_empty(dict_or_empty(revision.obj.get("data")).get("spec")).get("template")
        if type(template) is dict:
            template = {key: value for key, value in template.items() if key != "$patch"}
            yield {**owner, "spec": {**owner["spec"], "template": template}}


def excused(kind: Kind, obj: Object, owners: list[Object]) -> Object | None:
    """Returns the object with its defaults if one of the owners has all of its errors, else None."""
    full = default(obj)
    for owner in owners:
        is_outdated = bool(standing_errors(KINDS[owner["kind"]], owner))
        for metadata, spec in _templates(kind, m.name_of(obj), owner):
            names = {key: obj["metadata"][key] for key in ("name", "namespace", "uid")}
            made = {"apiVersion": kind.api_version, "kind": kind.kind, "metadata": {**metadata, **names}, "spec": spec}
            if kind.prepare is not None:
                kind.prepare(made, obj["metadata"]["creationTimestamp"])
            errors = standing_errors(kind, made, kind.validate_create)
            had = [error for error in errors if is_outdated or _is_unseen_in_templates(error)]
            if had and not validate_with_excuses(full, None, "", had.copy):
                return full
    return None


def _is_unseen_in_templates(error: FieldError) -> bool:
    """Returns whether earlier releases accepted this error in an object, while its template is valid even today."""
    return error.path.startswith("metadata.finalizers") or "in both matchLabelKeys and labelSelector" in error.message


def _templates(kind: Kind, name: str, owner: Object) -> Iterator[tuple[Object, Object]]:
    """Yields the metadata and the spec that the owner gives to an object of this kind and name."""
    spec = owner["spec"]
    if kind.key == "ReplicaSet":
        yield {}, {key: spec[key] for key in ("selector", "template", "replicas", "minReadySeconds") if key in spec}
        return
    if kind.key != "PersistentVolumeClaim":
        templates = [spec["jobTemplate" if kind.key == "Job" else "template"]]
    elif owner["kind"] == "Pod":
        volumes = [each for each in spec.get("volumes", ()) if name == f"{m.name_of(owner)}-{each['name']}"]
        templates = [each["ephemeral"]["volumeClaimTemplate"] for each in volumes if "ephemeral" in each]
    else:
        prefix = name.rpartition("-")[0].removesuffix(f"-{m.name_of(owner)}")
        templates = [each for each in spec.get("volumeClaimTemplates", ()) if m.name_of(each) == prefix]
    more = {"subdomain": spec["serviceName"]} if kind.key == "Pod" and spec.get("serviceName") else {}
    for template in templates:
        metadata = dict_or_empty(template.get("metadata"))
        copied = {key: value for key, value in metadata.items() if key in ("labels", "annotations", "finalizers")}
        yield copied, {**dict_or_empty(template.get("spec")), **more}
