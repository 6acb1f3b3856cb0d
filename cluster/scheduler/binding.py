"""Carries out a decision: binds the pod to its node, and finds out what happened if no answer comes."""

import asyncio

from cluster.api import meta, views
from cluster.api.meta import Object
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.config.spec import Timing
from cluster.journal.decisions.values import Decision, record
from cluster.scheduler.infos import PodInfo


class Binder:
    def __init__(self, client: Client, timing: Timing) -> None:
        self._client = client
        self._timing = timing

    async def bind(self, pod: PodInfo, node: str, decision: Decision | None = None) -> Object | None:
        """The pod once it is bound, None if it was not. After an indefinite failure the pod itself says which."""
        namespace, name = meta.split_key(pod.key)
        try:
            bound = await self._client.bind(namespace, name, node, pod.uid)
        except StatusError as error:
            self._client.rpc.host.mark("binding-refused" if error.definite else "binding-in-doubt")
            if error.definite:
                return None
        else:
            self._record(decision, meta.revision_of(bound))
            return bound
        self._record(decision, -1)
        found = await self._look(namespace, name)
        # A binding that is still under way will find the pod as it then is: bound elsewhere, or by us again.
        same = found is not None and meta.uid_of(found) == pod.uid and views.pod_node(found) == node
        return found if same else None

    def _record(self, decision: Decision | None, revision: int) -> None:
        if decision is not None:
            record(self._client.rpc.host, decision._replace(revision=revision))

    async def _look(self, namespace: str, name: str) -> Object | None:
        """The pod as it is now, None if it is gone; asks until an apiserver answers."""
        while True:
            try:
                return await self._client.get("Pod", name, namespace)
            except StatusError as error:
                if error.reason == "NotFound":
                    return None
            await asyncio.sleep(self._timing.scheduler_backoff_start)
