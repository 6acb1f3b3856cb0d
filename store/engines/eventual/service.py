"""The rpc methods of a replica: those of a Raft member, and `store.conflicts`.

All reads, also linearizable ones, return the local state, which may be old. `store.status` reports the role "replica".
As there is no leader, the term in a write is ignored.
"""

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING

from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Responder, Rpc, Sender
from cluster.bus.wire import pack
from store.client.requests import answer_of, txn_of
from store.engines.eventual.config import Config
from store.server import commands
from store.server.commands import WRITE_OPERATIONS
from store.server.kv_service import MAX_ANSWER_BYTES
from store.server.watch_service import WatchStreams

if TYPE_CHECKING:
    from store.engines.eventual.member import EventualMember

ROLE = "replica"
WRITES = ("store.put", "store.delete", "store.update", "store.txn")
MAX_NAMED = 10_000
"""Maximum conflicts in one answer."""
REMEMBERED = 10_000
"""Number of recent writes to remember, in order to ignore repeated messages."""


class EventualService:
    def __init__(self, rpc: Rpc, config: Config, member: EventualMember) -> None:
        self._config = config
        self._member = member
        self._loop = asyncio.get_running_loop()
        self._streams = WatchStreams(member.replica.watchers)
        self._publishing = False
        self._recent_writes: dict[tuple[str, int, int, int], None] = {}
        member.publish = self.publish
        rpc.serve_fast("store.range", self.range)
        for kind in WRITES:
            rpc.serve_fast(kind, self.write)
        rpc.serve_fast("store.compact", self.compact)
        rpc.serve_fast("store.status", self.status)
        rpc.serve_fast("store.hash", self.hash)
        rpc.serve_fast("store.conflicts", self.conflicts)
        rpc.serve_stream("store.watch", self.watch)

    # ── requests ─────────────────────────────────────────────────────────────────────────────────────────────

    def _is_mute(self) -> bool:
        return self._member.host.is_disabled("fault-tolerance") and self._member.misses_peer()

    def range(self, request: Request, answer: Responder) -> None:
        if self._is_mute():
            return
        commands.check_range(request.body)

        def read() -> None:
            result = self._member.replica.space.read(request.body)
            size = sum(len(kv[0]) + len(kv[1]) for kv in result[1])
            if size > MAX_ANSWER_BYTES:
                raise StatusError(
                    "TooLarge", f"{size} bytes are over the limit of {MAX_ANSWER_BYTES}; ask with a limit"
                )
            answer.ok(result)

        self._read(answer, read)

    def _read(self, answer: Responder, read: Callable[[], None]) -> None:
        def guarded() -> None:
            try:
                read()
            except StatusError as error:
                answer.error(error)

        self._member.when_durable(guarded)

    def write(self, request: Request, answer: Responder) -> None:
        if self._is_mute():
            return
        kind = request.kind
        WRITE_OPERATIONS[kind][1](request.body)
        txn = txn_of(kind, request.body)
        size = len(pack(request.body))
        if size > self._config.max_request_bytes:
            limit = self._config.max_request_bytes
            raise StatusError("TooLarge", f"{size} bytes are over the limit of {limit}")
        member, origin = self._member, (request.src, txn.serial)

        def change() -> Callable[[], None]:
            now = member.host.clock.now()
            result = member.replica.txn(origin, txn.compares, (txn.success, txn.failure), now)
            return lambda: answer.ok(answer_of(kind, result))

        self._change(request, answer, change)

    def compact(self, request: Request, answer: Responder) -> None:
        commands.check_compact(request.body)
        revision = request.body[2]

        def change() -> Callable[[], None]:
            self._member.replica.compact(revision)
            return lambda: answer.ok([])

        self._change(request, answer, change)

    def _change(self, request: Request, answer: Responder, change: Callable[[], Callable[[], None]]) -> None:
        """Submit a change, and ignore repeated messages, because the first copy is answered."""
        message = (request.src, request.boot, request.id, request.place)
        if message in self._recent_writes:
            return
        self._recent_writes[message] = None
        if len(self._recent_writes) > REMEMBERED:
            del self._recent_writes[next(iter(self._recent_writes))]

        def guarded() -> Callable[[], None]:
            if 0 < request.deadline <= self._loop.time():
                return lambda: None  # the client has given up; nothing was written
            try:
                return change()
            except StatusError as error:
                refusal = error
                return lambda: answer.error(refusal)

        self._member.submit_change(guarded)

    def status(self, request: Request, answer: Responder) -> None:
        """A `MemberStatus`, without terms and leaders; `commit` and `applied` count batches of the journal."""
        member = self._member

        def read() -> None:
            space, batches = member.replica.space, member.batches
            name, names = member.host.name, self._config.members
            answer.ok((name, ROLE, 0, "", batches, batches, space.revision, space.compacted, names))

        self._read(answer, read)

    def hash(self, request: Request, answer: Responder) -> None:
        """The hash of the current state. A revision in the request is ignored, as it may be one of another replica."""
        commands.revision_of(request.body)
        self._read(answer, lambda: answer.ok(self._member.replica.digest()))

    def conflicts(self, request: Request, answer: Responder) -> None:
        """Acknowledged writes that lost a conflict, as far as this replica knows them. Body: [maximum number]."""
        limit = min(commands.revision_of(request.body) or MAX_NAMED, MAX_NAMED)
        member = self._member

        def read() -> None:
            replica = member.replica
            named = list(replica.conflicts.values())[-limit:]
            answer.ok(
                {
                    "replica": replica.identity,
                    "conflicts": named,
                    "total": len(replica.conflicts) + replica.dropped,
                    "refused": replica.clock.refused,
                    "hints": member.hints(),
                }
            )

        self._read(answer, read)

    # ── watches ──────────────────────────────────────────────────────────────────────────────────────────────

    async def watch(self, request: Request, sender: Sender) -> None:
        """Serve a watch until the client closes it. `publish` sends the events."""
        watch = commands.watch_of(request.body)
        replica = self._member.replica
        start = await self._member.read_durable(lambda: watch.revision or replica.space.revision + 1)
        await self._streams.serve(watch, start, sender, self.publish)

    def publish(self) -> None:
        """Send new events to watchers when they are durable; in chunks to watchers that are far behind."""
        if not self._publishing:
            self._publishing = True
            self._member.when_durable(self._publish)

    def _publish(self) -> None:
        self._publishing = False
        behind = False
        for collected in self._member.replica.collect():
            self._streams.send(collected)
            behind = collected.behind
        if behind:
            self._loop.call_soon(self.publish)
