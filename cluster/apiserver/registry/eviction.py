"""Eviction: the deletion of a pod if its PodDisruptionBudget allows it (Kubernetes: pods/eviction).

The disruption controller writes the number of allowed disruptions into the budget's status. An eviction decrements it,
by a guarded write before the deletion, so that concurrent evictions cannot use the same disruption.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

from cluster.api import meta, views
from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import Object
from cluster.api.policy import disruption
from cluster.apiserver import errors
from cluster.apiserver.call import Call
from cluster.apiserver.registry.strategy import DeleteOptions, PreparedWrite, check_preconditions
from cluster.apiserver.registry.writes import WriteVerbs, delete_options
from cluster.apiserver.storage.cacher import Cacher
from cluster.apiserver.storage.watch_cache import WatchCache
from cluster.base.errors import StatusError
from cluster.journal.decisions.values import Decision, record, subject_of
from cluster.world.host import Host

TRIES = 8
"""Attempts for a pod that changes meanwhile."""
VIOLATION = "Cannot evict pod as it would violate the pod's disruption budget."
BUDGET_RETRY_AFTER = 10
"""Seconds until a client may retry when the budget's status is out of date."""
_REMEMBERED_REFUSALS = 1024


@dataclass(frozen=True, slots=True)
class Permit:
    """The pod may be evicted. `only_if_unchanged`: for a reason that may no longer hold once the pod has changed."""

    pod: Object
    only_if_unchanged: bool = False
    budget: str = ""


class Evictions:
    def __init__(self, host: Host, cache: WatchCache, cacher: Cacher, writes: WriteVerbs) -> None:
        self._host = host
        self._cache = cache
        self._cacher = cacher
        self._writes = writes
        self._refusals: dict[str, Mapping[str, object]] = {}

    async def evict(self, kind: Kind, call: Call) -> Object:
        """The pod afterwards. TooManyRequests while its budget does not allow the eviction."""
        key, options = call.args.key(kind), delete_options(call)
        for _ in range(TRIES):
            permit = await self._permit(kind, key, options, call)
            try:
                return await self._delete(kind, permit, options, call)
            except StatusError as error:
                if error.reason != "Conflict" or options.resource_version or not permit.only_if_unchanged:
                    raise
                if permit.budget:  # it may have become ready: then its budget applies
                    raise budget_not_processed(permit.budget) from None
        raise errors.conflict(kind, key.rpartition("/")[2])

    async def _permit(self, kind: Kind, key: str, options: DeleteOptions, call: Call) -> Permit:
        """Decided on the newest state. The preconditions are checked before a disruption is used."""
        await self._cacher.fresh(call.time_left())
        stored = self._cache.get(kind.key, key)
        if stored is None:
            raise errors.not_found(kind, key.rpartition("/")[2])
        pod = stored.obj
        check_preconditions(kind, pod, options.uid, options.resource_version)
        if disruption.can_ignore_budget(pod):
            return Permit(pod, only_if_unchanged=views.pod_phase(pod) == "Pending" and not meta.deleting(pod))
        found = [s.obj for s in self._cache.objects("PodDisruptionBudget") if disruption.matches_pod(s.obj, pod)]
        if len(found) > 1:
            self._note_refusal(pod, found)
            text = "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support."
            raise StatusError("InternalError", text, definite=True)
        if not found:
            return Permit(pod)
        budget = found[0]
        if not views.pod_ready(pod) and disruption.can_evict_unhealthy(budget):
            return Permit(pod, only_if_unchanged=True, budget=meta.name_of(budget))
        change = partial(check_and_decrement, pod=meta.name_of(pod), now=meta.timestamp(self._host.clock.now()))
        try:
            await self._writes.change_status(KINDS["PodDisruptionBudget"], meta.key_of(budget), call, change, "status")
        except StatusError as error:
            if error.reason == "TooManyRequests":
                self._note_refusal(pod, found)
            raise
        return Permit(pod, budget=meta.name_of(budget))

    def _note_refusal(self, pod: Object, budgets: Sequence[Object]) -> None:
        """A drain asks again and again, so a refusal is noted only when it differs from the pod's last one."""
        status = budgets[0].get("status") or {}
        facts = {
            "budgets": [subject_of("PodDisruptionBudget", budget) for budget in budgets],
            "field": disruption.limiting_field(budgets[0]),
            "needs": status.get("desiredHealthy") or 0,
            "healthy": status.get("currentHealthy") or 0,
            "expected": status.get("expectedPods") or 0,
        }
        if len(self._refusals) >= _REMEMBERED_REFUSALS:
            self._refusals.clear()
        if self._refusals.get(meta.uid_of(pod)) != facts:
            self._refusals[meta.uid_of(pod)] = facts
            record(self._host, Decision(subject_of("Pod", pod), "eviction-refused", facts))

    async def _delete(self, kind: Kind, permit: Permit, options: DeleteOptions, call: Call) -> Object:
        """Set the pod's condition DisruptionTarget, then delete it."""
        key = meta.key_of(permit.pod)
        wanted = options.resource_version or (
            permit.pod["metadata"]["resourceVersion"] if permit.only_if_unchanged else ""
        )
        if not meta.deleting(permit.pod) and not views.pod_terminal(permit.pod):
            now = meta.timestamp(self._host.clock.now())
            mark = partial(add_disruption_condition, kind=kind, uid=options.uid, resource_version=wanted, now=now)
            pod = await self._writes.change_status(kind, key, call, mark)
            wanted = wanted and pod["metadata"]["resourceVersion"]
            if call.args.flag("dryRun"):
                wanted = ""
        return await self._writes.remove(kind, key, call, replace(options, resource_version=wanted))


