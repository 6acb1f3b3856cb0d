"""What makes the pods of a StatefulSet lasting: their names and labels, and claims that outlive them."""

from collections.abc import Iterator
from typing import Any

from cluster.api import meta
from cluster.controllers.controller_revisions import HASH
from cluster.controllers.plan import Object, Patch
from cluster.controllers.replicaset import new_pod
from cluster.controllers.view import View

POD_NAME = "statefulset.kubernetes.io/pod-name"
POD_INDEX = "apps.kubernetes.io/pod-index"
CLAIM = "PersistentVolumeClaim"

# ── names ────────────────────────────────────────────────────────────────────────────────────────────────────────


def first_ordinal(statefulset: Object) -> int:
    """spec.ordinals.start; 0 by default."""
    return int((statefulset["spec"].get("ordinals") or {}).get("start") or 0)


def ordinal_of(pod: Object) -> int:
    """The number at the end of the pod's name; -1 if there is none."""
    parent, _, number = meta.name_of(pod).rpartition("-")
    return int(number) if parent and number.isascii() and number.isdigit() else -1


def is_member(statefulset: Object, pod: Object) -> bool:
    """Whether the pod has one of the set's names."""
    return ordinal_of(pod) >= 0 and meta.name_of(pod).rpartition("-")[0] == meta.name_of(statefulset)


def _claim_name(statefulset: Object, template: Object, ordinal: int) -> str:
    return f"{meta.name_of(template)}-{meta.name_of(statefulset)}-{ordinal}"


def claim_prefixes(statefulset: Object) -> list[str]:
    """Returns the keys of the set's claims without their ordinals."""
    namespace, name = meta.namespace_of(statefulset), meta.name_of(statefulset)
    return [f"{namespace}/{meta.name_of(template)}-{name}" for template in _claim_templates(statefulset)]


def has_claim_name(statefulset: Object, name: str) -> bool:
    """Whether a claim of that name is, or would be, one of the set's."""
    prefix, _, number = name.rpartition("-")
    return number.isdigit() and any(
        prefix == f"{meta.name_of(template)}-{meta.name_of(statefulset)}" for template in _claim_templates(statefulset)
    )


# ── pods ─────────────────────────────────────────────────────────────────────────────────────────────────────────


def pod_for(statefulset: Object, template: Object, revision: str, ordinal: int) -> Object:
    """The pod with this number. `template` is that of `revision`. Its claims take the place of volumes of their
    names."""
    name = f"{meta.name_of(statefulset)}-{ordinal}"
    pod = new_pod({**statefulset, "spec": {**statefulset["spec"], "template": template}}, name)
    labels = pod["metadata"].setdefault("labels", {})
    labels.update({POD_NAME: name, POD_INDEX: str(ordinal), HASH: revision})
    spec = pod["spec"]
    spec["hostname"] = name
    if statefulset["spec"].get("serviceName"):
        spec["subdomain"] = statefulset["spec"]["serviceName"]
    claimed: dict[str, dict[str, Any]] = {
        meta.name_of(each): {"claimName": _claim_name(statefulset, each, ordinal)}
        for each in _claim_templates(statefulset)
    }
    if claimed:
        others = [volume for volume in spec.get("volumes") or () if volume["name"] not in claimed]
        spec["volumes"] = [{"name": name, "persistentVolumeClaim": claim} for name, claim in claimed.items()] + others
    return pod


def identity_patch(pod: Object) -> Patch | None:
    """Restores the labels that follow from the pod's name; None if it has them."""
    wanted = {POD_NAME: meta.name_of(pod), POD_INDEX: str(ordinal_of(pod))}
    if wanted.items() <= meta.labels_of(pod).items():
        return None
    patch = {"metadata": {"uid": meta.uid_of(pod), "labels": wanted}}
    return Patch("Pod", meta.namespace_of(pod), meta.name_of(pod), patch)


# ── claims ───────────────────────────────────────────────────────────────────────────────────────────────────────


def _claim_templates(statefulset: Object) -> list[Object]:
    return statefulset["spec"].get("volumeClaimTemplates") or []


def claims_for(statefulset: Object, ordinal: int) -> Iterator[Object]:
    """The claims of the pod with this number, as they are created. One that exists is used as it is, whatever its size
    or class."""
    selected = (statefulset["spec"].get("selector") or {}).get("matchLabels") or {}
    for template in _claim_templates(statefulset):
        source = template.get("metadata") or {}
        metadata: dict[str, Any] = {
            "name": _claim_name(statefulset, template, ordinal),
            "namespace": meta.namespace_of(statefulset),
            "labels": {**(source.get("labels") or {}), **selected},
        }
        for field in ("annotations", "finalizers"):
            if source.get(field):
                metadata[field] = meta.deep_copy(source[field])
        if _retention(statefulset, "whenDeleted") == "Delete":
            metadata["ownerReferences"] = [meta.owner_reference(statefulset)]
        yield {
            "apiVersion": "v1",
            "kind": CLAIM,
            "metadata": metadata,
            "spec": meta.deep_copy(template.get("spec") or {}),
        }


def _retention(statefulset: Object, when: str) -> str:
    policy = statefulset["spec"].get("persistentVolumeClaimRetentionPolicy") or {}
    return str(policy.get(when) or "Retain")


def awaits_collection(statefulset: Object, claim: Object, pod_name: str) -> bool:
    """Whether the claim was to go with an earlier pod of that name, so that garbage collection is about to delete it.
    `pod_name`: of a pod that does not exist now."""
    return _retention(statefulset, "whenScaled") == "Delete" and any(
        owner["kind"] == "Pod" and owner["name"] == pod_name for owner in meta.owners_of(claim)
    )


def retention_patches(view: View, statefulset: Object, pod: Object, surplus: bool) -> list[Patch]:
    """Changes of the claims' owners, by which garbage collection carries out persistentVolumeClaimRetentionPolicy: the
    set owns claims that go with it, a surplus pod those that go with that pod."""
    patches = []
    for wanted in claims_for(statefulset, ordinal_of(pod)):
        claim = view.get(CLAIM, meta.namespace_of(statefulset), meta.name_of(wanted))
        owners = None if claim is None or meta.deleting(claim) else _claim_owners(claim, statefulset, pod, surplus)
        if claim is None or owners is None or owners == meta.owners_of(claim):
            continue
        metadata = {
            "uid": meta.uid_of(claim),
            "resourceVersion": claim["metadata"].get("resourceVersion", ""),
            "ownerReferences": owners or None,
        }
        patches.append(Patch(CLAIM, meta.namespace_of(claim), meta.name_of(claim), {"metadata": metadata}))
    return patches


def _claim_owners(claim: Object, statefulset: Object, pod: Object, surplus: bool) -> list[dict[str, Any]] | None:
    """The owners that the claim should have; None if it belongs to an earlier set or pod of the same name."""
    ours = {(owner["kind"], meta.name_of(owner)): meta.uid_of(owner) for owner in (statefulset, pod)}
    others = []
    for owner in meta.owners_of(claim):
        uid = ours.get((owner["kind"], owner["name"]))
        if uid is None:
            others.append(owner)
        elif uid != owner["uid"]:
            return None
    if any(owner.get("controller") for owner in others):
        return others
    if surplus and _retention(statefulset, "whenScaled") == "Delete":
        return [*others, meta.owner_reference(pod)]
    return (
        [*others, meta.owner_reference(statefulset)] if _retention(statefulset, "whenDeleted") == "Delete" else others
    )
