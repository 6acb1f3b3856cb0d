"""A store member: the loop around its raft node. Messages, proposals and reads are collected, and once in each turn of
the event loop all of them go into the node, and what the node then wants stored, sent and applied is done in a safe
order.

So all that arrives in a turn becomes one log entry, one record in the write-ahead log, one sync and one Append to each
follower. A sync that is expected to be brief happens within the turn, while the followers do theirs. During a longer
one the member goes on, and only messages that promise durability wait for it, unless `blocking_sync` is set.
"""

import asyncio
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from functools import partial
from math import inf

from mypy_extensions import mypyc_attr

from cluster.base.errors import InvariantViolation, StatusError
from cluster.bus.retransmission import Connections
from cluster.bus.rpc import Rpc
from cluster.bus.wire import pack, unpack
from cluster.journal.decisions.values import record
from cluster.journal.timer_notes import ELECTION, OVERDUE, QUORUM, Timer, TimerNotes
from cluster.world.host import Envelope, Host, Receiver
from store import codec
from store.config import Config
from store.duties import DUTIES, Duties
from store.mvcc.lessor import Lessor
from store.raft.config import Config as RaftConfig
from store.raft.messages import Entry, InstallSnapshot, Message, SnapshotMeta
from store.raft.node import Node, NotLeaderError, Ready, Role, RoleChange, Stored
from store.raft.state import LEADER
from store.server.admin_service import AdminService
from store.server.fatal_errors import halt_on_disk_error, report_refusal
from store.server.gathering import are_renewals, gathering_ends
from store.server.kv_service import KVService
from store.server.maintenance import Maintenance
from store.server.pending import Operation, PendingRead, PendingRequests, Proposal
from store.server.snapshotter import Snapshotter
from store.server.state_machine import StateMachine
from store.server.storage import RecoveredState, Storage
from store.server.switches import Switches, is_ignored
from store.server.term_guard import TermGuard
from store.server.trace import LogPositionTrace
from store.server.watch_service import WatchService
from store.slow_disk.delays import DiskDelays
from store.snapshot.format import SnapshotError
from store.teaching.initial_logs import first_state
from store.teaching.raft_state import RaftState

__all__ = ["Config", "Member", "run"]

_NEED_OWN_TERM = ("commit-own-term", "cut-only-conflicts", "apply-in-order")
"""The duties that a member cannot keep without the rule `commit_own_term`."""


async def run(host: Host, config: Config, subclass: type[Member] | None = None) -> None:
    """Runs until the disk fails or cannot be trusted; then raises DiskFailedError, WalError, SnapshotError or
    LostLogError."""
    machine = StateMachine(config.watch_chunk, config.quota_bytes)
    watches = WatchService(machine)
    with halt_on_disk_error(host, "refused-to-start"):
        storage, recovered = await Storage.open(host.disk, config.wal_segment_bytes)
        # Only the first boot may take the given logs: a member that has lost its disk must not pass for the old one.
        if config.logs and host.boot == 1 and host.name in config.members and recovered.is_blank:
            recovered.hard, recovered.entries = first_state(config.logs, config.term, config.members, host.name)
            storage.append(recovered.hard, recovered.entries)
            await storage.sync()
        member = (subclass or Member)(host, config, storage, recovered, machine, watches.publish)
    if config.trace and not _has_one_timer(config):
        LogPositionTrace(host, config.trace, member.node, storage.snapshots).start()
    host.note(
        "recovered",
        {
            "term": recovered.hard.term,
            "snapshot": recovered.snapshot.index if recovered.snapshot is not None else 0,
            "entries": len(recovered.entries),
            "torn": recovered.torn,
            "segments": recovered.segments,
        },
    )
    _mark_recovery(host, recovered)
    recovered.entries = []  # or else they would stay in memory after the log has dropped them
    rpc = Rpc(host, keepalive=config.keepalive)
    receive: Receiver = member.receive
    if config.retransmit and not config.paper:
        member.connections = Connections(host, config.members, config.retransmit, receive)
        receive = member.connections.receive
    for kind in codec.RAFT_KINDS:
        rpc.serve_cast(kind, receive)
    KVService(config, member, Switches(host, config, member, member.node)).register(rpc)
    watches.register(rpc)
    AdminService(host, config, member, member.node, storage, member.connections, member.delays).register(rpc)
    if member.delays is not None:
        member.delays.register(rpc)
    rpc.serve_fast("store.has-had-leader", lambda request, answer: answer.ok(member.has_had_leader))
    with halt_on_disk_error(host, "disk-failed"):
        await member.work()


