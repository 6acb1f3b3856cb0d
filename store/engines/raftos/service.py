"""The rpc methods of the store on a raftos node: range, txn, watch, status and hash. It has no compaction.

Writes use `execute_command` of raftos. They are neither queued nor retried here, so that clients see how raftos itself
behaves. The term in a write is ignored.
"""

import asyncio
import hashlib
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Responder, Rpc, Sender
from cluster.bus.wire import pack
from store.client.client import MemberStatus
from store.engines.raftos.config import Config
from store.engines.raftos.registers import delete, put, space_of, txn, update
from store.mvcc.rows import range_row
from store.mvcc.values import UNBOUNDED, Event, Range, WatchBatch
from store.server import commands

if TYPE_CHECKING:
    from store.engines.raftos.member import RaftosMember

WRITES = {
    "store.put": (commands.check_put, put),
    "store.delete": (commands.check_delete, delete),
    "store.txn": (commands.check_txn, txn),
    "store.update": (commands.check_update, update),
}
MAX_ANSWER_BYTES = 32 << 20
DEFAULT_WRITE_TIMEOUT_S = 10.0
"""Timeout of writes without a deadline. Some are never answered by raftos."""


@dataclass(slots=True)
class OpenWatch:
    """A watch. `next`: the first revision that has not been sent."""

    sender: Sender
    request: commands.WatchRequest
    next: int


class RaftosService:
    def __init__(self, rpc: Rpc, config: Config, member: RaftosMember) -> None:
        self._config = config
        self._member = member
        self._watches: dict[int, OpenWatch] = {}
        self._number = 0
        member.on_apply = self._publish
        rpc.serve_fast("store.range", self.range)
        for kind in WRITES:
            rpc.serve(kind, self.write)
        rpc.serve_fast("store.compact", self.compact)
        rpc.serve_fast("store.status", self.status)
        rpc.serve_fast("store.hash", self.hash)
        rpc.serve_stream("store.watch", self.watch)

    # ── requests ─────────────────────────────────────────────────────────────────────────────────────────────

    def range(self, request: Request, answer: Responder) -> None:
        """Read the local registers. Linearizable reads need a member that considers itself leader, as `get_value` of
        raftos does; nothing more is checked."""
        commands.check_range(request.body)
        if request.body[0] != "serializable":
            self._member.leader()
        result = space_of(self._member.registers, self._member.revision).read(request.body)
        size = sum(len(kv[0]) + len(kv[1]) for kv in result[1])
        if size > MAX_ANSWER_BYTES:
            raise StatusError("TooLarge", f"{size} bytes are over the limit of {MAX_ANSWER_BYTES}; ask with a limit")
        answer.ok(result)

    async def write(self, request: Request) -> Any:
        """Evaluate the request on the applied registers, and write the result as one entry. Entries that are not yet
        applied are not considered, so two conflicting transactions may both succeed."""
        check, evaluate = WRITES[request.kind]
        check(request.body)
        size = len(pack(request.body))
        if size > self._config.max_request_bytes:
            limit = self._config.max_request_bytes
            raise StatusError("TooLarge", f"{size} bytes are over the limit of {limit}")
        leader = self._member.leader()
        next = leader.log.last_log_index + 2  # both revisions and indexes start with 1
        command = evaluate(self._member.registers, request.body, self._member.revision, next)
        if command.writes:
            await self._execute(leader, command.writes, request.deadline)
        return command.answer

    async def _execute(self, leader: Any, writes: dict[str, Any], deadline: float) -> None:
        until = deadline or asyncio.get_running_loop().time() + DEFAULT_WRITE_TIMEOUT_S
        try:
            async with asyncio.timeout_at(until):
                await leader.execute_command(writes)
        except TimeoutError:
            raise StatusError("Timeout", "raftos did not answer; the write may have been applied") from None

    def compact(self, request: Request, answer: Responder) -> None:
        commands.check_compact(request.body)
        raise StatusError(
            "MethodNotAllowed", "engine raftos cannot compact: it keeps its whole log, and no old versions of keys"
        )

    def status(self, request: Request, answer: Responder) -> None:
        """A `MemberStatus`. Registers have no history, so `compacted` is the current revision."""
        member = self._member
        log = member.state.log
        answer.ok(
            MemberStatus(
                name=member.host.name,
                role=member.role(),
                term=member.state.storage.term,
                leader=member.leader_name(),
                commit=log.commit_index,
                applied=log.last_applied,
                revision=member.revision,
                compacted=member.revision,
                members=self._config.members,
                last=log.last_log_index,
            )
        )

    def hash(self, request: Request, answer: Responder) -> None:
        """The hash of the current registers. StatusError for another revision, as for a read."""
        revision, member = commands.revision_of(request.body), self._member
        found = space_of(member.registers, member.revision).read(range_row(Range(b"\0", UNBOUNDED, revision=revision)))
        answer.ok((member.revision, hashlib.blake2b(pack(found[1]), digest_size=16).hexdigest()))

    # ── watches ──────────────────────────────────────────────────────────────────────────────────────────────

    async def watch(self, request: Request, sender: Sender) -> None:
        """Serve a watch until the client closes it."""
        spec = commands.watch_of(request.body)
        self._number += 1
        number = self._number
        watch = self._watches[number] = OpenWatch(sender, spec, spec.revision or self._member.revision + 1)
        try:
            self._serve(watch)
            await asyncio.get_running_loop().create_future()
        finally:
            del self._watches[number]

    def _publish(self) -> None:
        for watch in self._watches.values():
            self._serve(watch)

    def _serve(self, watch: OpenWatch) -> None:
        request = watch.request
        for batch in self._member.history.since(watch.next, request.key, request.end):
            watch.next = batch.revision + 1
            events = [event for event in batch.events if not (request.nodelete if event.deleted else request.noput)]
            if not request.prev:
                events = [Event(event.kv, None) for event in events]
            if events or request.progress:
                watch.sender.send(WatchBatch(batch.revision, tuple(events)))
