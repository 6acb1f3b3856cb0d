"""The leader: sends the log or a snapshot to its followers, commits what a majority has, changes the membership, and
confirms that it still leads (thesis 3.5, 3.6, 4, 6.4).

What a turn brings is sent by one call of `send_to_followers` at its end, so that each follower gets one Append for all
of it.
"""

from collections.abc import Sequence
from math import inf

from cluster.base.errors import InvariantViolation
from store.raft import confchange, decisions
from store.raft.confchange import ChangeRefusedError
from store.raft.messages import (
    CONFIGURATION,
    Append,
    AppendReply,
    Configuration,
    Entry,
    InstallSnapshot,
    Message,
    Refused,
    SnapshotReply,
    TimeoutNow,
)
from store.raft.progress import PROBE, REPLICATE, SNAPSHOT, Progress
from store.raft.quorum import quorum_value
from store.raft.state import LEADER, State, Transfer

Batches = dict[int, tuple[tuple[Entry, ...], int]]
"""By the index of the first one: entries of one Append, and their bytes."""


def become_leader(state: State) -> None:
    """Begin the term with an entry whose commit commits all before it (3.6.2): a no-op or, when the cluster is being
    founded, the configuration with the disk id of every member."""
    founding = state.configuration.founding
    state.role = LEADER
    state.leader = state.id
    state.election_at = inf
    state.lease_given_up = False
    state.commit_notice_at = inf
    state.followers = {}
    _track_members(state)
    if founding:
        append_configuration(state, state.configuration)
    else:
        append(state, (Entry(state.term, state.log.last + 1, b""),))


def append(state: State, entries: Sequence[Entry]) -> None:
    """New entries of this term, at the end of the log."""
    state.log.append(entries)


# ── time ─────────────────────────────────────────────────────────────────────────────────────────────────────


def deadline(state: State) -> float:
    at, transfer = min(heartbeat_at(state), state.commit_notice_at, state.quorum_check_at), state.transfer
    return at if transfer is None else min(at, transfer.until)


def tick(state: State, was_stalled: bool = False) -> None:
    """Mark the followers that are due a heartbeat; step down when no majority answers (6.2); give up a leadership
    transfer that takes too long."""
    config, now = state.config, state.now
    if now >= state.election_timeout.review_at:
        state.election_timeout.decay(now)
    if not config.check_quorum or not lost_quorum(state):
        state.grace_used = False
    elif not state.grant_grace(was_stalled):
        decisions.lost_quorum(state)
        state.become_follower(state.term, "")
        return
    _schedule_quorum_check(state)
    decisions.check_for_stall(state)
    if state.transfer and now >= state.transfer.until:
        state.transfer = None
    if now < heartbeat_at(state):
        return
    for follower in state.followers.values():
        # Nearly due counts as due, so that one wake-up serves all followers.
        if config.paper or follower.sent + 0.75 * config.heartbeat_seconds <= now:
            follower.due = True
        if follower.state is REPLICATE and not recently_active(state, follower):
            # It does not answer: stop the stream of entries; heartbeats find it when it is back.
            follower.become_probe(follower.match + 1)
            follower.paused = True
    state.snapshot_asked = False


def _schedule_quorum_check(state: State) -> None:
    """Under steady writes no heartbeat is ever due, so the check needs a deadline of its own."""
    if state.config.check_quorum and state.followers:
        left = state.election_timeout.longest - quorum_silence(state)
        state.quorum_check_at = state.now + max(left, state.config.heartbeat_seconds)
    else:
        state.quorum_check_at = inf


def heartbeat_at(state: State) -> float:
    """A follower that is due already is not counted: `send_to_followers` will serve it."""
    first = inf
    for follower in state.followers.values():
        if not follower.due and follower.sent < first:
            first = follower.sent
    return first + state.config.heartbeat_seconds


def recently_active(state: State, follower: Progress) -> bool:
    return state.now < follower.last_contact + state.config.election_seconds


def quorum_silence(state: State) -> float:
    """Seconds since a majority last answered."""
    contacts = {name: follower.last_contact for name, follower in state.followers.items()}
    contacts[state.id] = state.now
    return state.now - quorum_value(state.configuration, contacts, -inf)


def lost_quorum(state: State) -> bool:
    return quorum_silence(state) >= state.election_timeout.longest


