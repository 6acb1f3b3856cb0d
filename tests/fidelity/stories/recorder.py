"""Follows objects through all apiservers at once, so that a change is seen as soon as any of them shows it."""

import asyncio
from contextlib import suppress
from functools import partial

from capstan.history.run import ObjectEvent
from cluster.api import meta
from tests.fidelity.api import WATCHED, now
from tests.fidelity.stories.calls import Failed, Request
from tests.fidelity.stories.faults import MASTERS

_KINDS = (*WATCHED, "Job", "Lease", "PodDisruptionBudget")
_LONGEST_WATCH = 30.0
"""A connection to a machine that has lost its power would stay silent for ever."""
_LIMIT = 10_000
"""A list with a limit is served from the store while an apiserver's cache is not ready."""
MIRROR = "Mirror"
"""The kind under which the events of mirror pods are recorded. No list has them."""


class Recorder:
    def __init__(self, api, has_mirrors=False):
        self._has_mirrors = has_mirrors
        self.events = []
        self._api = api
        self._objects = {kind: {} for kind in _KINDS}
        self._revisions = dict.fromkeys(_KINDS, 0)

    def list(self, kind):
        return list(self._objects[kind].values())

    def get(self, kind, name):
        return next((obj for obj in self.list(kind) if meta.name_of(obj) == name), None)

    async def run(self):
        await asyncio.gather(*(self._follow(master, kind) for master in MASTERS for kind in _KINDS))

    async def _follow(self, master, kind):
        while True:
            with suppress(TimeoutError):
                async with asyncio.timeout(_LONGEST_WATCH):
                    await self._list_and_watch(master, kind)
                await asyncio.sleep(1)

    async def _list_and_watch(self, master, kind):
        """It first resumes, because a list overtakes the events that are on their way, and so hides brief states."""
        if self._revisions[kind]:
            with suppress(Failed):
                await self._api.watch(master, kind, str(self._revisions[kind]), partial(self._take, kind))
        with suppress(Failed):
            listed = await self._api.send(master, Request("list", kind, namespace="", limit=_LIMIT))
            self._replace(kind, listed)
            await self._api.watch(master, kind, str(meta.revision_of(listed)), partial(self._take, kind))

    def _replace(self, kind, listed):
        if meta.revision_of(listed) <= self._revisions[kind]:
            return
        present = set(map(meta.uid_of, listed["items"]))
        for obj in self.list(kind):
            if meta.uid_of(obj) not in present:
                self._record(kind, "DELETED", obj)
        for obj in sorted(listed["items"], key=meta.revision_of):
            self._take(kind, {"type": "MODIFIED", "object": obj})
        self._revisions[kind] = meta.revision_of(listed)

    def _take(self, kind, event):
        if event["type"] in ("BOOKMARK", "ERROR"):
            return
        if (revision := meta.revision_of(event["object"])) > self._revisions[kind]:
            self._revisions[kind] = revision
            self._record(kind, event["type"], event["object"])

    def _record(self, kind, type, obj):
        if kind == "Pod" and obj["metadata"]["namespace"] == "kube-system":
            if self._has_mirrors:
                self.events.append(ObjectEvent(now(), MIRROR, type, obj))
            return
        obj["metadata"].pop("managedFields", None)
        self._objects[kind][meta.uid_of(obj)] = obj
        if type == "DELETED":
            del self._objects[kind][meta.uid_of(obj)]
        self.events.append(ObjectEvent(now(), kind, type, obj))
