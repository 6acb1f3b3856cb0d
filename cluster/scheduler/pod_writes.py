"""What the scheduler writes about pods besides bindings: why one has to wait, and the end of those that make room."""

from collections.abc import Sequence

from cluster.api import meta
from cluster.api.policy import disruption
from cluster.api.views import Object
from cluster.base.errors import StatusError
from cluster.client.cache import Cache
from cluster.client.client import Client
from cluster.journal.decisions.values import record
from cluster.scheduler import decisions
from cluster.scheduler.infos import PodInfo
from cluster.scheduler.preemption import BY_SCHEDULER
from cluster.world.host import Host


class PodWrites:
    """Each method returns whether it was written. The journal has the reason if not."""

    def __init__(self, host: Host, client: Client, cache: Cache) -> None:
        self._host = host
        self._client = client
        self._cache = cache

    async def unschedulable(
        self, pod: Object, message: str, nominated: str | None = None, *, reason: str = "Unschedulable"
    ) -> bool:
        """Condition PodScheduled False; written only if it says something new. `nominated`: the node
        where room is being made, "" for none any more, None to leave it."""
        status = pod.get("status") or {}
        old = meta.condition(pod, "PodScheduled") or {}
        change: dict[str, object] = {}
        if (old.get("status"), old.get("reason"), old.get("message")) != ("False", reason, message):
            change["conditions"] = self._condition(pod, "PodScheduled", "False", reason, message)
        if nominated is not None and nominated != (status.get("nominatedNodeName") or ""):
            change["nominatedNodeName"] = nominated or None
        return not change or await self._patch(pod, change)

    async def withdraw_nomination(self, pod: Object) -> bool:
        return await self._patch(pod, {"nominatedNodeName": None})

    async def preempt(self, victim: PodInfo, preemptor: Object, node: str) -> bool:
        """Marks the victim, deletes it with its own grace period, and says so in an Event. One that is already being
        deleted is left to its end."""
        pod = self._cache.get("Pod", *meta.split_key(victim.key))
        if pod is None or meta.uid_of(pod) != victim.uid or meta.deleting(pod):
            return True
        profile = preemptor["spec"].get("schedulerName") or "default-scheduler"
        why = f"{profile}: preempting to accommodate a higher priority pod"
        mark = self._condition(pod, disruption.TARGET, "True", BY_SCHEDULER, why)
        if not await self._patch(pod, {"conditions": mark}):
            return False
        namespace, name = meta.split_key(victim.key)
        decision = decisions.preempted(pod, preemptor, node)
        try:
            deleted = await self._client.delete("Pod", name, namespace, uid=victim.uid)
        except StatusError as error:
            if error.reason in ("NotFound", "Conflict"):
                return True
            if not error.definite:
                record(self._host, decision._replace(revision=-1))
            self._host.note("preemption-failed", {"pod": victim.key, "error": str(error)})
            return False
        self._cache.record_delete(deleted)
        record(self._host, decision._replace(revision=meta.revision_of(deleted)))
        self._host.mark("pod-preempted")
        about = f"Preempted by pod {meta.uid_of(preemptor)} on node {node}"
        self._client.event(pod, "Normal", "Preempted", about, source=profile)
        return True

    def _condition(self, pod: Object, type: str, status: str, reason: str, message: str) -> Sequence[Object]:
        before = (pod.get("status") or {}).get("conditions") or []
        now = meta.timestamp(self._host.clock.now())
        after = meta.set_condition(before, type, status, reason, message, now)
        observed = {"observedGeneration": generation} if (generation := meta.generation_of(pod)) else {}
        return [condition | observed for condition in after if condition["type"] == type]

    async def _patch(self, pod: Object, status: Object) -> bool:
        namespace, name = meta.namespace_of(pod), meta.name_of(pod)
        patch = {"metadata": {"uid": meta.uid_of(pod)}, "status": status}
        try:
            new = await self._client.patch(
                "Pod", name, patch, type="strategic", namespace=namespace, subresource="status"
            )
        except StatusError as error:
            # It is written at the next try, and for a pod that is gone never.
            self._host.note("condition-failed", {"pod": f"{namespace}/{name}", "error": str(error)})
            return error.reason == "NotFound"
        self._cache.record_write(new)
        return True
