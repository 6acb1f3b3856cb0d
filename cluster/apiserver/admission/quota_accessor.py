"""Reads the quotas of a request's namespace and charges them, in the transaction that writes the object.

A charge requires that the quota is still as it was read; as part of the object's own transaction it counts exactly the
objects that exist. Requests of one namespace take turns, because concurrent ones would only make each other's charges
fail.
"""

import asyncio
from collections.abc import Sequence
from contextlib import AbstractAsyncContextManager, nullcontext

from cluster.api.kinds import KINDS
from cluster.api.meta import key_of
from cluster.apiserver.admission import quota
from cluster.apiserver.admission.review import Review
from cluster.apiserver.call import Call
from cluster.apiserver.storage.objects import ObjectStorage, QuotaUpdate
from cluster.apiserver.storage.watch_cache import Selection, VersionedObject, WatchCache
from cluster.base.errors import StatusError

KIND = "ResourceQuota"


class QuotaAccessor:
    def __init__(self, storage: ObjectStorage, cache: WatchCache) -> None:
        self._storage = storage
        self._cache = cache
        self._locks: dict[str, asyncio.Lock] = {}
        self._newer: dict[str, VersionedObject] = {}
        """Written here, or read from the store, and not yet in the cache."""

    def applies_to(self, review: Review | None) -> bool:
        """Whether any quota limits the request."""
        return (
            review is not None
            and KIND in KINDS
            and bool(self._cache.objects(KIND))
            and quota.handles(review)
            and bool(self._within(review.namespace))
        )

    def lock(self, review: Review | None) -> AbstractAsyncContextManager[None]:
        """To be held from the first look at the quotas until the write."""
        if not self.applies_to(review):
            return nullcontext()
        assert review is not None
        return self._locks.setdefault(review.namespace, asyncio.Lock())

    async def compute_updates(self, review: Review | None, call: Call) -> tuple[QuotaUpdate, ...]:
        """The quotas' part of a request's transaction. Forbidden when one is exceeded, according to the store itself:
        the cache may not have the latest deletions. A charge of a quota that changes meanwhile fails with the write."""
        if not self.applies_to(review):
            return ()
        assert review is not None
        try:
            return self._charges(review)
        except StatusError:
            await self.refresh(review.namespace, call.time_left())
            return self._charges(review)

    def _charges(self, review: Review) -> tuple[QuotaUpdate, ...]:
        stored = self._within(review.namespace)
        revisions = {key_of(each.obj): each.revision for each in stored}
        changed = quota.charge_quotas(review, [each.obj for each in stored])
        return tuple(QuotaUpdate(key_of(each), each, revisions[key_of(each)]) for each in changed)

    def record_written(self, charges: Sequence[QuotaUpdate], revision: int) -> None:
        """`charges` were written at `revision`."""
        for each in charges:
            self._newer[each.key] = VersionedObject(each.obj, revision)

    async def refresh(self, namespace: str, timeout: float) -> None:
        """Read the quotas from the store, because they have changed."""
        for each in self._within(namespace):
            key = key_of(each.obj)
            stored = await self._storage.get(KINDS[KIND], key, timeout)
            # A deleted one has no revision that a write could require: it is ignored until the cache has its deletion.
            self._newer[key] = (
                stored if stored is not None else VersionedObject({**each.obj, "spec": {}}, each.revision)
            )

    def _within(self, namespace: str) -> list[VersionedObject]:
        found = []
        for stored in self._cache.list(KIND, Selection(namespace)):
            key = key_of(stored.obj)
            newer = self._newer.get(key)
            if newer is not None and newer.revision < stored.revision + bool(newer.obj["spec"]):
                del self._newer[key]
                newer = None
            found.append(newer or stored)
        return found
