"""Watches of custom resources. Their changes wait in a queue until they are converted, so that a slow webhook holds up
only the watches that need it."""

import asyncio
from collections import deque
from collections.abc import Callable, Sequence

from cluster.api.kind import Kind
from cluster.api.selectors import EVERYTHING, FieldSelector
from cluster.apiserver.apiextensions.converter import Converter
from cluster.apiserver.apiextensions.served_kinds import UNKNOWN
from cluster.apiserver.storage.broadcaster import CacheWatcher, Codec, WatchBroadcaster, encode_event
from cluster.apiserver.storage.watch_cache import Selection, WatchCacheEvent
from cluster.base.errors import StatusError

BATCH = 500
"""The most changes that are converted and sent at once."""
MAX_BACKLOG = 10_000
"""A watch that falls behind by more changes is ended, and its client lists again."""


def before_conversion(kind: Kind, selection: Selection) -> Selection:
    """Returns the part of a selection that can be decided on stored objects. Defaults and conversion change fields,
    and a webhook may change labels."""
    has_webhook = kind.versions.webhook is not None
    fixed = tuple(each for each in selection.fields.requirements if each.path not in kind.fields)
    return Selection(selection.namespace, EVERYTHING if has_webhook else selection.labels, FieldSelector(fixed))


class ConvertingWatch:
    def __init__(
        self,
        converter: Converter,
        kind: Kind,
        selection: Selection,
        send: Callable[[list[bytes]], None],
        codec: Codec,
        user: str,
    ) -> None:
        self._converter, self._kind, self._selection, self._send = converter, kind, selection, send
        self._queue: deque[WatchCacheEvent | bytes] = deque()
        """Bookmarks wait here too: one that overtook a change would make a client that resumes miss it."""
        self._limit = MAX_BACKLOG
        self._wake = asyncio.Event()
        self._error: StatusError | None = None
        self.watcher = CacheWatcher(kind.key, before_conversion(kind, selection), self._add, self._end, codec, user)
        self.watcher.take_changes = self._add

    def begin_with(self, events: Sequence[WatchCacheEvent | bytes]) -> None:
        self._limit += len(events)
        self._add(events)

    async def run(self, broadcaster: WatchBroadcaster) -> None:
        """Sends events until the client leaves. Raises the StatusError that ends the watch."""
        broadcaster.add(self.watcher)
        try:
            while self._queue or self._error is None:
                if self._queue:
                    await self._deliver([self._queue.popleft() for _ in range(min(BATCH, len(self._queue)))])
                else:
                    self._wake.clear()
                    await self._wake.wait()
            raise self._error
        finally:
            broadcaster.remove(self.watcher)

    def _add(self, events: Sequence[WatchCacheEvent | bytes]) -> None:
        if len(self._queue) > self._limit:
            self._queue.clear()
            self._end(StatusError("Expired", "the conversion webhook does not keep up with the changes; list again"))
        if self._error is None:
            self._queue.extend(events)
            self._wake.set()

    def _end(self, error: StatusError) -> None:
        self._error = self._error or error
        self._wake.set()

    async def _deliver(self, batch: Sequence[WatchCacheEvent | bytes]) -> None:
        changes = [each for each in batch if isinstance(each, WatchCacheEvent)]
        stored = [each.new for each in changes if each.new]
        stored += [each.old for each in changes if each.old and (self._selection.has_selectors or not each.new)]
        shown = await self._converter.read_for_watch(self._present_kind(), stored) if stored else []
        views, events = dict(zip(stored, shown, strict=True)), []
        for change in batch:
            if isinstance(change, bytes):
                events.append(change)
                continue
            old, new = (each and views.get(each, each) for each in (change.old, change.new))
            is_same = old is change.old and new is change.new  # then its bytes are shared with other watches
            seen = change if is_same else WatchCacheEvent(change.kind, change.key, change.revision, old, new)
            if type := self._selection.event_type(seen):
                events.append(encode_event(self.watcher.codec, type, seen))
                self.watcher.sent_revision = max(self.watcher.sent_revision, change.revision)
        if events:
            self._send(events)

    def _present_kind(self) -> Kind:
        """Follows the definition, whose schema or webhook may have changed. Raises NotFound if the version is gone."""
        latest = self._converter.kind_of(self._kind.key)
        if latest is not None:
            if self._kind.api_version not in latest.versions.kinds:
                raise StatusError("NotFound", UNKNOWN)
            self._kind = latest.versions.kinds[self._kind.api_version]
        return self._kind