def check_and_decrement(budget: Object, pod: str, now: str) -> PreparedWrite:
    """Use one of the allowed disruptions; TooManyRequests if there is none (Kubernetes: checkAndDecrement)."""
    status = budget.get("status") or {}
    name, allowed = meta.name_of(budget), status.get("disruptionsAllowed") or 0
    if (status.get("observedGeneration") or 0) < meta.generation_of(budget):
        raise budget_not_processed(name)
    if allowed < 0:
        raise errors.forbidden(KINDS["PodDisruptionBudget"], name, "pdb disruptions allowed is negative")
    if len(status.get("disruptedPods") or {}) > disruption.MAX_DISRUPTED_PODS:
        why = "DisruptedPods map too big - too many evictions not confirmed by PDB controller"
        raise errors.forbidden(KINDS["PodDisruptionBudget"], name, why)
    if allowed == 0:
        raise _violated(name, status, meta.condition(budget, disruption.ALLOWED) or {})
    return PreparedWrite(disruption.decrement_allowed(budget, pod, now))


def add_disruption_condition(pod: Object, kind: Kind, uid: str, resource_version: str, now: str) -> PreparedWrite:
    """The pod with the condition DisruptionTarget."""
    check_preconditions(kind, pod, uid, resource_version)
    status = pod.get("status") or {}
    conditions = meta.set_condition(
        status.get("conditions") or (),
        disruption.TARGET,
        "True",
        "EvictionByEvictionAPI",
        "Eviction API: evicting",
        now,
    )
    return PreparedWrite({**pod, "status": {**status, "conditions": conditions}})


def _violated(name: str, status: Object, condition: Object) -> StatusError:
    if condition.get("status") == "False" and condition.get("reason") == disruption.SYNC_FAILED:
        why = f"does not allow evicting pods currently because it failed sync: {condition.get('message', '')}"
    else:
        healthy = (status.get("desiredHealthy") or 0, status.get("currentHealthy") or 0)
        why = f"needs {healthy[0]} healthy pods and has {healthy[1]} currently"
    return _too_many(f"The disruption budget {name} {why}", 0)


def budget_not_processed(name: str) -> StatusError:
    return _too_many(f"The disruption budget {name} is still being processed by the server.", BUDGET_RETRY_AFTER)


def _too_many(cause: str, seconds: int) -> StatusError:
    causes = [{"reason": disruption.CAUSE, "message": cause}]
    return StatusError("TooManyRequests", VIOLATION, {"causes": causes, "retryAfterSeconds": seconds})