def _has_one_timer(config: Config) -> bool:
    """Returns whether the member's next timer is always a deadline of Raft's, so that a user can let that one end.

    It then keeps no timers for its notes, and moves its timer with every heartbeat."""
    return config.show or config.paper


def _mark_recovery(host: Host, recovered: RecoveredState) -> None:
    if recovered.torn:
        host.mark("restart-torn-log")
    if recovered.snapshot is not None:
        host.mark("restart-from-snapshot")
    if recovered.partial is not None:
        host.mark("restart-in-snapshot-transfer")
    if recovered.hard.vote and recovered.entries and recovered.entries[-1].term < recovered.hard.term:
        host.mark("restart-after-vote")


@mypyc_attr(allow_interpreted_subclasses=True)
class Member:
    """`machine`: empty; it gets the state of the newest snapshot. `publish` is called when it has changed."""

    def __init__(
        self,
        host: Host,
        config: Config,
        storage: Storage,
        recovered: RecoveredState,
        machine: StateMachine,
        publish: Callable[[], None],
    ) -> None:
        self.host = host
        self._bus = host.bus
        self.connections: Connections | None = None
        self.config = config
        self.machine = machine
        self._storage = storage
        self._sync_began = 0.0
        self.delays: DiskDelays | None = None
        if config.blocking_sync:
            self.delays = DiskDelays(max(config.heartbeat, config.sync_tolerance), machine, publish)
            publish = self.delays.note_change
        self._publish = publish
        self._loop = asyncio.get_running_loop()
        self._now = host.clock.monotonic
        """For the node: the loop's time may stand still for a whole turn, however long that takes."""
        meta = recovered.snapshot or SnapshotMeta()
        if recovered.snapshot is not None:
            machine.load(storage.snapshots.parts(meta))
        self.applied = meta.index
        self._applied_bytes = 0
        self._maintained_to = -1
        """The applied index at the last turn. Until it grows, a follower has no upkeep to do."""
        stored = Stored(recovered.hard, meta, recovered.entries, recovered.partial)
        self.node = Node(self._raft_config(), stored, host.rng, self._now())
        self._duties = Duties(recovered.hard, meta, recovered.entries, self._report_duty)
        self._leads = 0
        """The term in which it leads, or 0."""
        self._role = Role.FOLLOWER
        self._last_appended = recovered.entries[-1].index if recovered.entries else 0
        self.term_guard = TermGuard(host.name, self.node, recovered.hard.term, is_blank=recovered.is_blank)
        self.role_changed_at = 0.0
        self.has_had_leader = False
        """Whether this boot has known a leader. Until then a member of etcd accepts no client."""
        self.lessor = Lessor()
        self._maintenance = Maintenance(config, machine, self.lessor, self._now, partial(record, host))
        self._snapshotter = Snapshotter(host, config, storage, machine, self.node, self.schedule_turn)
        self._peers: dict[str, bool] = {}
        self._messages: list[Message] = []
        self._proposals: list[Proposal] = []
        self._gathered_at = inf
        """The time at which the renewals that wait for others are appended."""
        self._reads: list[PendingRead] = []
        self._waiting = PendingRequests(host.name)
        self._context = 0
        self._turn_scheduled = False
        self._timer: asyncio.TimerHandle | None = None
        self._timer_at = self._now()
        self._timer_notes = TimerNotes(host) if type(self.node) is Node else None  # a student's Raft tells no timers
        self._election = Timer(ELECTION, "", 0.0, inf)
        self._overdue: asyncio.TimerHandle | None = None
        self._awaiting_sync: list[tuple[Ready, Sequence[Message]]] = []
        self._syncing: asyncio.Task[None] | None = None
        self._installing: asyncio.Task[None] | None = None
        self._over: asyncio.Future[None] = self._loop.create_future()
        self._has_one_timer = _has_one_timer(config)
        self._trace: LogPositionTrace | None = None
        if config.trace and self._has_one_timer:
            self._trace = LogPositionTrace(host, config.trace, self.node, storage.snapshots)
        self._shown = RaftState(host) if config.show else None
        if self._shown is not None:
            self._shown.restore(meta.index)
            self._shown.write(recovered.hard, recovered.entries)
            self._shown.show(self.node.status())

    def _raft_config(self) -> RaftConfig:
        return _raft_config(self.host.name, self.config)

    # ── what comes in ────────────────────────────────────────────────────────────────────────────────────────

    def receive(self, envelope: Envelope) -> None:
        """A raft message, from any host that may be a member: one that was away does not know all present members."""
        peer = self._peers.get(envelope.src)
        if peer is None:
            peer = self._peers[envelope.src] = fnmatchcase(envelope.src, self.config.peers)
        if not peer:
            return
        message = codec.message_of(envelope.kind, envelope.src, self.host.name, envelope.body)
        if is_ignored(self.host, message):
            return
        self._messages.append(message)
        if not self._turn_scheduled:
            self._turn_scheduled = True
            self._bus.defer(self._turn)

    def propose(self, proposal: Proposal) -> None:
        """See `RaftMember`."""
        proposal.term = self.term_guard.require_leader()
        count = len(proposal.operations)
        if self._waiting.pending + count > self.config.max_pending:
            raise StatusError("TooManyRequests", f"{self._waiting.pending} proposals are under way")
        self._waiting.pending += count
        self._proposals.append(proposal)
        if self._gathered_at == inf or not are_renewals((proposal,)):
            self.schedule_turn()

    def read(self, read: PendingRead) -> None:
        """See `RaftMember`."""
        self.term_guard.require_leader()
        self._reads.append(read)
        self.schedule_turn()

    def lease_read(self, read: PendingRead) -> None:
        """See `RaftMember`."""
        self.term_guard.require_leader()
        index = self.node.lease_read(self._now())
        if index is not None and index <= self.applied:
            read.serve()
        else:
            if index is None and self.config.lease_clock_error:
                self.host.mark("read-without-lease")
            self.read(read)

    def schedule_turn(self) -> None:
        """See `RaftMember`."""
        if not self._turn_scheduled:
            self._turn_scheduled = True
            self._bus.defer(self._turn)

    # ── the turn ─────────────────────────────────────────────────────────────────────────────────────────────

    async def work(self) -> None:
        self.schedule_turn()
        await self._over

    def _fail(self, error: BaseException) -> None:
        """`work` raises it."""
        if not self._over.done():
            self._over.set_exception(error)

    def _turn(self) -> None:
        self._turn_scheduled = False
        if self._is_blocked() or self._over.done():
            return
        try:
            is_further = self.applied != self._maintained_to
            if is_further or self._leads:
                self._maintained_to = self.applied
                for operation in self._maintenance.run(self.applied, self.node.role is LEADER):
                    self._propose_own(operation)
            if (saving := self._snapshotter.task) is not None and saving.done():
                self._duties.saved(saving.result())
            if is_further or saving is not None:
                self._snapshotter.run(self.applied, self._applied_bytes)
            self._step_node()
            while not self._is_blocked():
                while self.node.decisions:  # before the messages that carry them out
                    record(self.host, self.node.decisions.popleft())
                ready = self.node.ready()
                if ready is None:
                    break
                self._process_ready(ready)
                if not (ready.committed or ready.must_sync or ready.snapshot_wanted):
                    break  # nothing was given to the node since, so it has nothing new
            self._arm_timer()
            if self._trace is not None:
                self._trace.note()
        except Exception as error:  # a callback has no caller to raise to
            self._fail(error)

    def _is_blocked(self) -> bool:
        """Returns whether turns have to wait for the disk. Both tasks end with a turn.

        A call, because mypy would keep the attributes narrowed over a whole turn, and compiled code believes it."""
        if self._installing is not None:
            return True
        return self._syncing is not None and self._has_sync_stopped_raft()

    def _has_sync_stopped_raft(self) -> bool:
        return self.config.blocking_sync and self._now() - self._sync_began >= self.config.sync_tolerance

    def _arm_timer(self) -> None:
        """For the next deadline. A later deadline does not move the timer, which then fires early once: every heartbeat
        moves the deadline, and setting the timer each time would cost more."""
        deadline = self.node.deadline()
        if not self._leads and (deadline != self._election.due or self._role is not Role.FOLLOWER):
            self._follow_election_timer(deadline)
        other = self._maintenance.deadline() if self._leads else inf
        if other < deadline:
            deadline = other
        if self._gathered_at < deadline:
            deadline = self._gathered_at
        if self._timer is None or deadline < self._timer_at or (self._has_one_timer and deadline != self._timer_at):
            if self._timer is not None:
                self._timer.cancel()
            self._timer_at = deadline
            self._timer = self._loop.call_at(deadline, self._on_timer) if deadline < inf else None

    def _follow_election_timer(self, due: float) -> None:
        """Notes the timer at once if there is no leader, and otherwise when a heartbeat is overdue.

        A member with one timer cannot wait for that, and notes each renewal."""
        if self._timer_notes is None:
            return
        if due != self._election.due:
            self._election = Timer(ELECTION, "", self._now(), due)
        if self._overdue is not None:
            self._overdue.cancel()
        if self._has_one_timer and due == inf:
            self._timer_notes.end(ELECTION)
        elif not self._has_one_timer and (self.node.leader or due == inf):
            self._timer_notes.end(ELECTION)
            self._overdue = self._loop.call_later(OVERDUE * self.config.heartbeat, self._note_election_timer)
        else:
            self._note_election_timer()

    def _note_election_timer(self) -> None:
        if self._timer_notes is not None and not self._leads and self._election.due < inf:
            votes, voters = self.node.votes()
            self._timer_notes.show(self._election, **({"votes": votes, "voters": voters} if votes else {}))

    def _note_quorum_timer(self, notes: TimerNotes, now: float) -> None:
        since, due = self.node.quorum_timer()
        if now - since > OVERDUE * self.config.heartbeat and -inf < due < inf:
            notes.show(Timer(QUORUM, "", round(since, 6), round(due, 6)))
        else:
            notes.end(QUORUM)

    def _on_timer(self) -> None:
        self._timer = None
        self._turn()

    def _step_node(self) -> None:
        """Give the node all that has arrived. Messages come first: after a stall they show that the others are
        alive."""
        now = self._now()
        node = self.node
        if self._messages:
            messages, self._messages = self._messages, []
            for message in messages:
                self._duties.received(message)
                node.step(message, now)
        if now >= self._timer_at:  # the node's deadline is not earlier
            if node.deadline() <= now:
                was_stalled = now > self._timer_at + self.config.heartbeat
                if was_stalled and self._leads:
                    self.host.mark("leader-stalled")
                node.tick(now, was_stalled=was_stalled and not self.config.paper)
            if self._timer_notes is not None and node.role is LEADER:
                self._note_quorum_timer(self._timer_notes, now)
        if self._proposals:
            self._gather_or_append(now)
        if self._reads:
            reads, self._reads = self._reads, []
            self._start_read_round([read for read in reads if not 0 < read.deadline <= now], now)

    def _gather_or_append(self, now: float) -> None:
        period = self.config.gather_period
        if period and are_renewals(self._proposals):
            self._gathered_at = min(self._gathered_at, gathering_ends(now, period, self.config.heartbeat))
            if now < self._gathered_at:
                return
        self._gathered_at = inf
        proposals, self._proposals = self._proposals, []
        self._append_to_log(proposals, now)

    def _propose_own(self, operation: Operation) -> None:
        """The member's own proposals are not limited: an overloaded leader must go on to end leases and to compact."""
        proposal = Proposal([operation], [0], None)
        proposal.term = self.node.term
        self._waiting.pending += 1
        self._proposals.append(proposal)

    def _append_to_log(self, proposals: list[Proposal], now: float) -> None:
        waiting, term = self._waiting, self.node.term
        if any([proposal.term != term for proposal in proposals]):  # another term has begun meanwhile
            late = [proposal for proposal in proposals if proposal.term != term]
            waiting.reject(late, self.term_guard.not_leader())
            proposals = [proposal for proposal in proposals if proposal.term == term]
        batches = waiting.make_entries(proposals, self.config.batch_operations, now)
        if not batches:
            return
        try:
            first = self.node.propose([pack(batch.operations) for batch in batches], now)
        except NotLeaderError as error:
            self.host.mark("write-at-leaving-leader")
            refusal = self.term_guard.to_status_error(error)
            for batch in batches:
                waiting.reject(batch.owners, refusal)
        else:
            waiting.track(first, term, batches)

    def _start_read_round(self, reads: list[PendingRead], now: float) -> None:
        """One round for all of them."""
        if not reads:
            return
        self._context += 1
        try:
            self.node.read_index(self._context, now)
        except NotLeaderError as error:
            refusal = self.term_guard.to_status_error(error)
            for read in reads:
                read.refuse(refusal)
            return
        self._waiting.add_reads(self._context, reads)

    # ── what the node wants done ─────────────────────────────────────────────────────────────────────────────

    def _process_ready(self, ready: Ready) -> None:
        """The order of these steps is what makes it safe (store/raft/node.py: Ready)."""
        if ready.changed is not None:
            self._on_role_change(ready.changed)
        self._duties.ready(ready.number, ready, self._leads)
        if self._shown is not None:
            self._shown.write(ready.hard, ready.entries)
            self._shown.show(self.node.status())
        if ready.refused is not None:
            report_refusal(self.host, ready.refused)
        for meta, offset, data in ready.chunks:
            self._storage.snapshots.receive(meta, offset, data)
        if ready.immediate:
            self._send(ready.immediate)
            if ready.entries:
                self._bus.flush()  # the followers write their records while this member writes its own
        if ready.entries:
            if ready.entries[0].index <= self._last_appended:
                self.host.mark("entries-overwritten")
            if not self._last_appended:
                self.term_guard.admit(self.node.term)
            self._last_appended = ready.entries[-1].index
            if self.connections is not None and self._leads:
                self.connections.count_entries([len(entry.data) for entry in ready.entries], self.role_changed_at)
        if ready.hard is not None or ready.entries:
            self._storage.append(ready.hard, ready.entries)
        if ready.must_sync or ready.install is not None or self._awaiting_sync:
            self._awaiting_sync.append((ready, ready.messages))
        elif ready.messages:
            self._send(ready.messages)
        if self._awaiting_sync and self.node.role is not LEADER and ready.install is None:
            self._start_sync()  # before applying: the leader waits for this acknowledgement
        if ready.committed:
            self._apply(ready.committed)
        for context, index in ready.read_states:
            if index is None:
                self.host.mark("read-lost-leader")
            self._waiting.confirm_reads(context, index)
        self._waiting.serve(self.applied, self._loop.time())
        if ready.committed:
            self._publish()
        if ready.snapshot_wanted:
            self._snapshotter.offer()
        if ready.install is not None:
            self._installing = self._loop.create_task(self._install(ready, ready.install))
        elif self._awaiting_sync:
            self._start_sync()
        elif ready.committed:
            self._bus.flush()

    def _report_duty(self, duty: str, sentence: str) -> None:
        if self.config.commit_own_term or duty not in _NEED_OWN_TERM:
            self._on_broken_duty(duty, sentence)

    def _on_broken_duty(self, duty: str, sentence: str) -> None:
        """The member stops before the mistake is stored or sent."""
        raise InvariantViolation(f"{duty}: {self.host.name} {sentence} (Raft thesis {DUTIES[duty][1]})")

    def _on_role_change(self, change: RoleChange) -> None:
        leads = change.role is Role.LEADER
        self._mark_role_change(change.role)
        self._leads = change.term if leads else 0
        if leads:
            self.term_guard.start_term(change.term)
        explained = type(self.node) is Node  # a student's Raft gives no reasons
        role = {"term": change.term, "role": str(change.role), "leader": change.leader, "explained": explained}
        self.host.note("role", role)
        if self._timer_notes is not None:
            self._timer_notes.end(ELECTION if leads else QUORUM)
        self.role_changed_at = self._now()
        self.has_had_leader = self.has_had_leader or bool(change.leader)
        self._maintenance.on_role_change(leads, self.role_changed_at)

    def _mark_role_change(self, role: Role) -> None:
        before, self._role = self._role, role
        status, mark = self.node.status(), self.host.mark
        if before is Role.LEADER:
            mark("leader-deposed-uncommitted" if self._waiting.pending else "leader-deposed")
        elif before is Role.CANDIDATE and role is not Role.LEADER:
            mark("candidate-lost" if status.leader else "election-undecided")
        if role is Role.LEADER:
            if status.last - 1 > status.commit:  # the last entry is the one with which it begins its term
                mark("leader-inherits-entries")
            if len(self.machine.leases):
                mark("leader-inherits-leases")
            if status.configuration.outgoing:
                mark("leader-inherits-joint-configuration")

    def _apply(self, committed: Sequence[Entry]) -> None:
        """Apply each entry, and answer the requests that it came from if they were made here."""
        waiting, machine = self._waiting, self.machine
        for entry in committed:
            self._applied_bytes += len(entry.data)
            batch = waiting.pop(entry.index)
            if entry.kind or not entry.data:
                results = []
                if not entry.kind and entry.term == self._leads and self.host.is_disabled("leader-state"):
                    machine.load(StateMachine().dump())
            elif batch is not None and batch.term == entry.term:
                results = machine.apply(batch.operations)
            else:
                results = machine.apply(unpack(entry.data))
            if batch is None:
                continue
            if batch.term == entry.term:
                batch.resolve(results)
            else:
                self.host.mark("write-replaced")
                batch.refuse(self.term_guard.not_leader())
        self.applied = committed[-1].index
        self.node.applied_to(self.applied)

    def _send(self, messages: Iterable[Message]) -> None:
        for message in messages:
            if type(message) is InstallSnapshot:
                message.data = self._storage.snapshots.chunk(message.meta, message.offset, message.size)
            kind, body = codec.message_body(message)
            if self.connections is None or self.connections.admit(message.dst, kind):
                self._bus.send(message.dst, kind, body)

    # ── durability ───────────────────────────────────────────────────────────────────────────────────────────

    def _start_sync(self) -> None:
        """Of all that was appended, if no sync is under way; within this turn if it will be brief."""
        if self._syncing is not None:
            return
        self._bus.flush()
        if self._storage.try_sync():
            if self.delays is not None:
                self.delays.end_sync()
            self._on_durable()
            self._bus.flush()
        else:
            self._begin_sync()
            self._syncing = self._loop.create_task(self._sync())

    def _begin_sync(self) -> None:
        self._sync_began = self._now()
        if self.delays is not None:
            self.delays.begin_sync(is_leader=self.node.role is LEADER)

    def _end_sync(self) -> None:
        if self.delays is not None:
            self.delays.end_sync()
        # etcd counts time in ticks of a heartbeat, and loses all but one of those that pass during a sync. Otherwise a
        # candidate's own sync would use up its timeout, and slow disks could never elect a leader.
        lost = self._now() - self._sync_began - max(self.config.heartbeat, self.config.sync_tolerance)
        if self.config.blocking_sync and lost > 0:
            self.node.stop_timers_for(lost)

    def _on_durable(self) -> None:
        """All that was appended is synced: send the messages that waited for it."""
        waited, self._awaiting_sync = self._awaiting_sync, []
        self.node.advance(waited[-1][0])
        self._duties.durable(waited[-1][0].number)
        for _, messages in waited:
            self._send(messages)

    async def _sync(self) -> None:
        """What turns append meanwhile is for the next sync. A received snapshot, which can only be the last to wait,
        becomes durable in `_install`."""
        try:
            while count := sum(ready.install is None for ready, _ in self._awaiting_sync):
                last, _ = self._awaiting_sync[count - 1]
                await self._storage.sync()
                self.node.advance(last)
                self._duties.durable(last.number)
                for _, messages in self._awaiting_sync[:count]:
                    self._send(messages)
                del self._awaiting_sync[:count]
                if self._awaiting_sync:
                    self._go_on_between_syncs()
        except Exception as error:
            self._fail(error)
            return
        self._syncing = None
        self._end_sync()
        self._turn()

    def _go_on_between_syncs(self) -> None:
        """Each sync has its own tolerance, and the timer has to run again if the last one has held up a turn."""
        was_stopped = self._has_sync_stopped_raft()
        self._end_sync()
        self._begin_sync()
        if was_stopped:
            self._loop.call_soon(self._turn)

    async def _install(self, ready: Ready, meta: SnapshotMeta) -> None:
        """A snapshot from the leader replaces the state and the log. There are no turns meanwhile."""
        try:
            for task in (self._syncing, self._snapshotter.task):
                if task is not None:
                    await asyncio.wait((task,))
            try:
                await self._storage.install_snapshot(meta)
            except SnapshotError as error:
                self.host.note("snapshot-refused", {"index": meta.index, "error": str(error)})
                self.host.mark("snapshot-damaged")
                self._awaiting_sync = [pair for pair in self._awaiting_sync if pair[0] is not ready]
                self.node.snapshot_failed(meta)
            else:
                self.machine.load(self._storage.snapshots.parts(meta))
                self._installed(meta)
                self._on_durable()
        except Exception as failure:
            self._fail(failure)
            return
        self._installing = None
        self._publish()
        self._turn()

    def _installed(self, meta: SnapshotMeta) -> None:
        self.host.note("installed", {"index": meta.index, "term": meta.term})
        self.host.mark("snapshot-installed")
        self._last_appended = meta.index
        self.term_guard.admit(self.node.term)
        self.applied = meta.index
        self._duties.installed(meta)
        if self._shown is not None:
            self._shown.restore(meta.index)  # the Ready with the reply to the leader shows it
        self._snapshotter.on_install(meta, self._applied_bytes)
        if self._waiting.pending:
            self.host.mark("snapshot-over-writes")
        self._waiting.drop_up_to(meta.index)


def _raft_config(name: str, config: Config) -> RaftConfig:
    usual = RaftConfig(
        id=name,
        members=config.members,
        heartbeat_seconds=config.heartbeat,
        election_seconds=config.election,
        election_max_seconds=config.election_max,
        patience=1.0 if config.election_max else config.patience,
        pre_vote=config.pre_vote,
        check_quorum=config.check_quorum,
        max_append_bytes=config.max_append_bytes,
        snapshot_chunk_bytes=config.snapshot_chunk_bytes,
        retain_entries=config.retain_entries,
        retain_bytes=config.retain_bytes,
        lease_clock_error=config.lease_clock_error,
        commit_delay_seconds=config.commit_delay,
        wait_for_own_vote=True,  # writes name a term, which must have only one leadership
        commit_own_term=config.commit_own_term,
    )
    if not config.paper:
        return usual
    return replace(usual, paper=True, pre_vote=False, check_quorum=False, patience=1.0, max_inflight=1)
