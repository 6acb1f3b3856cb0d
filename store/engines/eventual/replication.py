"""Asynchronous replication to the peers: new writes at once, hinted handoff, and anti-entropy.

Clients do not wait for replication: an acknowledged write is durable on one replica only until it is sent to the
others.

Each peer has a queue of changed keys and a task that sends their current records, so several writes of one key are sent
once. When a peer does not answer, its queue becomes hints on the disk, which are sent when it answers again (Dynamo
4.6). Every `gossip` seconds the Merkle trees are compared, and differing records are exchanged (Dynamo 4.7).

Messages: eventual.push [revision, records] -> [revision, settled]; eventual.tree [revision, nodes] -> [revision,
replies]; eventual.want [revision, keys] -> [revision, records]; eventual.settled [revision, names] -> [revision, []].
`settled` and `names` are tombstones that all replicas have had, as (key, timestamp).
"""

import asyncio
from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Responder, Rpc
from store.engines.eventual import rows
from store.engines.eventual.config import Config
from store.engines.eventual.disk import read_hints, write_hints
from store.engines.eventual.merkle import TreeNode
from store.engines.eventual.values import Record, Stamp

if TYPE_CHECKING:
    from store.engines.eventual.member import EventualMember

NODES = 256
"""Maximum tree nodes in one message."""
KEYS = 1000
"""Maximum keys in one message."""


class PeerQueue:
    """Keys to send to one peer, in order. While the peer is unreachable (`silent`) they are its hints."""

    def __init__(self, peer: str, keys: Sequence[bytes]) -> None:
        self.peer = peer
        self.keys: dict[bytes, None] = dict.fromkeys(keys)
        self.silent = False
        self.on_disk = bool(keys)
        self.changed = False
        """Whether there are keys that are not in the file of hints."""
        self.overflowed = 0
        """How often the hints were dropped because there were too many."""
        self.waker: asyncio.Event = asyncio.Event()


