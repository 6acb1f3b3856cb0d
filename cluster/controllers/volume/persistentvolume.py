"""Binds claims to volumes and keeps the phases of both (Kubernetes: persistentvolume-controller).

A binding is four writes: the volume's claimRef, its phase, the claim's volumeName, its phase. Each look at a claim
makes those that are missing, so a controller may stop between any two of them. The volume is written first and under
its resourceVersion: of two claims that choose one volume only one gets it.

New volumes are made by `provisioner.py`, which also removes those that are released.
"""

from collections.abc import Iterator

from cluster.api import meta, views
from cluster.api.core.volume_views import (
    BETA_STORAGE_PROVISIONER,
    BIND_COMPLETED,
    BOUND_BY_CONTROLLER,
    PROVISIONED_BY,
    SELECTED_NODE,
    STORAGE_PROVISIONER,
    best_volume,
    claims_of,
    default_class,
    has_class,
    mismatch,
    modes_differ,
    reserved_for,
    waits_for_consumer,
)
from cluster.controllers import indexes
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Emit, Object, Patch, Plan, PlanBuilder, Verify
from cluster.controllers.reasons import decided, seen
from cluster.controllers.view import View

CLAIM, VOLUME, CLASS = "PersistentVolumeClaim", "PersistentVolume", "StorageClass"
_FREE = ""
NO_CLASS = "no persistent volumes available for this claim and no storage class is set"
LOST_REFERENCE = "Bound claim has lost reference to PersistentVolume. Data on the volume is lost!"
LOST_VOLUME = "Bound claim has lost its PersistentVolume. Data on the volume is lost!"
MISBOUND = "Two claims are bound to the same volume, this one is bound incorrectly"


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """A claim (its key has a namespace) or a volume."""
    namespace, name = meta.split_key(key)
    obj = view.get(CLAIM if namespace else VOLUME, namespace, name)
    if obj is None:
        return DONE
    plan = PlanBuilder()
    if not namespace:
        _volume(plan, view, obj, ctx)
    elif BIND_COMPLETED in meta.annotations_of(obj):
        _bound_claim(plan, view, obj, ctx)
    elif not meta.deleting(obj):
        _unbound_claim(plan, view, obj, ctx)
    return plan.build()


# ── claims ───────────────────────────────────────────────────────────────────────────────────────────────────


def _unbound_claim(plan: PlanBuilder, view: View, claim: Object, ctx: Context) -> None:
    wanted = claim["spec"].get("volumeName")
    if wanted:
        volume = view.get(VOLUME, "", wanted)
        if volume is None:
            return
        if reserved_for(volume, claim):
            _bind(plan, volume, claim, ctx)
        elif volume["spec"].get("claimRef"):
            plan.add(Emit(claim, "Warning", "FailedBinding", f'volume "{wanted}" already bound to a different claim.'))
        elif why := mismatch(volume, claim):
            plan.add(Emit(claim, "Warning", "VolumeMismatch", f'Cannot bind to requested volume "{wanted}": {why}'))
        else:
            _bind(plan, volume, claim, ctx)
        return
    storage_class = view.get(CLASS, "", views.storage_class_name(claim))
    selected = meta.annotations_of(claim).get(SELECTED_NODE, "")
    node = view.get("Node", "", selected) if selected else None
    only_reserved = waits_for_consumer(storage_class) and node is None
    volumes = view.by_index(VOLUME, _claimed_by, meta.key_of(claim), *(() if only_reserved else (_FREE,)))
    found = best_volume(volumes, claim, node)
    if found is not None:
        _bind(plan, dict(found), claim, ctx)
    elif not has_class(claim) and (default := default_class(view.list(CLASS))):
        plan.add(guarded_patch(claim, {"spec": {"storageClassName": default}}))
    elif waits_for_consumer(storage_class) and not selected:
        _wait_for_pod(plan, view, claim)
    elif views.storage_class_name(claim):
        _ask_provisioner(plan, claim, storage_class)
    else:
        plan.add(Emit(claim, "Normal", "FailedBinding", NO_CLASS))


def _wait_for_pod(plan: PlanBuilder, view: View, claim: Object) -> None:
    pods = [meta.name_of(pod) for pod in indexes.pods_with_claim(view, claim) if not views.pod_node(pod)]
    if pods:
        word = "pod" if len(pods) == 1 else "pods"
        text = f"waiting for {word} {','.join(pods)} to be scheduled"
        plan.add(Emit(claim, "Normal", "WaitForPodScheduled", text))
    else:
        text = "waiting for first consumer to be created before binding"
        plan.add(Emit(claim, "Normal", "WaitForFirstConsumer", text))


