"""The interface of the raft core: time and messages go in, a `Ready` comes out with what to store, send and apply.

The loop around it is that of etcd-io/raft's RawNode with asynchronous writes, but time is an argument, so that an idle
node costs nothing:

    node = Node(config, stored, rng, now)
    at node.deadline(): node.tick(now); for each message: node.step(message, now); for commands: node.propose(...)
    while ready := node.ready():
        store ready.chunks; send ready.immediate; append ready.hard and ready.entries to the log on disk
        apply ready.committed and call node.applied_to(index); serve ready.read_states
        if ready.must_sync: start a sync, and go on with this loop meanwhile
    when everything that was written up to a Ready is durable (at once, if nothing is being written):
        if ready.install: check that file and load it
        node.advance(ready); send ready.messages
"""

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from math import inf
from random import Random
from typing import Any

from mypy_extensions import mypyc_attr

from cluster.base.errors import InvariantViolation
from cluster.journal.decisions.values import Decision
from store.raft import confchange, decisions, election, follower
from store.raft import leader as raft_leader
from store.raft.confchange import ChangeRefusedError, Configurations
from store.raft.config import Config
from store.raft.log import Log
from store.raft.messages import (
    Append,
    AppendReply,
    Configuration,
    Entry,
    HardState,
    InstallSnapshot,
    Message,
    PreVote,
    PreVoteReply,
    Refused,
    SnapshotMeta,
    SnapshotReply,
    TimeoutNow,
    Vote,
    VoteReply,
)
from store.raft.progress import ProgressState
from store.raft.read_index import ReadState
from store.raft.state import FOLLOWER, LEADER, Incoming, Outgoing, Role, State

__all__ = [
    "ChangeRefusedError",
    "FollowerStatus",
    "Node",
    "NotLeaderError",
    "Ready",
    "Role",
    "RoleChange",
    "Status",
    "Stored",
]

HANDLERS: dict[type[Message], Callable[[State, Any], None]] = {
    PreVote: election.on_prevote,
    PreVoteReply: election.on_prevote_reply,
    Vote: election.on_vote,
    VoteReply: election.on_vote_reply,
    TimeoutNow: election.on_timeout_now,
    Append: follower.on_append,
    AppendReply: raft_leader.on_append_reply,
    InstallSnapshot: follower.on_install_snapshot,
    SnapshotReply: raft_leader.on_snapshot_reply,
    Refused: election.on_refused,
}


class NotLeaderError(Exception):
    """Nothing was done. `leader`: the present or coming one as far as is known, or ""."""

    def __init__(self, leader: str) -> None:
        super().__init__(f"not the leader; that is {leader or 'not known'}")
        self.leader = leader


@dataclass(frozen=True, slots=True)
class Stored:
    """What the member's disk has; `Stored()` for a new member. Entries up to the snapshot are skipped. `partial`: a
    snapshot that was being received, and how many bytes of it are there."""

    hard: HardState = HardState()
    snapshot: SnapshotMeta = SnapshotMeta()
    entries: Sequence[Entry] = ()
    partial: tuple[SnapshotMeta, int] | None = None


@dataclass(frozen=True, slots=True)
class RoleChange:
    """The member has another role, term or leader than before."""

    role: Role
    term: int
    leader: str


@dataclass(slots=True, init=False)
class Ready:
    """Work for the shell, which may get the next one before this one is durable. One is built every turn: so it is
    not frozen, and has an `__init__` that can be compiled."""

    number: int
    """They count up."""
    hard: HardState | None
    """To append, in one record with `entries`."""
    entries: Sequence[Entry]
    """To append. The log on disk may have entries from the first one's index on: these are replaced."""
    immediate: Sequence[Message]
    """To send at once: a leader's Appends (10.2.1), and replies that promise nothing that is not durable yet."""
    messages: Sequence[Message]
    """To send when everything written up to and with this Ready is durable: they promise it."""
    committed: Sequence[Entry]
    """To apply in order, each once. Configurations and no-ops (empty data) are among them. They may not be durable here
    yet: a majority has them."""
    read_states: Sequence[ReadState]
    """(context, index): serve these reads when that index is applied; (context, None): refuse them, leadership is
    lost."""
    must_sync: bool
    """False: a crash may lose what this Ready writes."""
    changed: RoleChange | None
    snapshot_wanted: bool
    """A follower needs entries that the log no longer has: call `provide_snapshot` with one at `status().first - 1` or
    above. Repeated at heartbeats until then."""
    chunks: Sequence[tuple[SnapshotMeta, int, bytes]]
    """(meta, offset, bytes) of a snapshot that is being received; offset 0 begins a new file. They need no sync."""
    install: SnapshotMeta | None
    """All of that file is here: verify it, make it durable, load the state machine from it, then call `advance`. It
    replaces the whole state and the whole log: entries stored before must not come back after a restart, not even those
    above it, which belong to another history. If it is damaged, call `snapshot_failed` before `advance`."""
    refused: Refused | None
    """The cluster has no place for this member. `disk_id` 0: it was removed, and may be deleted. Else another disk is
    known under its name: remove the member and add it again, or return the old disk. `lost` not 0: this disk has lost
    entries that it had acknowledged, and perhaps a vote too; the member must stop and be replaced."""

    def __init__(
        self,
        number: int,
        hard: HardState | None,
        entries: Sequence[Entry],
        immediate: Sequence[Message],
        messages: Sequence[Message],
        committed: Sequence[Entry],
        read_states: Sequence[ReadState],
        must_sync: bool,
        changed: RoleChange | None,
        snapshot_wanted: bool,
        chunks: Sequence[tuple[SnapshotMeta, int, bytes]],
        install: SnapshotMeta | None,
        refused: Refused | None,
    ) -> None:
        self.number, self.changed, self.refused = number, changed, refused
        self.hard, self.entries, self.must_sync = hard, entries, must_sync
        self.immediate, self.messages = immediate, messages
        self.committed, self.read_states = committed, read_states
        self.snapshot_wanted, self.chunks, self.install = snapshot_wanted, chunks, install