def record_contact(state: State, follower: Progress) -> None:
    """The election timeout learns from a majority's silence, which was a delay. One follower's silence means nothing:
    it may have been down."""
    now = state.now
    if now - follower.last_contact > state.election_timeout.notable:
        state.election_timeout.observe_silence(quorum_silence(state), now)
    follower.last_contact = now


# ── replication: what is sent ────────────────────────────────────────────────────────────────────────────────


def send_to_followers(state: State, out: list[Message]) -> None:
    """Add to `out` all that there is to send now: entries, heartbeats, the commit index, chunks of a snapshot."""
    open_reads(state)
    batches: Batches = {}
    last, commit, needed = state.log.last, state.log.commit, state.reads.needed
    delay, commit_unsent = state.config.commit_delay_seconds, False
    send_commit = not state.config.paper and (not delay or state.now >= state.commit_notice_at)
    for follower in state.followers.values():
        if follower.state is REPLICATE and follower.next > last and not follower.due:
            if follower.round_sent >= needed and (follower.commit_sent >= commit or not send_commit):
                commit_unsent = commit_unsent or follower.commit_sent < commit
                continue  # the usual case: it has everything, or gets the commit index a moment later
        before = len(out)
        if follower.state is not SNAPSHOT:
            _send_entries(state, follower, out, batches, send_commit)
        if follower.state is SNAPSHOT:
            _send_snapshot(state, follower, out)
        if len(out) > before:
            follower.sent = state.now
            follower.due = False
    if not commit_unsent or state.config.paper:
        state.commit_notice_at = inf
    elif state.commit_notice_at == inf:
        state.commit_notice_at = state.now + delay
    if state.outgoing and not follower_needs_snapshot(state):
        state.outgoing = None


def _send_entries(state: State, follower: Progress, out: list[Message], batches: Batches, send_commit: bool) -> None:
    """As many Appends as the follower's window allows; without entries to send, a heartbeat or the commit index if that
    is due. `batches`: followers share the same tuples, so that a codec can encode them once."""
    log, config = state.log, state.config
    if not log.first <= follower.next <= log.last + 1:
        follower.become_snapshot()
        return
    sent = False
    while follower.next <= log.last and not follower.blocked(config.max_inflight, config.max_inflight_bytes):
        batch = batches.get(follower.next)
        if batch is None:
            most_bytes = -1 if config.paper else config.max_append_bytes  # no-ops have 0 bytes
            batch = batches[follower.next] = log.batch(follower.next, most_bytes)
        entries, size = batch
        out.append(_make_append(state, follower, follower.next - 1, entries, state.reads.round))
        follower.sent_entries(entries[-1].index, size)
        sent = True
        if follower.state is PROBE:
            break
    if sent:
        return
    if follower.due or follower.round_sent < state.reads.needed:
        out.append(_make_append(state, follower, follower.next - 1, (), state.reads.round))
    elif send_commit and follower.commit_sent < log.commit and follower.commit_sent < follower.next - 1:
        if follower.state is REPLICATE:
            # The commit index alone belongs to no round, so the follower does not answer.
            out.append(_make_append(state, follower, follower.next - 1, (), 0))


def _make_append(state: State, follower: Progress, prev: int, entries: tuple[Entry, ...], round: int) -> Append:
    log = state.log
    if round:
        follower.round_sent = round
    follower.commit_sent = min(log.commit, prev + len(entries))
    prev_term = log.term(prev)
    if prev_term is None:
        prev, prev_term = 0, 0
    return Append(state.id, follower.id, state.term, prev, prev_term, entries, log.commit, round)


