"""Turns objects that a cluster has returned, as `kubectl get -o yaml` prints them, into manifests that install them."""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace

from capstan.survival.application import stand_ins
from capstan.survival.application.model import CLAIM, Manifest, Ref, field_at
from capstan.survival.application.staging import strip_addresses
from cluster.api import meta
from cluster.api.kinds import KINDS, may_be_custom
from cluster.api.meta import Object, dict_or_empty, list_or_empty
from cluster.base.wording import listed

_RECORDS = (
    *("Event", "ControllerRevision", "Lease", "ComponentStatus", "CSINode", "VolumeAttachment"),
    *("CertificateSigningRequest", "IPAddress", "ServiceCIDR"),
)
"""Kinds whose objects a cluster makes as it runs."""
_MADE_SECRETS = ("kubernetes.io/service-account-token", "helm.sh/release.v1")
_SERVERS_ANNOTATIONS = (
    *("kubectl.kubernetes.io/last-applied-configuration", "deployment.kubernetes.io/", "deprecated.daemonset."),
    *("pv.kubernetes.io/", "volume.kubernetes.io/", "volume.beta.kubernetes.io/storage-provisioner"),
    *("autoscaling.alpha.kubernetes.io/conditions", "autoscaling.alpha.kubernetes.io/current-metrics"),
    *("batch.kubernetes.io/job-tracking", "endpoints.kubernetes.io/"),
)
_JOB_LABELS = ("controller-uid", "job-name", "batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name")


def is_exported(obj: Object) -> bool:
    return any(obj["metadata"].get(name) for name in ("uid", "resourceVersion", "ownerReferences"))


def is_in_system_namespace(obj: Object) -> bool:
    """Kubernetes keeps the names that begin with `kube-` for its own namespaces."""
    return _namespace(obj).startswith("kube-")


def as_written(manifests: Sequence[Manifest]) -> tuple[list[Manifest], list[str]]:
    """Returns the manifests without what the cluster has added or made, and notes about what a user could miss.

    Those that do not come from a cluster stay as they are."""
    export = _Export([manifest.object for manifest in manifests])
    kept = []
    for manifest in manifests:
        if not is_exported(manifest.object):
            kept.append(manifest)
        elif export.keeps(manifest.object):
            kept.append(replace(manifest, object=_stripped(manifest.object)))
    return kept, export.notes()


class _Export:
    """Decides which objects are the user's. That depends on the others, which may be in other files."""

    def __init__(self, objects: Sequence[Object]) -> None:
        self._objects = {Ref.of(obj): obj for obj in objects if not may_be_custom(obj)}
        self._spans_namespaces = len({meta.namespace_of(obj) for obj in objects if is_exported(obj)} - {""}) > 1
        self._claim_prefixes = {prefix for obj in self._objects.values() for prefix in _claim_prefixes(obj)}
        self._system_namespaces: set[str] = set()
        self._orphans: list[str] = []

    def keeps(self, obj: Object) -> bool:
        if self._spans_namespaces and is_in_system_namespace(obj):
            self._system_namespaces.add(_namespace(obj))
            return False
        if meta.deleting(obj):
            return False
        if may_be_custom(obj):
            return not obj["apiVersion"].startswith("metrics.k8s.io/")
        if _is_in_every_cluster(obj) or _is_over(obj) or self._is_made_for_another(obj):
            return False
        owner = _controller(obj)
        if owner and obj["kind"] in ("Pod", "ReplicaSet", "ReplicationController"):
            self._note_if_orphan(obj, owner)
            return False
        return not (obj["kind"] == "Job" and owner.get("kind") == "CronJob")

    def notes(self) -> list[str]:
        notes = []
        if self._system_namespaces:
            notes.append(f"Kubernetes' own namespaces were left out: {listed(sorted(self._system_namespaces))}.")
        if self._orphans:
            names = listed(list(dict.fromkeys(self._orphans)))
            notes.append(f"Pods were left out, because their controller is a custom resource or was not read: {names}.")
        return notes

    def _note_if_orphan(self, obj: Object, owner: Object) -> None:
        ref = Ref(str(owner.get("kind")), meta.namespace_of(obj), str(owner.get("name")))
        if ref in self._objects and not may_be_custom(owner):
            return
        # Neither a mirror pod nor an old revision is missed.
        if ref.kind != "Node" and field_at(obj, "spec").get("replicas") != 0:
            self._orphans.append(f"those of {ref.kind} {ref.name}")

    def _is_made_for_another(self, obj: Object) -> bool:
        """Returns whether the cluster has made the object, and would make it again from another."""
        ref, annotations = Ref.of(obj), meta.annotations_of(obj)
        if ref.kind == "Endpoints":
            service = self._objects.get(ref._replace(kind="Service"))
            return service is None or bool(field_at(service, "spec").get("selector"))
        if ref.kind == "EndpointSlice":
            manager = str(meta.labels_of(obj).get("endpointslice.kubernetes.io/managed-by"))
            return bool(_controller(obj)) or manager.endswith("controller.k8s.io")
        if ref.kind == CLAIM:
            is_of_template = (ref.namespace, re.sub(r"-\d+$", "-", ref.name)) in self._claim_prefixes
            return is_of_template or _controller(obj).get("kind") == "Pod"
        if ref.kind == "PersistentVolume":
            return "pv.kubernetes.io/provisioned-by" in annotations
        if ref.kind == "Secret":
            return obj.get("type") in _MADE_SECRETS
        return ref.kind in _RECORDS or "kubernetes.io/config.mirror" in annotations


