"""A watch of etcd with the interface of `StoreClient.watch`.

Progress is not taken from etcd's progress notifications: before 3.4.25 and 3.5.8 they may name a revision whose events
have not been sent yet (etcd-io/etcd#15220). A watch with progress watches all keys instead, and events outside of its
range become empty batches with their revision.
"""

import asyncio
from collections.abc import Callable
from types import TracebackType
from typing import NamedTuple

from cluster.base.errors import StatusError
from cluster.world.host import Address
from store.engines.etcd import messages
from store.engines.etcd.channel import Duplex
from store.engines.etcd.errors import UNAVAILABLE, UNKNOWN, RpcError, needs_new_token, status_error
from store.engines.etcd.transport import Transport
from store.mvcc.values import UNBOUNDED, Event, WatchBatch, in_range

EVERYTHING = (b"\0", UNBOUNDED)
FINAL = ("Forbidden", "Unauthorized", "BadRequest")
"""Errors that a new watch would get again."""


class WatchSpec(NamedTuple):
    """`start`: the first revision (0: the next one). `prev`: send previous values. `filters`: kinds of events to leave
    out (noput, nodelete)."""

    key: bytes
    end: bytes | None
    start: int
    prev: bool
    progress: bool
    filters: tuple[str, ...] = ()

    def matches(self, event: Event) -> bool:
        kind = "nodelete" if event.deleted else "noput"
        return kind not in self.filters and in_range(event.kv.key, self.key, self.end)


class EtcdWatch:
    """An async context manager and iterator of `WatchBatch`. `timeout`: for creating the watch."""

    def __init__(self, transport: Transport, at: int, spec: WatchSpec, timeout: float) -> None:
        self.member: Address = transport.endpoints[at].name
        self.on_broken: Callable[[Address], None] | None = None
        self._transport = transport
        self._at = at
        self._spec = spec
        self._timeout = timeout
        self._stream: Duplex | None = None
        self._failure: StatusError | None = None
        self._revision = max(0, spec.start - 1)
        """Revision of the last batch."""

    async def __aenter__(self) -> EtcdWatch:
        """Return when etcd has created the watch, which then includes all later writes. Errors are raised by the
        iteration, not here."""
        try:
            async with asyncio.timeout(self._timeout):
                if not await self._open(retry=self._transport.signed_in):
                    await self._open(retry=False)
        except TimeoutError:
            self._failure = StatusError(
                "StreamBroken", f"{self.member}: the watch was not created within {self._timeout:g} s"
            )
        except RpcError as failure:
            self._failure = self._broken(failure)
        except StatusError as error:
            self._failure = error
        except asyncio.CancelledError:  # `__aexit__` is not called after an exception here
            await self.__aexit__(None, None, None)
            raise
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._stream is not None:
            self._stream.close()

    def __aiter__(self) -> EtcdWatch:
        return self

    async def __anext__(self) -> WatchBatch:
        try:
            if self._failure is not None:
                raise self._failure
            assert self._stream is not None, "not entered"
            while True:
                batch = self._batch(messages.watch_response(await self._stream.next()))
                if batch is not None:
                    return batch
        except RpcError as failure:
            self._failure = self._broken(failure)
        except StatusError as error:
            self._failure = error
        if self.on_broken is not None and self._failure.reason != "Compacted":
            self.on_broken(self.member)
        raise self._failure

    async def _open(self, *, retry: bool) -> bool:
        """Create the watch. With `retry`, an error that may come from an expired token gives False, and the next
        attempt uses a new one: depending on its version, etcd reports "permission denied" or "invalid auth token"."""
        spec = self._spec
        key, end = EVERYTHING if spec.progress else (spec.key, spec.end)
        request = messages.watch_request(key, end, spec.start, prev=spec.prev, progress=spec.progress)
        self._stream = await self._transport.duplex(
            self._at, messages.WATCH, request, self._timeout, require_leader=True
        )
        first = messages.watch_response(await self._stream.next())
        if not first.cancelled:
            return True
        error = self._cancelled(first)
        if retry and error.reason in ("Forbidden", "Unauthorized"):
            self._stream.close()
            self._transport.forget_token()
            return False
        raise error

    def _batch(self, response: messages.WatchResponse) -> WatchBatch | None:
        """The batch to return, or None if there is nothing new. StatusError when etcd has cancelled the watch."""
        if response.cancelled:
            raise self._cancelled(response)
        if not response.events:
            revision = 0 if response.created else response.revision
        else:  # the header has the member's revision, up to which more events may follow
            revision = response.events[-1].kv.mod_revision
        if revision <= self._revision:
            return None
        events = tuple(event for event in response.events if self._spec.matches(event))
        if not events and not self._spec.progress:
            return None
        self._revision = revision
        return WatchBatch(revision, events)

    def _cancelled(self, response: messages.WatchResponse) -> StatusError:
        if response.compacted:
            text = f"{self.member}: revision {self._revision + 1} is compacted; the oldest is {response.compacted}"
            return StatusError("Compacted", text, {"compacted": response.compacted})
        return self._broken(RpcError(UNKNOWN, response.why.rpartition(" desc = ")[2] or "etcd cancelled the watch"))

    def _broken(self, failure: RpcError) -> StatusError:
        if needs_new_token(failure):
            self._transport.forget_token()  # the next watch gets a new one
            failure = RpcError(UNAVAILABLE, failure.message)
        error = status_error(failure, self.member, write=False)
        if error.reason in FINAL:
            return error
        return StatusError("StreamBroken", error.message)