class Replicator:
    def __init__(self, rpc: Rpc, config: Config, member: EventualMember) -> None:
        self._rpc = rpc
        self._config = config
        self._member = member
        self._loop = asyncio.get_running_loop()
        self._queues: dict[str, PeerQueue] = {}
        for peer in config.members:
            if peer != member.host.name:
                hints = read_hints(member.host.disk, peer)
                if hints is None:
                    member.host.note("hints-lost", {"peer": peer})
                self._queues[peer] = PeerQueue(peer, hints or ())
        member.on_write = self.queue_keys
        member.misses_peer = lambda: any(queue.silent for queue in self._queues.values())
        member.hints = lambda: {queue.peer: len(queue.keys) for queue in self._queues.values()}
        rpc.serve_fast("eventual.push", self._on_push)
        rpc.serve_fast("eventual.tree", self._on_tree)
        rpc.serve_fast("eventual.want", self._on_want)
        rpc.serve_fast("eventual.settled", self._on_settled)

    def start(self) -> list[asyncio.Future[None]]:
        return [asyncio.ensure_future(self._sync_with_peer(queue)) for queue in self._queues.values()]

    def queue_keys(self, keys: Sequence[bytes]) -> None:
        """Queue durable local writes for all peers."""
        for queue in self._queues.values():
            for key in keys:
                queue.keys[key] = None
            queue.changed = True
            if len(queue.keys) > self._config.max_hints and queue.silent:
                queue.keys.clear()
                queue.overflowed += 1
            if not queue.silent:
                queue.waker.set()

    # ── requests of peers ────────────────────────────────────────────────────────────────────────────────────

    def _from_peer(self, request: Request) -> Any:
        """Check a request of a peer, and return the second part of its body. StatusError Forbidden or BadRequest."""
        queue = self._queues.get(request.src)
        if queue is None:
            raise StatusError("Forbidden", f"{request.src} is no member")
        if self._has_given_up(queue):
            raise StatusError("ServiceUnavailable", f"{request.src} has been away")
        body = request.body
        if type(body) is not list or len(body) != 2 or type(body[0]) is not int:
            raise StatusError("BadRequest", "malformed: expected a revision and a payload")
        self._note_revision(body[0])
        if queue.silent:
            queue.waker.set()  # it is reachable again
        return body[1]

    def _has_given_up(self, queue: PeerQueue) -> bool:
        return queue.silent and self._member.host.is_disabled("catching-up")

    def _note_revision(self, revision: int) -> None:
        self._member.replica.highest_peer_revision = max(self._member.replica.highest_peer_revision, revision)

    def _on_push(self, request: Request, answer: Responder) -> None:
        records, member = rows.records_of(self._from_peer(request)), self._member

        def merge() -> Callable[[], None]:
            settled = self._receive(records)
            return lambda: answer.ok([member.replica.space.revision, settled])

        member.submit_change(merge)

    def _on_tree(self, request: Request, answer: Responder) -> None:
        nodes, peer = rows.nodes_of(self._from_peer(request)), request.src

        def read() -> None:
            replica = self._member.replica
            replies = replica.tree.answer(nodes)
            if not replies and any(node.level == 0 for node in nodes):
                replica.record_agreement(peer, replica.version)
            answer.ok([replica.space.revision, replies])

        self._member.when_durable(read)

    def _on_want(self, request: Request, answer: Responder) -> None:
        keys = rows.keys_of(self._from_peer(request))

        def read() -> None:
            records = self._next_records(keys)  # the next comparison finds the remaining keys again
            answer.ok([self._member.replica.space.revision, records])

        self._member.when_durable(read)

    def _on_settled(self, request: Request, answer: Responder) -> None:
        self._purge_settled(rows.names_of(self._from_peer(request)))
        answer.ok([self._member.replica.space.revision, []])

    def _next_records(self, keys: Sequence[bytes]) -> list[Record]:
        """The records of the first keys, as many as fit into one message. Call it only while the state is durable."""
        size, part = 0, list[Record]()
        for key in keys:
            record = self._member.replica.records.get(key)
            if record is None:
                continue
            size += rows.weight(record)
            if part and size > self._config.max_message_bytes:
                break
            part.append(record)
        return part

    # ── requests to peers ────────────────────────────────────────────────────────────────────────────────────

    async def _sync_with_peer(self, queue: PeerQueue) -> None:
        rng, config = self._member.host.rng, self._config
        due = self._loop.time() + config.gossip * rng.random()
        while True:
            if self._has_given_up(queue):
                await self._loop.create_future()
            if not queue.keys or queue.silent:
                await self._wait_until(queue, due)
            try:
                await self._push_records(queue)
                if self._loop.time() >= due or queue.silent:
                    await self._reconcile(queue)
                    due = self._loop.time() + config.gossip * rng.uniform(0.5, 1.0)
            except StatusError as error:
                if error.reason not in ("Timeout", "ServiceUnavailable", "TooManyRequests", "MethodNotAllowed"):
                    self._member.host.note("peer-refuses", {"peer": queue.peer, "error": str(error)})
                await self._mark_silent(queue)
                due = self._loop.time() + config.retry
                continue
            if queue.silent:
                queue.silent = False
                self._member.host.note("peer", {"peer": queue.peer, "silent": False})

    async def _wait_until(self, queue: PeerQueue, due: float) -> None:
        timer = self._loop.call_at(due, queue.waker.set)
        await queue.waker.wait()
        timer.cancel()
        queue.waker.clear()

    async def _mark_silent(self, queue: PeerQueue) -> None:
        if not queue.silent:
            queue.silent = True
            self._member.host.note("peer", {"peer": queue.peer, "silent": True, "hints": len(queue.keys)})
        queue.waker.clear()
        if queue.changed:
            queue.changed, queue.on_disk = False, bool(queue.keys)
            await write_hints(self._member.host.disk, queue.peer, list(queue.keys))

    async def _request(self, queue: PeerQueue, kind: str, payload: Any) -> Any:
        revision = self._member.replica.space.revision
        answer = await self._rpc.call(queue.peer, kind, [revision, payload], timeout=self._config.patience)
        if type(answer) is not list or len(answer) != 2 or type(answer[0]) is not int:
            raise StatusError("BadRequest", f"{queue.peer} sent a malformed answer to {kind}")
        self._note_revision(answer[0])
        return answer[1]

    async def _push_records(self, queue: PeerQueue) -> None:
        """Send the queued keys. A key leaves the queue when the peer has stored its record and no newer one exists."""
        records, keys = self._member.replica.records, list(queue.keys)
        while keys:
            part = await self._member.read_durable(partial(self._next_records, keys[:KEYS]))
            if part:
                self._purge_settled(rows.names_of(await self._request(queue, "eventual.push", part)))
            sent = {record.key: record.stamp for record in part}
            for key in keys[:KEYS]:
                record = records.get(key)
                if record is None or sent.get(key) == record.stamp:
                    queue.keys.pop(key, None)
            keys = [key for key in keys[:KEYS] if key in records and key not in sent] + keys[KEYS:]
        if queue.on_disk and not queue.keys:
            queue.on_disk = False
            await write_hints(self._member.host.disk, queue.peer, [])

    def _purge_settled(self, names: list[tuple[bytes, Stamp]]) -> None:
        if names:
            self._member.apply_change(lambda: self._member.replica.purge_settled(names))

    async def _reconcile(self, queue: PeerQueue) -> None:
        """Compare the Merkle trees from the root, and exchange the differing records."""
        replica = self._member.replica
        want: dict[bytes, None] = {}
        give: dict[bytes, None] = {}
        nodes, version = await self._member.read_durable(lambda: (replica.tree.top(), replica.version))
        first = True
        while nodes:
            current, nodes = nodes[:NODES], nodes[NODES:]
            replies = rows.replies_of(await self._request(queue, "eventual.tree", current))
            if first and not replies:
                replica.record_agreement(queue.peer, version)
            first = False
            found = await self._member.read_durable(partial(replica.tree.compare, replies))
            nodes += _below(found.nodes, current)
            want.update(dict.fromkeys(found.want))
            give.update(dict.fromkeys(found.give))
        await self._fetch(queue, list(want))
        for key in give:
            queue.keys[key] = None
            queue.changed = True
        await self._push_records(queue)
        peers = list(self._queues)
        await self._member.apply_change(lambda: self._finish_round(peers))

    def _finish_round(self, peers: Sequence[str]) -> None:
        self._member.replica.catch_up_revision()
        self._member.replica.forget(peers, self._loop.time())

    async def _fetch(self, queue: PeerQueue, keys: list[bytes]) -> None:
        member = self._member
        while keys:
            records = rows.records_of(await self._request(queue, "eventual.want", keys[:KEYS]))
            if not records:
                return
            settled = await member.apply_change(partial(self._receive, records))
            if settled:
                await self._request(queue, "eventual.settled", settled)
            got = {record.key for record in records}
            keys = [key for key in keys if key not in got] if len(keys) <= KEYS else keys[KEYS:]

    def _receive(self, records: list[Record]) -> list[tuple[bytes, Stamp]]:
        return self._member.replica.receive(records, self._member.host.clock.now())


def _below(nodes: list[TreeNode], current: Sequence[TreeNode]) -> list[TreeNode]:
    """Keep only nodes below the current level, so that a faulty peer cannot cause an endless loop."""
    level = min(node.level for node in current)
    return [node for node in nodes if node.level > level]
