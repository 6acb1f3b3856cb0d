"""Gets a pod's claims their volumes before the pod is bound: reserves those that exist, and says for others on which
node they are needed. The controllers for volumes do the rest, and the scheduler waits for it.
"""

import asyncio

from cluster.api import meta
from cluster.api.core.volume_views import BOUND_BY_CONTROLLER, SELECTED_NODE, is_bound
from cluster.api.views import Object
from cluster.base.errors import StatusError
from cluster.client.cache import Cache
from cluster.client.client import Client
from cluster.scheduler.infos import PodInfo
from cluster.scheduler.reservations import VolumePlan
from cluster.scheduler.snapshot import Snapshot

TIMED_OUT = "context deadline exceeded"


class VolumeBinder:
    def __init__(self, client: Client, cache: Cache, snapshot: Snapshot, timeout: float) -> None:
        self._client = client
        self._cache = cache
        self._snapshot = snapshot
        self._timeout = timeout
        self._changed = asyncio.Event()

    def changed(self) -> None:
        """A claim, a volume or a pod is not as it was."""
        self._changed.set()
        self._changed = asyncio.Event()

    async def bind(self, pod: PodInfo, node: str, plan: VolumePlan) -> str:
        """ "" once all claims are bound, else why not. The pod must be assumed on the node."""
        try:
            for claim, volume in plan.existing:
                if not (volume["spec"].get("claimRef") or {}).get("uid"):
                    await self._patch(volume, _reserve(volume, claim))
            for claim in plan.provisioned:
                if meta.annotations_of(claim).get(SELECTED_NODE) != node:
                    await self._patch(claim, {"metadata": {"annotations": {SELECTED_NODE: node}}})
            async with asyncio.timeout(self._timeout):
                while (state := self._look(pod, node, plan)) is None:
                    await self._changed.wait()
            return state
        except StatusError as error:
            return str(error)
        except TimeoutError:
            return TIMED_OUT

    def _look(self, pod: PodInfo, node: str, plan: VolumePlan) -> str | None:
        """None while it is worth waiting, "" when all are bound."""
        if not self._snapshot.is_assumed(pod.key, pod.uid):
            return "pod does not exist any more"
        waiting = False
        for claim in plan.claims:
            now = self._cache.get("PersistentVolumeClaim", meta.namespace_of(claim), meta.name_of(claim))
            if now is None or meta.uid_of(now) != meta.uid_of(claim):
                return f'persistentvolumeclaim "{meta.name_of(claim)}" not found'
            if is_bound(now):
                continue
            if claim in plan.provisioned and meta.annotations_of(now).get(SELECTED_NODE) != node:
                return f'provisioning failed for PVC "{meta.name_of(claim)}"'
            waiting = True
        return None if waiting else ""

    async def _patch(self, obj: Object, change: Object) -> None:
        """Fails if the object is not as it was when the node was chosen."""
        identity = {"uid": meta.uid_of(obj), "resourceVersion": obj["metadata"]["resourceVersion"]}
        patch = {**change, "metadata": {**change.get("metadata", {}), **identity}}
        new = await self._client.patch(obj["kind"], meta.name_of(obj), patch, namespace=meta.namespace_of(obj))
        self._cache.record_write(new)


def _reserve(volume: Object, claim: Object) -> Object:
    reference = {key: value for key, value in meta.object_reference(claim).items() if value}
    marks = {} if volume["spec"].get("claimRef") else {"metadata": {"annotations": {BOUND_BY_CONTROLLER: "yes"}}}
    return {"spec": {"claimRef": reference}, **marks}