def _ask_provisioner(plan: PlanBuilder, claim: Object, storage_class: Object | None) -> None:
    if storage_class is None:
        text = f'storageclass.storage.k8s.io "{views.storage_class_name(claim)}" not found'
        plan.add(Emit(claim, "Warning", "ProvisioningFailed", text))
        return
    provisioner = storage_class["provisioner"]
    if meta.annotations_of(claim).get(STORAGE_PROVISIONER) == provisioner:
        return
    marks = {STORAGE_PROVISIONER: provisioner, BETA_STORAGE_PROVISIONER: provisioner}
    plan.add(guarded_patch(claim, {"metadata": {"annotations": marks}}))
    text = (
        f"Waiting for a volume to be created either by the external provisioner '{provisioner}' or manually by the "
        "system administrator. If volume creation is delayed, please verify that the provisioner is running and "
        "correctly registered."
    )
    plan.add(Emit(claim, "Normal", "ExternalProvisioning", text))


def _bound_claim(plan: PlanBuilder, view: View, claim: Object, ctx: Context) -> None:
    name = claim["spec"].get("volumeName")
    if not name:
        _lose(plan, claim, "ClaimLost", LOST_REFERENCE)
        return
    volume = view.get(VOLUME, "", name)
    if volume is None:
        if _phase(claim) != "Lost":
            plan.add(Verify(VOLUME, "", name, "unchanged"))  # that is, it really does not exist
        _lose(plan, claim, "ClaimLost", LOST_VOLUME)
    elif not volume["spec"].get("claimRef") or volume["spec"]["claimRef"].get("uid") == meta.uid_of(claim):
        _bind(plan, volume, claim, ctx)
    elif _phase(claim) != "Lost":
        plan.add(verify_unchanged(volume))
        _lose(plan, claim, "ClaimMisbound", MISBOUND)


def _lose(plan: PlanBuilder, claim: Object, reason: str, message: str) -> None:
    if _phase(claim) != "Lost":
        plan.add(guarded_patch(claim, {"status": {"phase": "Lost", "accessModes": None, "capacity": None}}, "status"))
        plan.add(Emit(claim, "Warning", reason, message))


def _bind(plan: PlanBuilder, volume: Object, claim: Object, ctx: Context) -> None:
    """What is missing of the binding."""
    ref = volume["spec"].get("claimRef") or {}
    if ref.get("uid") != meta.uid_of(claim):
        reference = {k: v for k, v in meta.object_reference(claim).items() if v}
        change: Object = {"spec": {"claimRef": reference}}
        if not ref:
            change["metadata"] = {"annotations": {BOUND_BY_CONTROLLER: "yes"}}
        patch = guarded_patch(volume, change)
        plan.add(decided(patch, "volume-reserved", seen(claim, "created"), claim=meta.name_of(claim)))
    _set_phase(plan, volume, "Bound", ctx)
    name = meta.name_of(volume)
    marks = {} if claim["spec"].get("volumeName") else {BOUND_BY_CONTROLLER: "yes"}
    if marks or BIND_COMPLETED not in meta.annotations_of(claim):
        change = {"spec": {"volumeName": name}, "metadata": {"annotations": {BIND_COMPLETED: "yes", **marks}}}
        because = seen(claim, "created"), seen(volume, "created")
        plan.add(decided(guarded_patch(claim, change), "claim-bound", *because, volume=name))
    modes = volume["spec"].get("accessModes")
    status = claim.get("status") or {}
    if _phase(claim) != "Bound":
        done = {"phase": "Bound", "accessModes": modes, "capacity": dict(volume["spec"].get("capacity") or {})}
        plan.add(guarded_patch(claim, {"status": done}, "status"))
    elif status.get("accessModes") != modes:
        plan.add(guarded_patch(claim, {"status": {"accessModes": modes}}, "status"))


# ── volumes ──────────────────────────────────────────────────────────────────────────────────────────────────


def _volume(plan: PlanBuilder, view: View, volume: Object, ctx: Context) -> None:
    ref = volume["spec"].get("claimRef")
    if not ref or not all(ref.get(part) for part in ("uid", "namespace", "name")):
        _set_phase(plan, volume, "Available", ctx)
        return
    claim = view.get(CLAIM, ref["namespace"], ref["name"])
    if claim is None or meta.uid_of(claim) != ref["uid"]:
        _release(plan, volume, ctx, gone=True)
    elif not claim["spec"].get("volumeName"):
        if modes_differ(volume, claim):
            text = f'Cannot bind PersistentVolume to requested PersistentVolumeClaim "{meta.name_of(claim)}" due to '
            plan.add(Emit(volume, "Warning", "VolumeMismatch", text + "incompatible volumeMode."))
            text = f'Cannot bind PersistentVolume "{meta.name_of(volume)}" to requested PersistentVolumeClaim due to '
            plan.add(Emit(claim, "Warning", "VolumeMismatch", text + "incompatible volumeMode."))
    elif claim["spec"]["volumeName"] == meta.name_of(volume):
        _set_phase(plan, volume, "Bound", ctx)
    elif PROVISIONED_BY in meta.annotations_of(volume) and _policy(volume) == "Delete":
        _release(plan, volume, ctx, gone=False)
    else:  # the claim was served by another volume
        by_controller = BOUND_BY_CONTROLLER in meta.annotations_of(volume)
        marks = {"annotations": {BOUND_BY_CONTROLLER: None}} if by_controller else {}
        rest = None if by_controller else {"uid": None, "resourceVersion": None}
        plan.add(guarded_patch(volume, {"metadata": marks, "spec": {"claimRef": rest}}))
        _set_phase(plan, volume, "Available", ctx)


