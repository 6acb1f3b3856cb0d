"""Recalculates the usage of ResourceQuotas when objects are deleted or the limits change, and periodically.

Admission adds usage in the transaction that creates an object. The recalculation reads live, the quota first: an object
that is created meanwhile changes the quota, so the update conflicts and is repeated. (Kubernetes counts cached objects,
and may miss a new pod for a moment.) A pod that is still there after its grace period no longer counts.
"""

from collections.abc import Iterator, Sequence
from functools import partial

from cluster.api import meta, quota_usage
from cluster.api.kinds import KINDS
from cluster.api.views import pod_terminal
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Object, Plan, Recount
from cluster.controllers.view import View

KIND = "ResourceQuota"
OVERDUE = "overdue "
"""Prefix of a terminating pod's key; the keys of quotas have none."""
RESYNC_S = 300.0
"""A `status.used` that a client overwrote cannot be distinguished from admission's, and lasts at most this long."""


def counted_kinds(quota: Object) -> Sequence[str]:
    """The kinds that the quota limits."""
    return quota_usage.counted_kinds((quota.get("spec") or {}).get("hard") or (), KINDS.values())


def quota_status(quota: Object, objects: Sequence[tuple[str, Object]], now: float) -> Object:
    return quota_usage.recalculated_status(quota, [(KINDS[kind], obj) for kind, obj in objects if kind in KINDS], now)


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """One quota, or those of a terminating pod's namespace when the pod should be gone."""
    if key.startswith(OVERDUE):
        return _overdue(view, view.get("Pod", *meta.split_key(key.removeprefix(OVERDUE))), ctx)
    namespace, name = meta.split_key(key)
    quota = view.get(KIND, namespace, name)
    if quota is None or meta.deleting(quota):
        return DONE
    return Plan((_recount(quota, ctx),), RESYNC_S)


def _recount(quota: Object, ctx: Context) -> Recount:
    status = partial(quota_status, now=ctx.now)
    return Recount(KIND, meta.namespace_of(quota), meta.name_of(quota), counted_kinds, status)


def _overdue(view: View, pod: Object | None, ctx: Context) -> Plan:
    due = quota_usage.overdue_time(pod) if pod is not None else None
    if pod is None or due is None:
        return DONE
    if due >= ctx.now:
        return Plan((), due - ctx.now + 0.001)
    return Plan(tuple(_recount(quota, ctx) for quota in view.list(KIND, meta.namespace_of(pod))))


def _enforces_spec(quota: Object) -> bool:
    """Returns whether the limits in the status, which admission reads, are those of the spec."""
    wanted, enforced = ((quota.get(part) or {}).get("hard") for part in ("spec", "status"))
    return wanted == enforced or quota_usage.parse_amounts(wanted) == quota_usage.parse_amounts(enforced)


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind == KIND and new is not None:
        # Each new object changes the quota's usage, which needs no recalculation.
        if old is None or old.get("spec") != new.get("spec") or not _enforces_spec(new):
            yield meta.key_of(new)
        return
    if kind == "Pod" and new is not None and meta.deleting(new) and (old is None or not meta.deleting(old)):
        if view.list(KIND, meta.namespace_of(new)):
            yield OVERDUE + meta.key_of(new)
    if new is not None and not (kind == "Pod" and old is not None and pod_terminal(new) and not pod_terminal(old)):
        return
    ended = new or old or {}
    if meta.namespace_of(ended):
        for quota in view.list(KIND, meta.namespace_of(ended)):
            yield meta.key_of(quota)


CONTROLLER = Controller(
    name="resourcequota-controller",
    kinds=(KIND, "Pod"),
    all_kinds=True,
    keys=_keys,
    reconcile=reconcile,
)
