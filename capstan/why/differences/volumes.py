"""Compares a claim with one that is bound."""

from collections.abc import Sequence
from dataclasses import replace

from capstan.why.answer import Root, Step
from capstan.why.chain import Link, Part, derived
from capstan.why.differences import generic
from capstan.why.differences.inquiry import Comparison, Inquiry
from capstan.why.differences.manifest import Place, missing, root_at
from capstan.why.indexes.ledger import LOSSES
from capstan.why.indexes.objects import Object, subject
from capstan.why.words import title
from cluster.api import meta, views
from cluster.api.core import volume_views

_WANTS, _HAS = "a volume", "none"
_OWN_PROVISIONERS = (volume_views.LOCAL_DRIVER, volume_views.NETWORK_DRIVER)


def compare_claim(inquiry: Inquiry, claim: Object) -> Comparison:
    name = title(subject(claim))
    if (claim.get("status") or {}).get("phase") == "Lost":
        volume = f"PersistentVolume/{claim['spec'].get('volumeName')}"
        return Comparison(f"{name} is Lost", [missing(inquiry, Place(claim), "spec.volumeName", volume, _HAS)])
    if volume_views.is_bound(claim):
        return Comparison(f"{name} is bound to {claim['spec']['volumeName']}")
    return Comparison(f"{name} stays Pending", _unbound(inquiry, claim))


def _place(inquiry: Inquiry, claim: Object) -> Place:
    """A StatefulSet names its claims TEMPLATE-SET-ORDINAL, and need not own them."""
    stem = meta.name_of(claim).rpartition("-")[0]
    for owner in inquiry.objects.list("StatefulSet", meta.namespace_of(claim)):
        for number, template in enumerate(owner["spec"].get("volumeClaimTemplates") or ()):
            if stem == f"{template['metadata']['name']}-{meta.name_of(owner)}":
                return Place(owner, f"spec.volumeClaimTemplates[{number}].")
    return Place(claim)


def _unbound(inquiry: Inquiry, claim: Object) -> list[Part]:
    place, class_name = _place(inquiry, claim), views.storage_class_name(claim)
    links = [link for part in generic.warnings(inquiry, claim) for link in part.links]
    wanted, volumes = claim["spec"].get("volumeName"), _candidates(inquiry, claim)
    if wanted and not volumes:
        return [missing(inquiry, place, "spec.volumeName", f"PersistentVolume/{wanted}", _HAS, links)]
    lacks_class = bool(class_name) and _lacks_class(inquiry, class_name)
    if lacks_class and not volumes:
        return [missing(inquiry, place, "spec.storageClassName", f"StorageClass/{class_name}", _HAS, links)]
    if manager := inquiry.without_manager(f"bind {title(subject(claim))}", claim):
        return [Part(_WANTS, _HAS, manager)]
    storage_class = inquiry.objects.get("StorageClass", "", class_name)
    is_manual = (storage_class or {}).get("provisioner") == volume_views.NO_PROVISIONER
    if not (wanted or lacks_class or is_manual) and class_name:
        return _unprovisioned(inquiry, claim, storage_class, links)
    if volume_views.best_volume(volumes, claim) is None:
        if released := _released(inquiry, volumes, links):
            return [released]
        return [Part(_WANTS, _HAS, links, root_at(inquiry, place, *_misfit(claim, place, volumes)))]
    return _awaiting_pod(inquiry, claim, storage_class)


def _candidates(inquiry: Inquiry, claim: Object) -> list[Object]:
    volumes = inquiry.objects.list("PersistentVolume")
    if wanted := claim["spec"].get("volumeName"):
        return [volume for volume in volumes if meta.name_of(volume) == wanted]
    return [volume for volume in volumes if views.storage_class_name(volume) == views.storage_class_name(claim)]