def _release(plan: PlanBuilder, volume: Object, ctx: Context, gone: bool) -> None:
    """The claim does not exist any more (`gone`), or has another volume. A provisioner removes what it made."""
    ref = volume["spec"]["claimRef"]
    if _phase(volume) not in ("Released", "Failed"):
        if gone:
            plan.add(Verify(CLAIM, ref["namespace"], ref["name"], "gone", uid=ref["uid"]))
        _set_phase(plan, volume, "Released", ctx)
    if _phase(volume) == "Failed" or PROVISIONED_BY in meta.annotations_of(volume) or meta.deleting(volume):
        return
    name = meta.name_of(volume)
    if _policy(volume) == "Delete":
        text = f'error getting deleter volume plugin for volume "{name}": no deletable volume plugin matched'
        _set_phase(plan, volume, "Failed", ctx, text)
        plan.add(Emit(volume, "Warning", "VolumeFailedDelete", text))
    elif _policy(volume) == "Recycle":
        text = "No recycler plugin found for the volume!"
        _set_phase(plan, volume, "Failed", ctx, text)
        plan.add(Emit(volume, "Warning", "VolumeFailedRecycle", text))


def _set_phase(plan: PlanBuilder, volume: Object, phase: str, ctx: Context, message: str = "") -> None:
    if _phase(volume) != phase:
        status = {"phase": phase, "message": message or None, "lastPhaseTransitionTime": meta.timestamp(ctx.now)}
        plan.add(guarded_patch(volume, {"status": status}, "status"))


def _policy(volume: Object) -> str:
    return str(volume["spec"].get("persistentVolumeReclaimPolicy") or "Retain")


def _phase(obj: Object) -> str:
    return str((obj.get("status") or {}).get("phase") or "Pending")


def verify_unchanged(volume: Object) -> Verify:
    return Verify(VOLUME, "", meta.name_of(volume), "unchanged", resource_version=volume["metadata"]["resourceVersion"])


def guarded_patch(obj: Object, change: Object, subresource: str = "") -> Patch:
    """A change that fails if the object is not as it was seen."""
    identity = {"uid": meta.uid_of(obj), "resourceVersion": obj["metadata"]["resourceVersion"]}
    patch = {**change, "metadata": {**change.get("metadata", {}), **identity}}
    return Patch(obj["kind"], meta.namespace_of(obj), meta.name_of(obj), patch, subresource)


# ── keys ─────────────────────────────────────────────────────────────────────────────────────────────────────


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    obj = new or old or {}
    if kind == CLAIM:
        yield meta.key_of(obj)
        if obj["spec"].get("volumeName"):
            yield obj["spec"]["volumeName"]
        if new is None or (old is not None and old["spec"].get("volumeName") != new["spec"].get("volumeName")):
            for volume in view.by_index(VOLUME, _claimed_by, meta.key_of(obj)):
                if (volume["spec"].get("claimRef") or {}).get("uid") == meta.uid_of(obj):
                    yield meta.name_of(volume)
    elif kind == VOLUME:
        yield meta.name_of(obj)
        yield from claim_keys(old, new)
        if new is not None and not new["spec"].get("claimRef") and _phase(new) == "Available":
            yield from unbound_claims(view)
    elif kind == CLASS:
        yield from unbound_claims(view)
    elif kind == "Pod" and old is None:
        for use in claims_of(obj):
            claim = view.get(CLAIM, meta.namespace_of(obj), use.claim)
            if claim is not None and BIND_COMPLETED not in meta.annotations_of(claim):
                yield meta.key_of(claim)


def claim_keys(*volumes: Object | None) -> Iterator[str]:
    """Of the claims that the volumes name."""
    for volume in volumes:
        ref = {} if volume is None else volume["spec"].get("claimRef") or {}
        if ref.get("namespace") and ref.get("name"):
            yield f"{ref['namespace']}/{ref['name']}"


def unbound_claims(view: View) -> Iterator[str]:
    return map(meta.key_of, view.by_index(CLAIM, _unbound, True))


def _unbound(claim: Object) -> list[bool]:
    return [] if BIND_COMPLETED in meta.annotations_of(claim) else [True]


def _claimed_by(volume: Object) -> list[str]:
    return [*claim_keys(volume)] if volume["spec"].get("claimRef") else [_FREE]


CONTROLLER = Controller(
    name="persistentvolume-binder",
    event_source="persistentvolume-controller",
    kinds=(CLAIM, VOLUME, CLASS, "Pod", "Node"),
    keys=_keys,
    reconcile=reconcile,
)
