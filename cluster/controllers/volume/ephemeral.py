"""Creates the claims of a pod's `ephemeral` volumes (Kubernetes: ephemeral-volume-controller). The pod owns them, so
the garbage collector deletes them with it."""

from collections.abc import Iterator

from cluster.api import meta
from cluster.api.core.volume_views import ClaimUse, claims_of
from cluster.controllers import indexes
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Create, Emit, Object, Plan, PlanBuilder
from cluster.controllers.reasons import decided, seen
from cluster.controllers.view import View

CLAIM = "PersistentVolumeClaim"


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """One pod."""
    pod = view.get("Pod", *meta.split_key(key))
    if pod is None or meta.deleting(pod):
        return DONE
    plan = PlanBuilder()
    if ctx.failure is not None and ctx.failure.reason != "AlreadyExists":
        plan.add(Emit(pod, "Warning", "FailedBinding", f"ephemeral volume: create PVC: {ctx.failure.message}"))
    for use in _ephemeral(pod):
        claim = view.get(CLAIM, meta.namespace_of(pod), use.claim)
        if claim is None:
            plan.add(decided(Create(new_claim(pod, use)), "claim-created", seen(pod, "created"), pod=meta.name_of(pod)))
        elif (meta.controller_of(claim) or {}).get("uid") != meta.uid_of(pod):
            why = f"PVC {meta.key_of(claim)} was not created for pod {key} (pod is not owner)"
            plan.add(Emit(pod, "Warning", "FailedBinding", f"ephemeral volume {use.volume}: {why}"))
    return plan.build()


def new_claim(pod: Object, use: ClaimUse) -> Object:
    volume = next(volume for volume in pod["spec"]["volumes"] if volume["name"] == use.volume)
    template = volume["ephemeral"].get("volumeClaimTemplate") or {}
    metadata = {
        **{
            part: value for part, value in (template.get("metadata") or {}).items() if part in ("labels", "annotations")
        },
        "name": use.claim,
        "namespace": meta.namespace_of(pod),
        "ownerReferences": [meta.owner_reference(pod)],
    }
    return {"apiVersion": "v1", "kind": CLAIM, "metadata": metadata, "spec": template.get("spec") or {}}


def _ephemeral(pod: Object) -> list[ClaimUse]:
    return [use for use in claims_of(pod) if use.ephemeral]


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind == "Pod":
        if new is not None and (old is None or meta.uid_of(old) != meta.uid_of(new)) and _ephemeral(new):
            yield meta.key_of(new)
    elif new is None and old is not None:
        yield from map(meta.key_of, _pods_that_want(view, old))


def _pods_that_want(view: View, claim: Object) -> list[Object]:
    pods = indexes.pods_with_claim(view, claim)
    return [pod for pod in pods if any(use.claim == meta.name_of(claim) for use in _ephemeral(pod))]


CONTROLLER = Controller(
    name="ephemeral-volume-controller",
    event_source="ephemeral_volume",
    kinds=("Pod", CLAIM),
    keys=_keys,
    reconcile=reconcile,
)