def _unprovisioned(inquiry: Inquiry, claim: Object, storage_class: Object | None, warnings: list[Link]) -> list[Part]:
    if storage_class is not None and storage_class["provisioner"] not in _OWN_PROVISIONERS:
        place = Place(storage_class)
        text = f"{place} names the provisioner {storage_class['provisioner']}, which has made no volume"
        return [Part(_WANTS, _HAS, warnings, root_at(inquiry, place, "provisioner", text, subject(claim)))]
    if not warnings:
        return _awaiting_pod(inquiry, claim, storage_class)
    place = _place(inquiry, claim)
    text = f"no volume can be made for {place} ({warnings[0].step.facts['message']})"
    return [Part(_WANTS, _HAS, warnings, root_at(inquiry, place, "spec", text, subject(claim)))]


def _lacks_class(inquiry: Inquiry, name: str) -> bool:
    """A run has no classes, but its record has each one's creation."""
    if inquiry.objects.knows("StorageClass"):
        return inquiry.objects.lacks(f"StorageClass/{name}")
    changes = inquiry.causes.indexes.changes
    return (
        changes.named("Namespace/default", inquiry.at) is not None and f"StorageClass/{name}" not in changes.by_subject
    )


def _released(inquiry: Inquiry, volumes: Sequence[Object], links: Sequence[Link]) -> Part | None:
    """A retained volume goes on naming its deleted claim, by a UID that a new claim of the same name does not have."""
    if not all(volume["spec"].get("claimRef") for volume in volumes):
        return None
    volume = next((each for each in volumes if (each.get("status") or {}).get("phase") == "Released"), None)
    if volume is None:
        return None
    holder = volume["spec"]["claimRef"]
    former = f"PersistentVolumeClaim/{holder.get('namespace')}/{holder.get('name')}"
    writes = inquiry.causes.indexes.changes.by_subject.get(former, ())
    deletions = [write for write in writes if write.change.uid == holder.get("uid") and write.touches(LOSSES)]
    text = (
        f"{title(subject(volume))} is Released, and takes no new claim while its spec.claimRef names "
        f"the deleted claim {holder.get('name')}"
    )
    root = Root("manifest", text, subject=subject(volume), field="spec.claimRef", other=former)
    step = Step(inquiry.at, "controller-manager", f"retains {title(subject(volume))}", "volume-retained", waits=True)
    retained = replace(derived(step, inquiry.causes.written(*deletions[:1])), root=root)
    return Part(_WANTS, _HAS, links, retained, is_certain=True)


def _misfit(claim: Object, place: Place, volumes: list[Object]) -> tuple[str, str, str]:
    """Returns the field, the words and the other object for a claim that no existing volume fits."""
    if not volumes:
        kind = (
            f"of the class {views.storage_class_name(claim)}" if views.storage_class_name(claim) else "without a class"
        )
        return "spec.storageClassName", f"{place} asks for a volume {kind}, and there is none", ""
    volume = min(volumes, key=lambda each: bool(each["spec"].get("claimRef")))
    name = title(subject(volume))
    if holder := volume["spec"].get("claimRef"):
        return "spec", f"{name} belongs to the claim {holder.get('name')}, and no other one fits", subject(volume)
    if volume_views.capacity(volume) < volume_views.requested(claim):
        field = "spec.resources.requests.storage"
    elif not set(claim["spec"].get("accessModes") or ()) <= set(volume["spec"].get("accessModes") or ()):
        field = "spec.accessModes"
    else:
        field = "spec"
    why = volume_views.mismatch(volume, claim) or "its labels do not match the selector"
    return field, f"{name} does not fit {place} ({why})", subject(volume)


def _awaiting_pod(inquiry: Inquiry, claim: Object, storage_class: Object | None) -> list[Part]:
    pods = inquiry.objects.list("Pod", meta.namespace_of(claim))
    users = [pod for pod in pods if volume_views.uses_claim(pod, meta.name_of(claim))]
    if users or (storage_class is not None and not volume_views.waits_for_consumer(storage_class)):
        return inquiry.parts_of(users[:1]) or [inquiry.pending(Part(_WANTS, _HAS), "controller-manager", claim)]
    if storage_class is None:
        return [Part(_WANTS, _HAS)]
    text = f"{title(subject(storage_class))} makes a volume only for a pod's claim, and no pod uses this one"
    return [Part(_WANTS, _HAS, (), root_at(inquiry, Place(storage_class), "volumeBindingMode", text, subject(claim)))]