def _send_snapshot(state: State, follower: Progress, out: list[Message]) -> None:
    """As many chunks as may be under way. Empty Appends besides keep the follower from campaigning; they follow an
    entry that it certainly has."""
    outgoing, config, due = state.outgoing, state.config, follower.due
    if due or follower.round_sent < state.reads.needed:
        out.append(_make_append(state, follower, follower.match, (), state.reads.round))
    if not recently_active(state, follower):
        return
    if outgoing is None or outgoing.meta.index < state.log.first - 1:
        state.outgoing = None
        state.snapshot_wanted = state.snapshot_wanted or not state.snapshot_asked
        return
    meta, size, chunk = outgoing.meta, outgoing.size, config.snapshot_chunk_bytes
    if follower.snapshot_index != meta.index:
        follower.start_snapshot(meta.index)
    elif due:
        follower.stalled((size - 1) // chunk * chunk)
    limit = min(size, follower.arrived + config.snapshot_window * chunk)
    while follower.offset < limit:
        at, length = follower.offset, min(chunk, size - follower.offset)
        follower.offset += length
        out.append(
            InstallSnapshot(
                state.id,
                follower.id,
                state.term,
                meta.index,
                meta.term,
                meta.configuration,
                at,
                length,
                done=follower.offset == size,
            )
        )


def follower_needs_snapshot(state: State) -> bool:
    """Of the followers that answer."""
    return any(f.state is SNAPSHOT and recently_active(state, f) for f in state.followers.values())


# ── replication: what followers answer ───────────────────────────────────────────────────────────────────────


def on_append_reply(state: State, message: AppendReply) -> None:
    follower = state.followers.get(message.src)
    if follower is None:
        return
    if message.src_id != follower.disk_id:
        follower = recognize_disk(state, follower, message.src_id)
        if follower is None:
            return
    if follower.lost_index or has_lost_entries(state, follower, message):
        state.immediate.append(report_lost_log(state, follower))
        return
    record_contact(state, follower)
    if message.round > follower.round:
        follower.round = message.round
        confirm_reads(state)
    log = state.log
    if message.rejected:
        hint = message.hint_index
        if message.hint_term > 0:
            hint, _ = log.conflict(hint, message.hint_term)
        follower.maybe_decrement(message.index, hint)
        return
    if message.index > log.last:
        raise InvariantViolation(f"{message.src} has {message.index} of a log that ends at {log.last}")
    advanced = follower.maybe_update(message.index)
    if follower.state is SNAPSHOT and follower.match >= log.first - 1:
        follower.become_replicate()
    if advanced:
        _match_advanced(state, follower)


def recognize_disk(state: State, follower: Progress, id: int) -> Progress | None:
    """An answer under a member's name from another disk than expected. None for a voter: its vote belongs to the disk
    in the configuration. A learner decides nothing, so it may begin again with a new disk."""
    if follower.voter:
        send_refused(state, follower.id)
        return None
    if follower.disk_id:
        follower = Progress(follower.id, state.log.last + 1, state.now, follower.sent, voter=False)
        state.followers[follower.id] = follower
    follower.disk_id = id
    return follower


def has_lost_entries(state: State, follower: Progress, message: AppendReply) -> bool:
    """Does it reject what it had acknowledged? If the Append was sent after that acknowledgement had arrived, only a
    disk that loses synced data explains it (etcd panics: "was the raft log corrupted, truncated, or lost?"). That is
    certain if the Append is of a later round; else the answer may only be late."""
    if not message.rejected or message.index > follower.match:
        return False
    if message.round > follower.matched_in:
        follower.mark_log_lost()
        return True
    if state.reads.round == follower.matched_in:
        state.reads.open_empty_round(state.now)  # so that the next heartbeat is of a later one
    return False


def report_lost_log(state: State, follower: Progress) -> Refused:
    """For the follower that has lost it."""
    index = state.configurations.index
    return Refused(state.id, follower.id, state.term, index, follower.disk_id, follower.lost_index)


def on_snapshot_reply(state: State, message: SnapshotReply) -> None:
    follower = state.followers.get(message.src)
    if follower is None or message.src_id != follower.disk_id:
        return
    record_contact(state, follower)
    if follower.state is not SNAPSHOT or message.index != follower.snapshot_index:
        return
    if message.done:
        follower.maybe_update(message.index)
        follower.become_replicate()
        _match_advanced(state, follower)
    elif state.outgoing and message.offset <= state.outgoing.size:
        follower.resume_snapshot_at(message.offset)


def _match_advanced(state: State, follower: Progress) -> None:
    """The follower has more of the log than before."""
    follower.matched_in = state.reads.round
    advance_commit(state)
    transfer = state.transfer
    if transfer and transfer.to == follower.id:
        maybe_send_timeout_now(state)


# ── commitment ───────────────────────────────────────────────────────────────────────────────────────────────


def advance_commit(state: State) -> None:
    """Commit what a majority has (3.6.2); a committed configuration then takes its next step."""
    log = state.log
    if state.role is not LEADER or log.commit == log.last:
        return
    if len(state.configuration.voters) > 1 and not _any_match_above(state, log.commit):
        return
    matches = {name: follower.match for name, follower in state.followers.items()}
    matches[state.id] = own_match(state)
    index = quorum_value(state.configuration, matches, 0)
    if index <= log.commit:
        return
    if state.config.commit_own_term and not is_of_current_term(state, index):
        return
    if state.reasons.commit_cause is not None:
        decisions.committed(state, index, matches, state.reasons.commit_cause)
    before, log.commit = log.commit, index
    at = state.configurations.index
    if at <= index and (before < at or state.configuration.outgoing):
        # Each leader leaves a joint configuration, also one that was committed before its term.
        _configuration_committed(state)


def _any_match_above(state: State, index: int) -> bool:
    """A majority of several voters includes another member, and this is the cheaper test, so it comes first."""
    for follower in state.followers.values():
        if follower.match > index:
            return True
    return False


def own_match(state: State) -> int:
    """The leader's own copy counts only when it is durable (10.2.1)."""
    return state.log.stable


def is_of_current_term(state: State, index: int) -> bool:
    """Only entries of the leader's own term are committed by counting replicas (3.6.2)."""
    return state.log.term(index) == state.term


# ── membership ───────────────────────────────────────────────────────────────────────────────────────────────


def check_change(state: State, target: Configuration) -> None:
    """ChangeRefusedError unless the configuration may be changed to that one now."""
    if change_under_way(state):
        raise ChangeRefusedError(f"the change at {state.configurations.index} is not committed")
    if not has_committed_in_term(state):
        raise ChangeRefusedError("nothing of this term is committed")
    for name in target.voters:
        if name not in state.configuration.voters:
            check_caught_up(state, name)


def change_under_way(state: State) -> bool:
    """One at a time (4.1)."""
    return state.configurations.index > state.log.commit


def check_caught_up(state: State, name: str) -> None:
    """A new voter must have, as a learner, 9 of 10 of the leader's entries (etcd), or the cluster might have to wait
    for it (4.2.1)."""
    follower = state.followers.get(name)
    if follower is None:
        raise ChangeRefusedError(f"{name} is no member: add it as a learner first")
    if not follower.disk_id or not recently_active(state, follower):
        raise ChangeRefusedError(f"{name} has not answered lately: start it, then try again")
    if follower.match * 10 < state.log.last * 9:
        raise ChangeRefusedError(
            f"{name} lags: it has {follower.match} of {state.log.last} entries; try again when it has caught up"
        )


def append_configuration(state: State, configuration: Configuration) -> int:
    """In force as soon as it is in the log (4.1). The entry's index."""
    configuration = confchange.with_disk_ids(configuration, lambda name: _disk_of(state, name))
    entry = Entry(state.term, state.log.last + 1, confchange.encode(configuration), CONFIGURATION)
    append(state, (entry,))
    state.configurations.note((entry,))
    _track_members(state)
    return entry.index


def _disk_of(state: State, name: str) -> int:
    """The disk whose answers will count under that name: the voter's own, or the one that a learner answers with."""
    if state.configuration.founding:
        return state.voter_ids[name]
    return state.configuration.disk_id_of(name) or state.followers[name].disk_id


def _track_members(state: State) -> None:
    """One `Progress` for each other member of the configuration in force."""
    configuration, known, now = state.configuration, state.followers, state.now
    state.followers = {}
    for name in configuration.members:
        if name == state.id:
            continue
        disk_id, follower = configuration.disk_id_of(name), known.get(name)
        if follower is None or (disk_id and follower.disk_id not in (0, disk_id)):
            follower = Progress(name, state.log.last + 1, now, now)
        follower.disk_id = disk_id or follower.disk_id
        follower.voter = configuration.votes(name)
        state.followers[name] = follower
    state.reads.forget_lease()
    _schedule_quorum_check(state)
    if state.transfer and state.transfer.to not in state.followers:
        state.transfer = None


def _configuration_committed(state: State) -> None:
    configuration, at = state.configuration, state.configurations.index
    if configuration.outgoing:
        append_configuration(state, confchange.leave_joint(configuration))
        return
    before = state.configurations.at(at - 1)
    for name in before.members:
        if name not in configuration.members and name != state.id:
            send_refused(state, name)
    if not configuration.votes(state.id):
        # This leader is removed: it led just until that was committed (4.2.2). The most up-to-date voter takes over.
        voters = [follower for follower in state.followers.values() if follower.voter]
        send_timeout_now(state, max(voters, key=lambda follower: follower.match).id)
        decisions.was_removed(state)
        state.become_follower(state.term, "")


def send_refused(state: State, name: str) -> None:
    """To a member that has no place in the configuration, once that configuration is committed."""
    if not change_under_way(state):
        disk_id = state.configuration.disk_id_of(name)
        state.immediate.append(Refused(state.id, name, state.term, state.configurations.index, disk_id))


# ── leadership transfer ──────────────────────────────────────────────────────────────────────────────────────


def transfer(state: State, to: str) -> None:
    state.transfer = Transfer(to, state.now + state.config.election_seconds)
    maybe_send_timeout_now(state)


def maybe_send_timeout_now(state: State) -> None:
    """The target of a transfer campaigns as soon as it has the whole log (3.10)."""
    transfer = state.transfer
    if transfer and not transfer.sent and state.followers[transfer.to].match == state.log.last:
        transfer.sent = True
        send_timeout_now(state, transfer.to)


def send_timeout_now(state: State, to: str) -> None:
    decisions.transferred(state, to)
    state.lease_given_up = True
    state.immediate.append(TimeoutNow(state.id, to, state.term))


# ── linearizable reads ───────────────────────────────────────────────────────────────────────────────────────


def has_committed_in_term(state: State) -> bool:
    """Before the term's first commit a leader does not know what is committed (6.4, step 1)."""
    return state.log.term(state.log.commit) == state.term


def open_reads(state: State) -> None:
    """A round for the reads that wait; or for the lease, now and then, without requiring answers."""
    reads = state.reads
    if reads.waiting and has_committed_in_term(state):
        reads.open_round(state.log.commit, state.now)
        confirm_reads(state)
    elif state.leases and state.now >= reads.opened_at + 0.5 * state.config.heartbeat_seconds:
        reads.open_empty_round(state.now)
        if len(state.configuration.voters) == 1:  # with more, a new round needs an answer
            confirm_reads(state)


def confirm_reads(state: State) -> None:
    if state.reads.unconfirmed:
        state.read_states.extend(state.reads.confirm(confirmed_round(state)))


def confirmed_round(state: State) -> int:
    """The newest round that a majority has answered."""
    rounds = {name: follower.round for name, follower in state.followers.items()}
    rounds[state.id] = state.reads.round
    return quorum_value(state.configuration, rounds, 0)


def holds_lease(state: State) -> bool:
    """May this leader answer a linearizable read from its state, without a round (6.4.1)?

    Why that is linearizable. A round is a number that goes out with Appends and comes back with their answers. Let s be
    the time, by the leader's clock, when the newest round that a majority has answered was opened.

    1. Each voter of that majority got an Append of the round after s. For `election_seconds` of its own clock from then
       on it refuses to vote for others (4.2.3: election.ignores_campaign) and does not campaign (its own timer is
       longer). By the clock error that is at least election_seconds / (1 + lease_clock_error) of the leader's clock
       after s.
    2. Any majority that elects another leader includes one of them (4.1, 4.3: also across one change of the
       configuration; after a change answers are counted from the start), so until then no other member leads and
       commits.
    3. A restarted voter does not know what it promised: it promises an election timeout from its start
       (Node.__init__). A voter with another disk is not counted (store/raft/__init__.py).
    4. A TimeoutNow makes voters break the promise, and it may arrive at any time: from the moment it is sent the leader
       has no lease for the rest of its term.
    5. A new leader does not know what is committed before an entry of its own term is (6.4), and has no lease before.

    So the leader's commit index covers all that any member has committed. `now` must be read from the clock when the
    read is served. A stall after that makes the answer late, not wrong: it was true after the read had arrived."""
    if state.role is not LEADER or not state.leases or state.lease_given_up or not has_committed_in_term(state):
        return False
    return state.now < lease_until(state)


def lease_until(state: State) -> float:
    return state.reads.confirmed_at + state.config.election_seconds / (1 + state.config.lease_clock_error)