@dataclass(frozen=True, slots=True)
class FollowerStatus:
    """`last_contact`: when it last answered, in the node's time. `arrived`: bytes that it has of a snapshot that is
    being sent."""

    id: str
    voter: bool
    state: ProgressState
    match: int
    next: int
    last_contact: float
    arrived: int


@dataclass(frozen=True, slots=True)
class Status:
    """`first` and `last`: indexes of the log's first and last entry. Only a leader has `followers`."""

    id: str
    role: Role
    term: int
    leader: str
    commit: int
    applied: int
    first: int
    last: int
    configuration: Configuration
    followers: tuple[FollowerStatus, ...]


def restore_hard_state(stored: Stored) -> HardState:
    """Term and vote survive a restart (3.8)."""
    return stored.hard


def split_messages(state: State) -> tuple[Sequence[Message], Sequence[Message]]:
    """(`Ready.immediate`, `Ready.messages`). Before term, vote and disk id are durable nothing is sent."""
    immediate, messages, durable = state.immediate, state.outbox, state.durable
    if immediate:
        state.immediate = []
    if messages:
        state.outbox = []
    if immediate and (state.term != durable.term or state.vote != durable.vote or state.disk_id != durable.id):
        return (), messages + immediate
    return immediate or (), messages or ()


@mypyc_attr(allow_interpreted_subclasses=True)
class Node:
    """One raft member. All times are seconds of one monotonic clock; they must never go back."""

    def __init__(self, config: Config, stored: Stored, rng: Random, now: float) -> None:
        snapshot = stored.snapshot
        base = snapshot.configuration if snapshot.index else Configuration(config.members)
        log = Log(snapshot, stored.entries, stored.hard.commit)
        log.is_commit_final = config.commit_own_term
        self._state = state = State(config, log, Configurations(snapshot.index, base, log.entries), rng, now)
        self._hard = state.durable = restore_hard_state(stored)
        state.term, state.vote, state.disk_id = self._hard.term, self._hard.vote, self._hard.id
        if not state.disk_id:
            state.disk_id = 1 + rng.getrandbits(31)
        elif config.leases:
            # This voter may have promised an election timeout to a leader just before it crashed.
            state.last_contact = now
        if stored.partial is not None:
            state.incoming = Incoming(stored.partial[0], "", stored.partial[1])
        self._reported = RoleChange(FOLLOWER, state.term, "")
        self._number = 0
        self.decisions: deque[Decision] = state.reasons.decisions
        """The reasons for what this member has done, oldest first. A shell that records them takes them out."""
        decisions.started(state)
        state.reset_election_timer()
        if state.configuration.founding:
            # The first election is held within a heartbeat.
            state.election_at -= config.heartbeat_seconds

    @property
    def term(self) -> int:
        return self._state.term

    @property
    def role(self) -> Role:
        return self._state.role

    @property
    def leader(self) -> str:
        """As far as is known here, or ""."""
        return self._state.leader

    def deadline(self) -> float:
        """When `tick` has something to do next; inf: never, unless a message arrives."""
        state = self._state
        if state.role is LEADER:
            return raft_leader.deadline(state)
        return state.election_at if state.promotable else inf

    def votes(self) -> tuple[dict[str, bool], int]:
        """Returns the answers that its present campaign has got, and the number of voters."""
        return dict(self._state.votes), len(self._state.peers()) + 1

    def quorum_timer(self) -> tuple[float, float]:
        """Returns when a majority last answered this leader, and when it steps down unless one does again."""
        state = self._state
        since = state.now - raft_leader.quorum_silence(state)
        return since, since + state.election_timeout.longest if state.config.check_quorum else inf

    def tick(self, now: float, *, was_stalled: bool = False) -> None:
        """Time has passed; before `deadline` this does nothing. `was_stalled`: this member itself did not run for
        longer than a heartbeat, so the silence of others may be its own: they get another chance to answer."""
        state = self._state
        state.now, state.dirty = now, True
        if state.role is LEADER:
            raft_leader.tick(state, was_stalled)
        else:
            election.tick(state, was_stalled)

    def stop_timers_for(self, seconds: float) -> None:
        """The node was given nothing during the last `seconds`, and they count towards no timeout.

        A lease is counted from its round of messages, so it does not become longer."""
        state = self._state
        state.election_at += seconds
        for progress in state.followers.values():
            progress.last_contact += seconds

    def step(self, message: Message, now: float) -> None:
        """A message arrived. It may be late, repeated, or for another member."""
        state = self._state
        state.now, state.dirty = now, True
        if message.dst != state.id:
            return
        if message.term == state.term or election.check_term(state, message):
            HANDLERS[type(message)](state, message)

    def propose(self, datas: Sequence[bytes], now: float) -> int:
        """One new entry for each, all in `term`; the index of the first one. An entry is committed when one of its
        index and term is in Ready.committed. NotLeaderError, also during a leadership transfer (3.10)."""
        state = self._require_leader(now)
        first, term = state.log.last + 1, state.term
        raft_leader.append(state, [Entry(term, index, data) for index, data in enumerate(datas, first)])
        return first

    def propose_configuration(self, target: Configuration, now: float) -> int:
        """Change the members, through a joint configuration if more than one voter differs (confchange.with_learner and
        its neighbours make targets). The index of the first configuration entry. NotLeaderError; ChangeRefusedError
        while another change is under way, before the first commit of this term (the bug of 2015 in single-server
        changes), for an invalid configuration, or for a new voter that is no caught-up learner (4.2.1). A leader may
        remove itself: it leads until that is committed and then hands over (4.2.2)."""
        state = self._require_leader(now)
        raft_leader.check_change(state, target)
        return raft_leader.append_configuration(state, confchange.steps_to(state.configuration, target))

    def read_index(self, context: int, now: float) -> None:
        """Request an index at which a read is linearizable (6.4); it comes in Ready.read_states. NotLeaderError."""
        self._require_leader(now, even_leaving=True).reads.add(context)

    def lease_read(self, now: float) -> int | None:
        """An index at which a read is linearizable, without a round of messages (6.4.1); `now` must be fresh. None
        without a lease: use `read_index`."""
        state = self._state
        state.now = now
        return state.log.commit if raft_leader.holds_lease(state) else None

    def transfer_leader(self, to: str, now: float) -> None:
        """Hand leadership to another voter (3.10). Until it takes over, or an election timeout has passed, nothing can
        be proposed. NotLeaderError; ChangeRefusedError when `to` is no other voter."""
        state = self._require_leader(now)
        if to not in state.peers():
            raise ChangeRefusedError(f"{to} is no other voter")
        raft_leader.transfer(state, to)

    def compact(self, meta: SnapshotMeta) -> None:
        """A durable snapshot of the applied state exists: drop the log up to there, except `retain_entries` of at most
        `retain_bytes`, and what a follower will need after a snapshot that is being sent. A snapshot older than the
        last changes nothing."""
        state = self._state
        if meta.index <= state.log.snapshot.index:
            return
        keep_from = state.log.tail(meta.index, state.config.retain_entries, state.config.retain_bytes)
        if state.outgoing and raft_leader.follower_needs_snapshot(state):
            keep_from = min(keep_from, state.outgoing.meta.index + 1)
        state.log.compact(meta, keep_from)
        state.configurations.compact(meta.index)

    def provide_snapshot(self, meta: SnapshotMeta, size: int) -> None:
        """The answer to Ready.snapshot_wanted: a file of `size` bytes. The shell keeps it readable while there are
        InstallSnapshots with this `meta` to send."""
        if size <= 0:
            raise InvariantViolation(f"a snapshot of {size} bytes")
        if self._state.role is LEADER:
            self._state.outgoing, self._state.dirty = Outgoing(meta, size), True

    def snapshot_failed(self, meta: SnapshotMeta) -> None:
        """The received file (Ready.install) is damaged: receive it again, from the beginning."""
        follower.restart_snapshot(self._state, meta)

    def configuration_at(self, index: int) -> Configuration:
        """In force when `index` is applied; a snapshot at `index` has it in its meta."""
        return self._state.configurations.at(index)

    def term_at(self, index: int) -> int:
        """The term of an entry, 0 if it is not, or no longer, here."""
        return self._state.log.term(index) or 0

    def ready(self) -> Ready | None:
        """What is new since the last call, or None."""
        state, log = self._state, self._state.log
        if state.dirty:
            state.dirty = False
            if state.role is LEADER:
                raft_leader.send_to_followers(state, state.immediate)
        reported = self._reported
        changed = state.role is not reported.role or state.term != reported.term or state.leader != reported.leader
        if changed:
            reported = RoleChange(state.role, state.term, state.leader)
        elif not state.immediate and self._nothing_new():
            return None
        number = self._number + 1
        entries: Sequence[Entry] = log.next_unstable_entries(number) if log.writing < log.last else ()
        before = self._hard
        promise = state.term != before.term or state.vote != before.vote or state.disk_id != before.id
        hard = self._new_hard(number, promise) if promise or entries else None
        immediate, messages = split_messages(state)
        if state.install:
            state.installing = number
        install = state.install
        # By position, in the order of the fields: by name this would cost a third more.
        ready = Ready(
            number,
            hard,
            entries,
            immediate,
            messages,
            log.next_committed_entries() if log.commit > log.applying and not state.installing else (),
            state.read_states or (),
            hard is not None or bool(entries) or install is not None,
            reported if changed else None,
            state.snapshot_wanted,
            state.chunks or (),
            install,
            state.refused,
        )
        self._reported, self._number = reported, number
        if state.read_states:
            state.read_states = []
        if state.chunks or install or state.refused:
            state.chunks, state.install, state.refused = [], None, None
        if state.snapshot_wanted:
            state.snapshot_asked, state.snapshot_wanted = True, False
        return ready

    def _new_hard(self, number: int, promise: bool) -> HardState | None:
        """To be stored: a new term, vote or disk id (`promise`), or, along with entries, a newer commit index. That one
        is never beyond what was durable before: if a crash tore off the entries of this write, entries of an earlier
        leader in their places would count as committed."""
        state, log = self._state, self._state.log
        commit = log.commit if log.commit < log.stable else log.stable
        if not promise and commit == self._hard.commit:
            return None
        self._hard = hard = HardState(state.term, state.vote, commit, state.disk_id)
        if promise:
            state.pending_hard_states.append((number, hard))
        return hard

    def _nothing_new(self) -> bool:
        """Half of all calls of `ready` end here, so this comes before anything is built."""
        state, log, hard = self._state, self._state.log, self._hard
        return not (
            state.outbox
            or (log.commit > log.applying and not state.installing)
            or log.writing < log.last
            or state.read_states
            or state.chunks
            or state.install
            or state.snapshot_wanted
            or state.refused
            or state.term != hard.term
            or state.vote != hard.vote
            or state.disk_id != hard.id
        )

    def advance(self, ready: Ready) -> None:
        """Everything written up to this Ready is durable, and its snapshot is installed. Called in order; a later one
        implies the earlier ones."""
        number, state, log = ready.number, self._state, self._state.log
        if number > self._number:
            raise InvariantViolation(f"advance() with Ready {number}, but {self._number} is the last one")
        log.stable_to(number)
        promises = state.pending_hard_states
        while promises and promises[0][0] <= number:
            state.durable = promises.popleft()[1]
        if 0 < state.installing <= number:
            follower.finish_install(state)
        if state.role is Role.CANDIDATE:
            election.count_own_vote(state)
        if state.role is LEADER:
            before = log.commit
            raft_leader.advance_commit(state)
            state.dirty = state.dirty or log.commit > before

    def applied_to(self, index: int) -> None:
        """The state machine has every entry up to that index."""
        log = self._state.log
        if index > log.applying:
            raise InvariantViolation(f"applied_to({index}), but the last entry to apply was {log.applying}")
        log.applied = max(log.applied, index)

    def status(self) -> Status:
        state, log = self._state, self._state.log
        followers = tuple(
            FollowerStatus(f.id, f.voter, f.state, f.match, f.next, f.last_contact, f.arrived)
            for f in state.followers.values()
        )
        return Status(
            id=state.id,
            role=state.role,
            term=state.term,
            leader=state.leader,
            commit=log.commit,
            applied=log.applied,
            first=log.first,
            last=log.last,
            configuration=state.configuration,
            followers=followers,
        )

    def _require_leader(self, now: float, *, even_leaving: bool = False) -> State:
        state = self._state
        state.now, state.dirty = now, True
        if state.role is not LEADER:
            raise NotLeaderError(state.leader)
        if state.transfer and not even_leaving:
            raise NotLeaderError(state.transfer.to)
        return state
