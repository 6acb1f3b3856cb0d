"""StorageObjectInUseProtection gives new claims and volumes their finalizer. PersistentVolumeClaimResize refuses a
larger request if the claim's class cannot enlarge volumes."""

from typing import Any

from cluster.api import quantity
from cluster.api.core.strategy import PV_PROTECTION, PVC_PROTECTION
from cluster.api.meta import finalizers_of
from cluster.api.views import storage_class_name
from cluster.apiserver.admission.review import CREATE, UPDATE, Plugin, Review, Sources

FINALIZERS = {"PersistentVolume": PV_PROTECTION, "PersistentVolumeClaim": PVC_PROTECTION}


def protect(review: Review, sources: Sources) -> None:
    obj, finalizer = review.current, FINALIZERS[review.kind.kind]
    metadata = obj["metadata"]
    if type(metadata.get("finalizers") or []) is list and finalizer not in finalizers_of(obj):
        review.obj = {**obj, "metadata": {**metadata, "finalizers": [*finalizers_of(obj), finalizer]}}


def check_resize(review: Review, sources: Sources) -> None:
    old, new = review.old or {}, review.current
    if _requested(new) <= _requested(old):
        return
    if (old.get("status") or {}).get("phase") != "Bound":
        raise review.forbidden("Only bound persistent volume claims can be expanded")
    found = sources.find("StorageClass", storage_class_name(old))
    if found is None or not found.get("allowVolumeExpansion"):
        raise review.forbidden(
            "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support "
            "resize"
        )


def _requested(claim: dict[str, Any]) -> Any:
    amounts = ((claim.get("spec") or {}).get("resources") or {}).get("requests") or {}
    return quantity.parse(amounts.get("storage") or "0")


PROTECTION = Plugin("StorageObjectInUseProtection", {CREATE: tuple(FINALIZERS)}, mutate=protect)
RESIZE = Plugin("PersistentVolumeClaimResize", {UPDATE: ("PersistentVolumeClaim",)}, validate=check_resize)
