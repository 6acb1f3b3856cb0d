"""The follower: appends a leader's entries or rejects them, and receives snapshots (thesis 3.5, 5.1, 5.3).

A reply that says that entries are here goes to the outbox, which waits until they are durable; other replies are sent
at once.
"""

from cluster.base.errors import InvariantViolation
from store.raft import decisions
from store.raft.messages import Append, AppendReply, InstallSnapshot, SnapshotMeta, SnapshotReply
from store.raft.state import LEADER, Incoming, State


def on_append(state: State, message: Append) -> None:
    _observe_leader(state, message)
    log, prev = state.log, message.prev_index
    if state.installing or state.install or prev < log.first - 1:
        # While a snapshot takes the log's place nothing is appended, and below the compaction nothing can be compared.
        # But up to the commit index the log agrees with that of any leader.
        _accept_append(state, message, log.commit)
        return
    old_last = log.last
    new = log.maybe_append(prev, message.prev_term, message.entries)
    if new is None:
        _reject_append(state, message)
        return
    if new:
        if new[0].index <= old_last:
            decisions.truncated(state, message, new[0].index, old_last)
        state.configurations.note(new)
    last = prev + len(message.entries)
    log.commit_to(min(message.commit, last))
    if message.entries or message.round:
        _accept_append(state, message, last)


def _reject_append(state: State, message: Append) -> None:
    """The log has no entry of `prev_term` at `prev_index` (3.5). The hint says where the two logs may agree."""
    prev = message.prev_index
    hint, term = state.log.conflict(prev, message.prev_term)
    state.immediate.append(
        AppendReply(state.id, message.src, state.term, prev, True, hint, term, message.round, state.disk_id)
    )


def _accept_append(state: State, message: Append, last: int) -> None:
    """The logs agree up to `last`. A heartbeat is answered at once with the durable part of that, entries are
    acknowledged when they are durable."""
    if not message.entries:
        last = min(last, state.log.stable)
    reply = AppendReply(state.id, message.src, state.term, last, round=message.round, src_id=state.disk_id)
    if message.entries:
        queue_durable_reply(state, reply)
    else:
        state.immediate.append(reply)


def queue_durable_reply(state: State, reply: AppendReply) -> None:
    """To be sent when the log is durable. It replaces an earlier reply that says no more."""
    outbox = state.outbox
    if outbox:
        before = outbox[-1]
        if type(before) is AppendReply and (before.dst, before.term) == (reply.dst, reply.term):
            if before.index <= reply.index and before.round <= reply.round:
                outbox.pop()
    outbox.append(reply)


# ── snapshots ────────────────────────────────────────────────────────────────────────────────────────────────


def on_install_snapshot(state: State, message: InstallSnapshot) -> None:
    """Chunks arrive in order; a reply names the next one that is wanted. A file of another leader, or of the same one
    with another index, is another file. After a restart the sender of a half-received file is not known: receiving goes
    on, and the checksum of the whole, which the shell verifies, decides."""
    _observe_leader(state, message)
    log, meta = state.log, message.meta
    if log.term(message.index) == message.snap_term and message.index > log.commit:
        log.commit_to(message.index)
    if message.index <= log.commit:
        state.incoming = None
        state.outbox.append(_snapshot_reply(state, message.src, message.index, 0, True))
        return
    incoming = state.incoming
    if incoming is None or incoming.meta != meta or incoming.src not in ("", message.src):
        if incoming is not None and incoming.installing:
            return
        incoming = state.incoming = Incoming(meta, message.src)
    if not incoming.installing and message.size == len(message.data):
        incoming.src = message.src
        _receive_chunk(state, incoming, message)
    state.immediate.append(_snapshot_reply(state, message.src, message.index, incoming.offset, False))


def _receive_chunk(state: State, incoming: Incoming, message: InstallSnapshot) -> None:
    if message.offset == incoming.offset:
        state.chunks.append((incoming.meta, message.offset, message.data))
        incoming.offset += message.size
    if message.done and message.offset + message.size == incoming.offset:
        incoming.installing = True
        state.install = incoming.meta


def finish_install(state: State) -> None:
    """The snapshot is durable and in the state machine: it replaces the log."""
    incoming, state.incoming, state.installing = state.incoming, None, 0
    assert incoming is not None
    meta = incoming.meta
    state.configurations.restore(meta.index, meta.configuration)
    state.log.restore(meta)
    state.outbox.append(_snapshot_reply(state, incoming.src, meta.index, 0, True))


def restart_snapshot(state: State, meta: SnapshotMeta) -> None:
    """The received file is damaged: receive it again from the beginning."""
    incoming = state.incoming
    if incoming is None or incoming.meta != meta:
        return
    state.install, state.installing = None, 0
    state.incoming = Incoming(meta, incoming.src)
    state.immediate.append(_snapshot_reply(state, incoming.src, meta.index, 0, False))


def _snapshot_reply(state: State, dst: str, index: int, offset: int, done: bool) -> SnapshotReply:
    return SnapshotReply(state.id, dst, state.term, index, offset, done, state.disk_id)


def _observe_leader(state: State, message: Append | InstallSnapshot) -> None:
    if state.role is LEADER:
        raise InvariantViolation(f"{message.src} and {state.id} both lead in term {state.term}")
    if state.leader != message.src:
        decisions.followed(state, message)
    state.observe_leader(message.src)
