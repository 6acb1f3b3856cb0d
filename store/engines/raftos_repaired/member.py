"""A store member around a raftos node. It syncs what the node has written, and only then sends the node's messages.

The writes that wait become one command, when the command before it is committed. Capstan's own key space is applied to
the committed commands, and its services answer the clients. So a write is answered when its own entry is applied.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from functools import partial
from math import inf

from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Responder, Rpc
from cluster.bus.wire import pack, unpack
from cluster.journal.decisions.values import record
from cluster.world.host import Address, Envelope, Host
from store.client.client import MemberStatus
from store.engines.raftos_repaired import snapshots
from store.engines.raftos_repaired.config import Config
from store.engines.raftos_repaired.migration import migrate
from store.engines.raftos_repaired.node import KINDS, Outgoing, RaftosNode
from store.engines.raftos_repaired.overrides import Message
from store.engines.raftos_repaired.reasons import Reasons
from store.mvcc.lessor import Lessor
from store.raft.messages import SnapshotMeta
from store.raft.node import Role, RoleChange
from store.server.fatal_errors import halt_on_disk_error
from store.server.kv_service import KVService
from store.server.maintenance import Maintenance
from store.server.pending import PendingRead, PendingRequests, Proposal
from store.server.snapshotter import Snapshotter
from store.server.state_machine import StateMachine
from store.server.storage import RecoveredState, Storage
from store.server.term_guard import TermGuard
from store.server.trace import LogPositionTrace, term_starts
from store.server.watch_service import WatchService
from store.snapshot.format import SnapshotError

_WRITEBACK = 5.0
"""The log reaches the disk after so many seconds if the repair `syncs` is off, as the kernel would see to."""


async def run(host: Host, config: Config) -> None:
    """Runs until the disk fails or cannot be trusted, and then raises a HaltError."""
    with halt_on_disk_error(host, "refused-to-start"):
        storage, recovered = await Storage.open(host.disk, config.wal_segment_bytes)
        is_migrated = await migrate(host.name, host.disk, storage, recovered)
        member = Member(host, config, storage, recovered)
    member.node.log.is_migrated = is_migrated
    snapshot = recovered.snapshot or SnapshotMeta()
    found = {"term": recovered.hard.term, "snapshot": snapshot.index, "entries": len(recovered.entries)}
    host.note("recovered", {**found, "torn": recovered.torn, "segments": recovered.segments})
    recovered.entries = []  # or else they would stay in memory after the log has dropped them
    with halt_on_disk_error(host, "disk-failed"):
        await member.work()


class Member:
    """Implements `RaftMember` for the services."""

    def __init__(self, host: Host, config: Config, storage: Storage, recovered: RecoveredState) -> None:
        self._host = host
        self._config = config
        self._limits = limits = config.for_services()
        self._storage = storage
        self._loop = asyncio.get_running_loop()
        self._now = host.clock.monotonic
        self._rpc = Rpc(host, keepalive=config.keepalive)
        self.machine = StateMachine(limits.watch_chunk, limits.quota_bytes)
        if recovered.snapshot is not None:
            self.machine.load(storage.snapshots.parts(recovered.snapshot))
        self.node = RaftosNode(host, config, recovered, self._apply, self._on_timer)
        is_blank = recovered.snapshot is None and not recovered.entries
        self.term_guard = TermGuard(host.name, self.node, recovered.hard.term, is_blank=is_blank)
        self.lessor = Lessor()
        self.role_changed_at = 0.0
        self._standing = self.node.standing()
        self._reasons = Reasons(host.name, self.node.peers, config.election, partial(record, host))
        self._watches = WatchService(self.machine)
        self._maintenance = Maintenance(limits, self.machine, self.lessor, self._now, partial(record, host))
        self._snapshotter = Snapshotter(host, limits, storage, self.machine, self.node, self.schedule_turn)
        self._waiting = PendingRequests(host.name)
        self._proposals: list[Proposal] = []
        self._reads: list[PendingRead] = []
        self._read_rounds: deque[int] = deque()
        self._applied_bytes = self._published = 0
        self._held: list[Outgoing] = []
        self._is_unsynced, self._synced_at = False, self._now()
        self._syncing: asyncio.Task[None] | None = None
        self._fetching: asyncio.Task[None] | None = None
        self._is_installing = self._is_turn_scheduled = self._is_announcing = False
        self._timer_at = inf
        self._over: asyncio.Future[None] = self._loop.create_future()

    async def work(self) -> None:
        rpc, files = self._rpc, self._storage.snapshots
        for kind in KINDS:
            rpc.serve_cast(f"raftos.{kind}", self._receive)
            rpc.serve_cast(f"raftos.{kind}_response", self._receive)
        rpc.serve_fast(snapshots.KIND, snapshots.SnapshotService(self.node, self._snapshotter, files).read)
        rpc.serve_fast("store.status", self._status)
        rpc.serve_fast("store.log", self._log_outline)
        KVService(self._limits, self).register(rpc)
        self._watches.register(rpc)
        self.node.start()
        self.node.apply_committed()
        if self._config.trace:
            LogPositionTrace(self._host, self._config.trace, self.node, files).start()
        self.schedule_turn()
        await self._over

    def _fail(self, error: BaseException) -> None:
        if not self._over.done():
            self._over.set_exception(error)

    # ── what the services call ───────────────────────────────────────────────────────────────────────────────

    def propose(self, proposal: Proposal) -> None:
        self.term_guard.require_leader()
        if self._waiting.pending + len(proposal.operations) > self._limits.max_pending:
            raise StatusError("TooManyRequests", f"{self._waiting.pending} proposals are under way")
        self._enqueue(proposal)
        self.schedule_turn()

    def _enqueue(self, proposal: Proposal) -> None:
        self._waiting.pending += len(proposal.operations)
        self._proposals.append(proposal)

    def read(self, read: PendingRead) -> None:
        self.term_guard.require_leader()
        self._reads.append(read)
        self.schedule_turn()

    def lease_read(self, read: PendingRead) -> None:
        """A leader of raftos holds no lease."""
        self.read(read)

    def schedule_turn(self) -> None:
        if not self._is_turn_scheduled:
            self._is_turn_scheduled = True
            self._host.bus.defer(self._turn)

    def _status(self, request: Request, answer: Responder) -> None:
        node, space, storage = self.node, self.machine.space, self._storage
        snapshot = storage.snapshots.newest
        status = MemberStatus(
            *(node.name, str(node.role), node.term, node.leader, node.log.commit_index, node.log.last_applied),
            *(space.revision, space.compacted, self._config.members),
            last=node.log.last_log_index,
            size=space.size,
            quota=self.machine.quota,
            alarms=tuple(self.machine.alarms),
            snapshot=snapshot.index if snapshot else 0,
            snapshot_bytes=storage.snapshots.size(snapshot) if snapshot else 0,
            wal_bytes=storage.log.total,
            wal_segments=storage.log.count,
        )
        answer.ok(status)

    def _log_outline(self, request: Request, answer: Responder) -> None:
        log = self.node.log
        answer.ok({"last": log.last_log_index, "commit": log.commit_index, "terms": term_starts(self.node)})

    # ── steps of raftos ──────────────────────────────────────────────────────────────────────────────────────

    def _receive(self, envelope: Envelope) -> None:
        sender, message = envelope.src, envelope.body
        if sender not in self.node.peers or type(message) is not dict or self._is_installing:
            return
        self._step(envelope.kind, partial(self._handle, sender, message))

    def _handle(self, sender: Address, message: Message) -> None:
        self.node.receive(sender, message)
        self._reasons.on_message(self._now(), self._standing, self.node.standing(), sender, message)
        if self._fetching is None and self.node.needs_snapshot(message):
            self._fetching = self._loop.create_task(self._fetch_snapshot(sender))

    def _on_timer(self, place: str, callback: Callable[[], None]) -> None:
        def expire() -> None:
            callback()
            self._reasons.on_timer(self._now(), self._standing, self.node.standing())

        self._step(place, expire)

    def _step(self, place: str, work: Callable[[], None]) -> None:
        """While a repair is off, an exception of raftos is only noted, as asyncio would do in the package's own use."""
        outbox = self.node.server.outbox
        known = len(outbox)
        try:
            work()
        except Exception as error:
            if self._config.has_all_repairs:
                self._fail(error)
            self._host.note("raftos-failed", {"place": place, "error": f"{type(error).__name__}: {error}"})
        for destination, message in outbox[known:]:
            self._reasons.on_sent(self._now(), destination, message)
        if (standing := self.node.standing()) != self._standing:
            self._on_role_change(standing)
        self.schedule_turn()

    def _on_role_change(self, standing: RoleChange) -> None:
        self._standing, self.role_changed_at = standing, self._now()
        role = {"term": standing.term, "role": str(standing.role), "leader": standing.leader, "explained": True}
        self._host.note("role", role)
        self._maintenance.on_role_change(standing.role is Role.LEADER, self.role_changed_at)
        if standing.role is Role.LEADER:
            self.term_guard.start_term(standing.term)
        refusal = self.term_guard.not_leader()
        self._waiting.reject(self._proposals, refusal)
        for read in self._reads:
            read.refuse(refusal)
        self._proposals, self._reads = [], []
        while self._read_rounds:
            self._waiting.confirm_reads(self._read_rounds.popleft(), None)

    def _apply(self, command: bytes) -> None:
        """Applies the next committed command, and answers its writes if they were made here."""
        index = self.node.log.last_applied + 1
        self._applied_bytes += len(command)
        results = self.machine.apply(unpack(command)) if command else []
        batch = self._waiting.pop(index)
        if batch is not None and batch.term == self.node.term_at(index):
            batch.resolve(results)
        elif batch is not None:
            batch.refuse(self.term_guard.not_leader())

    # ── the turn ─────────────────────────────────────────────────────────────────────────────────────────────

    def _turn(self) -> None:
        self._is_turn_scheduled = False
        if self._is_installing or self._over.done():
            return
        try:
            applied, is_leader = self.node.log.last_applied, self._standing.role is Role.LEADER
            for operation in self._maintenance.run(applied, is_leader):
                self._enqueue(Proposal([operation], [0], None))
            self._snapshotter.run(applied, self._applied_bytes)
            if is_leader:
                self._lead()
            if applied != self._published:
                self._published = applied
                self._watches.publish()
            self._store_and_send()
            self._arm_timers()
        except Exception as error:  # a callback has no caller to raise to
            self._fail(error)

    def _lead(self) -> None:
        node, log, now = self.node, self.node.log, self._now()
        if self._proposals and log.commit_index == log.last_log_index:
            proposals, self._proposals = self._proposals, []
            for batch in self._waiting.make_entries(proposals, self._limits.batch_operations, now):
                self._waiting.track(node.propose(pack(batch.operations)), node.term, [batch])
        if self._reads:
            self._read_rounds.append(node.send_heartbeat())
            self._waiting.add_reads(self._read_rounds[-1], self._reads)
            self._reads = []
        while self._read_rounds and node.may_answer_reads(self._read_rounds[0]):
            self._waiting.confirm_reads(self._read_rounds.popleft(), log.commit_index)
        self._waiting.serve(log.last_applied, self._loop.time())
        self._reasons.on_log(now, node.term, log.commit_index, log.last_log_index, node.matches)

    def _arm_timers(self) -> None:
        if not self._is_announcing and self.node.uninformed_followers():
            self._is_announcing = True
            self._loop.call_later(self._limits.commit_delay, self._announce_commit)
        if (deadline := self._maintenance.deadline()) < self._timer_at:
            self._timer_at = deadline
            self._loop.call_at(deadline, self._on_deadline)

    def _announce_commit(self) -> None:
        """This takes no turn, which would set this timer again for a follower that does not answer."""
        self._is_announcing = False
        if self._is_installing or self._over.done():
            return
        try:
            self.node.announce_commit()
            self._store_and_send()
        except Exception as error:
            self._fail(error)

    def _on_deadline(self) -> None:
        self._timer_at = inf
        self._turn()

    # ── the repair `syncs`: term, vote and entries are durable before any message tells of them (figure 2) ───

    def _store_and_send(self) -> None:
        if (unsaved := self.node.take_unsaved()) is not None:
            self._storage.append(*unsaved)
            self._is_unsynced = True
        self._held += self.node.take_messages()
        is_due = self._config.syncs or self._now() >= self._synced_at + _WRITEBACK
        if self._is_unsynced and is_due and self._syncing is None:
            self._start_sync()
        if self._syncing is None or not self._config.syncs:
            self._send(len(self._held))
            self.node.on_durable()
            if self.node.log.last_applied < self.node.log.commit_index:
                self._step("commit", self.node.apply_committed)

    def _start_sync(self) -> None:
        self._is_unsynced, self._synced_at = False, self._now()
        self._host.bus.flush()
        if not self._storage.try_sync():
            self._syncing = self._loop.create_task(self._sync(len(self._held) if self._config.syncs else 0))

    async def _sync(self, messages: int) -> None:
        try:
            await self._storage.sync()
        except Exception as error:
            self._fail(error)
            return
        self._syncing = None
        self._send(messages)
        self._turn()

    def _send(self, count: int) -> None:
        for destination, message in self._held[:count]:
            self._host.bus.send(destination, f"raftos.{message['type']}", message)
        del self._held[:count]

    # ── snapshots from the leader ────────────────────────────────────────────────────────────────────────────

    async def _fetch_snapshot(self, source: Address) -> None:
        """After a failure, the leader's next heartbeat starts another attempt."""
        try:
            meta = await snapshots.fetch(self._rpc, source, self._storage.snapshots)
            self._is_installing = True
            if self.node.role is Role.FOLLOWER and self.node.lacks(meta.index, meta.term):
                await self._install(meta)
        except (StatusError, SnapshotError) as error:
            self._host.note("snapshot-refused", {"index": 0, "error": str(error)})
        except Exception as error:
            self._fail(error)
        self._fetching, self._is_installing = None, False
        self.schedule_turn()

    async def _install(self, meta: SnapshotMeta) -> None:
        """No message is handled meanwhile, so nothing is acknowledged that the snapshot would then remove."""
        for task in (self._syncing, self._snapshotter.task):
            if task is not None:
                await asyncio.wait((task,))
        await self._storage.install_snapshot(meta)
        self.machine.load(self._storage.snapshots.parts(meta))
        self.node.log.restart_at(meta)
        self._host.note("installed", {"index": meta.index, "term": meta.term})
        self._snapshotter.on_install(meta, self._applied_bytes)
        self._waiting.drop_up_to(meta.index)
