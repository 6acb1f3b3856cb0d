"""Keeps a claim as long as a pod uses it, and a volume as long as a claim has it (Kubernetes: pvc-protection and
pv-protection controllers). Admission gives both their finalizer."""

from collections.abc import Iterator, Sequence

from cluster.api import meta, views
from cluster.api.core.strategy import PV_PROTECTION, PVC_PROTECTION
from cluster.api.core.volume_views import claims_of
from cluster.base.errors import StatusError
from cluster.controllers import indexes
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Object, Patch, Plan, Recount
from cluster.controllers.reasons import decided, seen, subject_at, waiting
from cluster.controllers.view import View
from cluster.controllers.volume.persistentvolume import guarded_patch
from cluster.journal.decisions.values import Awaited

CLAIM, VOLUME = "PersistentVolumeClaim", "PersistentVolume"


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """A claim (its key has a namespace) or a volume."""
    namespace, name = meta.split_key(key)
    obj = view.get(CLAIM if namespace else VOLUME, namespace, name)
    finalizer = PVC_PROTECTION if namespace else PV_PROTECTION
    if obj is None or not meta.deleting(obj) or finalizer not in meta.finalizers_of(obj):
        return DONE
    if ctx.is_disabled("volume-protection"):
        return Plan((_without(obj, finalizer),))
    if not namespace:
        return DONE if _is_claimed(obj) else Plan((_without(obj, finalizer),))
    if users := _users(indexes.pods_with_claim(view, obj), obj):
        removal = Awaited(subject_at("Pod", namespace, users[0]), "removed")
        return Plan(waits=(waiting(obj, "claim-in-use", seen(obj, "deleting"), removal, pod=users[0]),))

    def check(claim: Object, listed: Sequence[tuple[str, Object]]) -> Object:
        """Pods that the cache does not have yet count as well."""
        if used := _users([pod for _, pod in listed], obj):
            raise StatusError("Conflict", f"persistentvolumeclaim {key} is used by {', '.join(used)}")
        return dict(claim["status"])

    return Plan((Recount(CLAIM, namespace, name, lambda claim: ("Pod",), check), _without(obj, finalizer)))


def _is_claimed(volume: Object) -> bool:
    return bool((volume.get("status") or {}).get("phase") == "Bound")


def _users(pods: Sequence[Object], claim: Object) -> list[str]:
    """Names of the pods that use the claim, ended ones too. One without a node may not start with it any more."""
    return [meta.name_of(pod) for pod in pods if views.pod_node(pod) and _uses(pod, claim)]


def _uses(pod: Object, claim: Object) -> bool:
    """An ephemeral claim is used by its owner only, and not once that is shut down: in a foreground deletion the pod
    waits for the claim."""
    uses = [use for use in claims_of(pod) if use.claim == meta.name_of(claim)]
    owner = (meta.controller_of(claim) or {}).get("uid") == meta.uid_of(pod)
    return any(not use.ephemeral or (owner and not _is_shut_down(pod)) for use in uses)


def _is_shut_down(pod: Object) -> bool:
    return meta.deleting(pod) and not pod["metadata"].get("deletionGracePeriodSeconds")


def _without(obj: Object, finalizer: str) -> Patch:
    patch = guarded_patch(obj, {"metadata": {"finalizers": [f for f in meta.finalizers_of(obj) if f != finalizer]}})
    return decided(patch, "protection-ended", seen(obj, "deleting"))


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind != "Pod":
        if new is not None and meta.deleting(new):
            yield meta.key_of(new)
    elif old is not None and (new is None or _is_shut_down(new) or meta.uid_of(new) != meta.uid_of(old)):
        for use in claims_of(old):
            yield f"{meta.namespace_of(old)}/{use.claim}"


CONTROLLER = Controller(
    name="persistentvolume-protection",
    kinds=(CLAIM, VOLUME, "Pod"),
    keys=_keys,
    reconcile=reconcile,
)