def _namespace(obj: Object) -> str:
    return meta.name_of(obj) if obj["kind"] == "Namespace" else meta.namespace_of(obj)


def _controller(obj: Object) -> Object:
    owners = map(dict_or_empty, list_or_empty(obj["metadata"].get("ownerReferences")))
    return next((owner for owner in owners if owner.get("controller")), {})


def _claim_templates(obj: Object) -> list[Object]:
    return list(map(dict_or_empty, list_or_empty(field_at(obj, "spec").get("volumeClaimTemplates"))))


def _claim_prefixes(obj: Object) -> list[tuple[str, str]]:
    """Returns the namespace and the name, without the pod's number, of each claim that a StatefulSet makes."""
    names = [dict_or_empty(template.get("metadata")).get("name") for template in _claim_templates(obj)]
    return [(meta.namespace_of(obj), f"{name}-{meta.name_of(obj)}-") for name in names]


def _is_in_every_cluster(obj: Object) -> bool:
    ref = Ref.of(obj)
    if ref.kind in ("Service", "Endpoints", "EndpointSlice"):
        return (ref.namespace, ref.name) == ("default", "kubernetes")
    return stand_ins.is_in_every_cluster(ref) or "kubernetes.io/bootstrapping" in meta.labels_of(obj)


def _is_over(obj: Object) -> bool:
    status = dict_or_empty(obj.get("status"))
    if obj["kind"] == "Pod":
        return status.get("phase") in ("Succeeded", "Failed")
    if obj["kind"] != "Job":
        return False
    conditions = map(dict_or_empty, list_or_empty(status.get("conditions")))
    return any(state.get("type") in ("Complete", "Failed") and state.get("status") == "True" for state in conditions)


def _stripped(exported: Object) -> Object:
    obj: Object = meta.deep_copy(exported)
    old = obj["metadata"]
    obj["metadata"] = {name: old[name] for name in ("name", "namespace", "labels") if old.get(name)}
    annotations = meta.annotations_of(exported)
    if written := {name: text for name, text in annotations.items() if not name.startswith(_SERVERS_ANNOTATIONS)}:
        obj["metadata"]["annotations"] = written
    is_built_in = obj["kind"] in KINDS and not may_be_custom(obj)
    if not (is_built_in and obj["kind"] == "Node"):  # a Node's status has its size
        obj.pop("status", None)
    if is_built_in and obj["kind"] in _STRIPPERS:
        _STRIPPERS[obj["kind"]](obj)
    return obj


def _remove(mapping: object, *names: str) -> None:
    for name in names:
        dict_or_empty(mapping).pop(name, None)


def _strip_pod(pod: Object) -> None:
    """Removes what admission and the scheduler have added. Admission refuses a priority that it has not set itself."""
    spec = field_at(pod, "spec")
    _remove(spec, "nodeName", "priority", "preemptionPolicy", "overhead", "ephemeralContainers")
    _remove_token(spec, "volumes")
    for container in (*list_or_empty(spec.get("initContainers")), *list_or_empty(spec.get("containers"))):
        _remove_token(dict_or_empty(container), "volumeMounts")


def _remove_token(holder: Object, field: str) -> None:
    entries = map(dict_or_empty, list_or_empty(holder.pop(field, None)))
    if kept := [entry for entry in entries if not str(entry.get("name")).startswith("kube-api-access-")]:
        holder[field] = kept


def _strip_job(job: Object) -> None:
    spec = field_at(job, "spec")
    if spec.get("manualSelector"):
        return
    _remove(spec, "selector")
    _remove(job["metadata"].get("labels"), *_JOB_LABELS)
    _remove(field_at(spec, "template", "metadata", "labels"), *_JOB_LABELS)


def _strip_stateful_set(stateful_set: Object) -> None:
    for template in _claim_templates(stateful_set):
        _remove(template, "status")


_STRIPPERS: dict[str, Callable[[Object], None]] = {
    "Service": strip_addresses,
    "Pod": _strip_pod,
    "Job": _strip_job,
    "StatefulSet": _strip_stateful_set,
    CLAIM: lambda claim: _remove(field_at(claim, "spec"), "volumeName"),
    "PersistentVolume": lambda volume: _remove(field_at(volume, "spec").get("claimRef"), "uid", "resourceVersion"),
    "ServiceAccount": lambda account: _remove(account, "secrets"),
    "Namespace": lambda namespace: _remove(namespace, "spec"),
}
