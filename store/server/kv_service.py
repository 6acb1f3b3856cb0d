"""The key space as an rpc service: writes, range reads, leases and hash.

Each request is checked here, and a write is proposed as it came: nothing behind this checks it again. The requests that
a host makes in one turn of its loop arrive, and are answered, as one message (cluster/bus/rpc_batching.py).
"""

import asyncio
from collections.abc import Callable, Sequence
from typing import Any

from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Rpc
from cluster.bus.rpc_batching import RequestBatch, packed_size
from store.config import Config
from store.mvcc.rows import PUT
from store.server import commands
from store.server.commands import UPDATE
from store.server.interface import RaftMember
from store.server.pending import Operation, PendingRead, Proposal
from store.server.switches import Switches

READ_MODES = commands.READ_MODES
MAX_ANSWER_BYTES = 32 << 20
"""Keys and values of one answer; a client must read more in pages."""


def names_term(body: list[Any], term: int | None) -> bool:
    """Is the write meant for the leader of that term (None: this member does not lead)? No other may take it, ever."""
    named: int = body[0]
    return named == term


class KVService:
    def __init__(self, config: Config, member: RaftMember, switches: Switches | None = None) -> None:
        self._switches = switches
        self._config = config
        self._member = member

    def register(self, rpc: Rpc) -> None:
        for kind, (code, check) in commands.WRITE_OPERATIONS.items():
            rpc.serve_batch(kind, self._write_handler(code, check, rpc.host.mark))
        rpc.serve_batch("store.range", self.range)
        rpc.serve_batch("store.happened", self._read_handler(commands.check_happened, self._happened))
        rpc.serve_batch("store.lease.keepalive", self._read_handler(commands.check_keepalive, self._keepalive))
        rpc.serve_batch("store.lease.ttl", self._read_handler(commands.check_ttl, self._ttl))
        rpc.serve_batch("store.lease.list", self._read_handler(lambda body: None, self._leases))
        rpc.serve("store.hash", self.hash)

    def _is_mute(self) -> bool:
        return self._switches is not None and self._switches.is_mute()

    def _goes_without(self, quorum: str) -> bool:
        return self._switches is not None and self._switches.goes_without(quorum)

    # ── writes ───────────────────────────────────────────────────────────────────────────────────────────────

    def _write_handler(
        self, code: int, check: Callable[[Any], None], mark: Callable[[str], None]
    ) -> Callable[[RequestBatch], None]:
        if code == commands.GRANT:
            check = self._check_grant

        def write(batch: RequestBatch) -> None:
            guard, src = self._member.term_guard, batch.src
            if guard.is_duplicate(src, batch.boot, batch.id):
                mark("write-repeated")
                return
            if self._is_mute():
                return
            term, is_alone = guard.leading_term(), self._goes_without("quorums")
            limit = self._config.max_request_bytes
            operations: list[Operation] = []
            places: list[int] = []
            for place, body in enumerate(batch.bodies):
                try:
                    check(body)
                    if not names_term(body, term) and not is_alone:
                        raise guard.reject(body[0])
                    if code == PUT:
                        size = len(body[2]) + len(body[3])
                    else:
                        size = len(body[2]) + len(body[4]) if code == UPDATE else packed_size(body)
                    if size > limit:
                        raise StatusError("TooLarge", f"{size} bytes are over the limit of {limit}")
                except StatusError as error:
                    batch.error(place, error)
                else:
                    body[0] = src  # in place of the term, which is no longer needed
                    body.insert(0, code)
                    operations.append(body)
                    places.append(place)
            if is_alone:
                Proposal(operations, places, batch).resolve(self._member.machine.apply(operations))
            elif operations:
                try:
                    self._member.propose(Proposal(operations, places, batch, batch.deadline))
                except StatusError as error:
                    for place in places:
                        batch.error(place, error)

        return write

    def _check_grant(self, body: Any) -> None:
        commands.check_grant(body, self._config.lease_min_ttl)

    # ── reads ────────────────────────────────────────────────────────────────────────────────────────────────

    def range(self, batch: RequestBatch) -> None:
        """Serializable reads are answered at once; the others wait, together, until it is certain that this member
        leads."""
        if self._is_mute():
            return
        is_alone = self._goes_without("read-quorum") or self._goes_without("quorums")
        waiting: dict[str, list[int]] = {}
        check, read = commands.check_range, self._range
        for place, body in enumerate(batch.bodies):
            try:
                check(body)
                if body[0] == "serializable" or is_alone:
                    batch.ok(place, read(body))
                else:
                    waiting.setdefault(body[0], []).append(place)
            except StatusError as error:
                batch.error(place, error)
        for mode, places in waiting.items():
            pending = self._pending_read(batch, places, lambda body, _: read(body))
            try:
                (self._member.lease_read if mode == "lease" else self._member.read)(pending)
            except StatusError as error:
                pending.refuse(error)

    def _range(self, body: Any) -> Any:
        answer = self._member.machine.range(body)
        rows = answer[1]
        if len(rows) > 1:
            size = sum([len(row[0]) + len(row[1]) for row in rows])
            if size > MAX_ANSWER_BYTES:
                text = f"{size} bytes are over the limit of {MAX_ANSWER_BYTES}; use a limit and read page by page"
                raise StatusError("TooLarge", text)
        return answer

    def _pending_read(
        self, batch: RequestBatch, places: Sequence[int], answer: Callable[[Any, float], Any]
    ) -> PendingRead:
        arrived = asyncio.get_running_loop().time()

        def serve() -> None:
            bodies = batch.bodies
            for place in places:
                try:
                    batch.ok(place, answer(bodies[place], arrived))
                except StatusError as error:
                    batch.error(place, error)

        def refuse(error: StatusError) -> None:
            for place in places:
                batch.error(place, error)

        return PendingRead(serve, refuse, batch.deadline)

    def _read_handler(
        self, check: Callable[[Any], None], answer: Callable[[Any, float], Any]
    ) -> Callable[[RequestBatch], None]:
        """Of linearizable reads. `answer` gets the body and when it arrived."""

        def read(batch: RequestBatch) -> None:
            places = []
            for place, body in enumerate(batch.bodies):
                try:
                    check(body)
                    places.append(place)
                except StatusError as error:
                    batch.error(place, error)
            if places:
                self._member.read(self._pending_read(batch, places, answer))

        return read

    def _happened(self, body: Any, _: float) -> bool:
        """For a write that was sent to an earlier leader. This leader has committed an entry of its own term and was
        confirmed after the request, so what is not in its log now will never be committed."""
        return self._member.machine.may_have_happened(*body)

    def _keepalive(self, body: Any, arrived: float) -> Any:
        """As of its arrival: the leadership was confirmed after that (store/mvcc/lessor.py)."""
        id = body[0]
        return (id, self._member.lessor.keepalive(id, arrived))

    def _ttl(self, body: Any, arrived: float) -> Any:
        id, with_keys = body
        lease = self._member.machine.leases.get(id)
        keys = sorted(lease.keys) if with_keys else []
        return (id, lease.ttl, self._member.lessor.remaining(id, arrived), keys)

    def _leases(self, body: Any, _: float) -> Any:
        return self._member.machine.leases.rows()

    async def hash(self, request: Request) -> Any:
        """A page in each turn of the loop, so that a large space causes no election."""
        for step in self._member.machine.digest_steps(commands.revision_of(request.body)):
            if step is not None:
                return step
            await asyncio.sleep(0)
        raise StatusError("InternalError", "a digest without an end")
