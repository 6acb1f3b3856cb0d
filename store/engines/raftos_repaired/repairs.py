"""The repairs of raftos 0.2.6, to be read beside its state.py and figure 2 of the Raft paper.

Each function overrides one method of the package, and gets the published method as `inherited`. The second word of its
decorator names the repair, which `--store-option oneVote=false` switches off. A number such as §5.2 is a section of
"In Search of an Understandable Consensus Algorithm" (Ongaro and Ousterhout, 2014). docs/course/raftos.md names the
scenario that shows each error.

The repair `syncs` is in member.py, since it concerns the disk. additions.py has the attributes that raftos lacks.
"""

from typing import Any

from store.engines.raftos_repaired.overrides import Message, Method, Overrides, run_now

repair = Overrides()
BATCH_BYTES = 256 << 10


# ── oneVote: a member votes once in a term, and each vote counts once (§5.2) ─────────────────────────────────


@repair("Follower.init_storage", "one_vote")
def keep_the_vote(follower: Any, inherited: Method) -> None:
    """raftos clears the vote whenever a member starts or steps down, even within the term of that vote."""
    if follower.storage.voted_in != follower.storage.term:
        inherited(follower)


@repair("Candidate.on_receive_request_vote_response", "one_vote")
def count_each_voter_once(candidate: Any, inherited: Method, reply: Message) -> None:
    """raftos counts replies and not voters, so a repeated or a late reply is a further vote."""
    if reply["term"] >= candidate.storage.term and reply["sender"] not in candidate.replied:
        candidate.replied.add(reply["sender"])
        inherited(candidate, reply)


# ── majority: a majority is more than half of all members (§5.2) ─────────────────────────────────────────────


@repair("State.is_majority", "majority")
def count_the_member_itself(state: Any, inherited: Method, count: int) -> bool:
    """raftos takes more than half of the other members, which is two for a cluster of four."""
    return 2 * count > len(state.cluster) + 1


@repair("State.to_candidate", "majority")
def win_without_peers(state: Any, inherited: Method) -> None:
    """raftos counts only when a reply arrives, and a single member gets none."""
    inherited(state)
    if not state.cluster:
        state.to_leader()
        state.state.step_down_timer.stop()


# ── keepEntries: only a conflict removes entries (§5.3; figure 2, AppendEntries, step 3) ─────────────────────


@repair("Follower.on_receive_append_entries", "keep_entries")
def skip_known_entries(follower: Any, inherited: Method, request: Message) -> None:
    """raftos removes all entries after `prev_log_index`, so a late request undoes later ones.

    Here it gets only the entries that the log lacks. If there are none, it does not see the rest of the log."""
    log, index, entries = follower.log, request["prev_log_index"], request["entries"]
    if not log.has(index, request["prev_log_term"]):
        inherited(follower, request)
        return
    while entries and log.has(index + 1, entries[0]["term"]):
        index, entries = index + 1, entries[1:]
    request = {**request, "prev_log_index": index, "prev_log_term": log.term_at(index), "entries": entries}
    request["commit_index"] = min(request["commit_index"], index + len(entries))  # or it could move the own one back
    with log.ending_at(log.last_log_index if entries else index):
        inherited(follower, request)


# ── commitInherited: a new leader commits what it has inherited (§5.4.2, §8) ─────────────────────────────────


@repair("Leader.start", "commit_inherited")
def begin_with_an_empty_entry(leader: Any, inherited: Method) -> None:
    """Only an entry of its own term tells a leader what is committed, so it does not wait for a client's."""
    inherited(leader)
    run_now(leader.execute_command(b""))


@repair("Leader.update_commit_index", "commit_inherited")
def count_from_the_own_term(leader: Any, inherited: Method) -> None:
    """raftos stops counting at an entry of an older term, and so never reaches the entries behind it."""
    log, committed = leader.log, leader.log.commit_index
    log.commit_index = max(committed, leader.first_index - 1)
    inherited(leader)
    if log.commit_index < leader.first_index:
        log.commit_index = committed


# ── confirmReads: a leader checks that it still leads before it answers a read (§8) ──────────────────────────


@repair("Leader.may_answer_reads", "confirm_reads")
def wait_for_a_majority(leader: Any, inherited: Method, heartbeat: int) -> bool:
    """raftos answers from any member that takes itself for the leader. `heartbeat` was sent after the reads came."""
    confirmations = sum(answered >= heartbeat for answered in leader.answered.values())
    knows_all_commits = leader.log.commit_index >= leader.first_index - 1
    return knows_all_commits and bool(leader.state.is_majority(confirmations + 1))


# ── catchUp: a follower that is behind catches up, at a bounded cost (§5.3) ──────────────────────────────────


@repair("State.send", "catch_up")
def send_one_batch_at_a_time(state: Any, inherited: Method, message: Message, follower: str) -> Any:
    """raftos sends one entry in a round trip, and every heartbeat starts another such exchange beside the first."""
    if not message.get("entries"):
        return inherited(state, message, follower)
    leader, first, heartbeat = state.state, message["prev_log_index"] + 1, message["request_id"]
    awaited_first, sent_after = leader.batches.get(follower, (0, 0))
    was_lost = leader.answered[follower] > sent_after
    if first != awaited_first or was_lost:
        leader.batches[follower] = (first, heartbeat)
        return inherited(state, {**message, "entries": state.log.entries_from(first, BATCH_BYTES)}, follower)
    if heartbeat > leader.sent_heartbeat[follower]:
        return inherited(state, {**message, "entries": []}, follower)
    return _send_nothing()


async def _send_nothing() -> None:
    """raftos expects a coroutine from `send`."""


@repair("State.send", "catch_up")
def refuse_with_the_commit_index(state: Any, inherited: Method, message: Message, leader: Any) -> Any:
    """Up to its commit index, a follower's log is that of every later leader."""
    if message["type"] == "append_entries_response" and not message["success"]:
        message = {**message, "commit_index": min(state.log.commit_index, state.log.last_log_index)}
    return inherited(state, message, leader)


@repair("Leader.on_receive_append_entries_response", "catch_up")
def go_back_in_one_step(leader: Any, inherited: Method, reply: Message) -> None:
    """raftos goes back by one entry for each refusal, and also goes back for an acknowledgement that comes late."""
    log, follower = leader.log, leader.state.get_sender_id(reply["sender"])
    if reply["success"]:
        reply = {**reply, "last_log_index": max(reply["last_log_index"], log.match_index[follower])}
    else:
        common = min(reply["commit_index"], log.last_log_index)
        log.match_index[follower] = min(common, log.match_index[follower])
        log.next_index[follower] = common + 2  # the published method takes one off
    inherited(leader, reply)


# ── preVote: a member begins a term only if it could win (section 9.6 of Ongaro's thesis) ────────────────────


@repair("Follower.start_election", "pre_vote")
def ask_before_campaigning(follower: Any, inherited: Method) -> None:
    """A member of raftos that is cut off raises its term again and again, and deposes the leader when it returns."""
    state, log = follower.state, follower.log
    state.set_leader(None)
    follower.supporters = set()
    state.broadcast({"type": "pre_vote", "term": follower.storage.term, "log": [log.last_log_term, log.last_log_index]})
    if not state.cluster:
        inherited(follower)


@repair("State.request_handler", "pre_vote")
def hold_the_pre_vote(state: Any, inherited: Method, message: Message) -> None:
    """A member supports another only if it has lost its own leader too."""
    log, role, is_leaderless = state.log, state.state, state.get_leader() is None
    if message["type"] == "pre_vote":
        is_granted = is_leaderless and message["log"] >= [log.last_log_term, log.last_log_index]
        reply = {"type": "pre_vote_response", "term": state.storage.term, "vote_granted": is_granted}
        run_now(state.send(reply, message["sender"]))
    elif message["type"] != "pre_vote_response":
        inherited(state, message)
    elif message["vote_granted"] and is_leaderless and hasattr(role, "supporters"):
        role.supporters.add(message["sender"])
        if state.is_majority(len(role.supporters) + 1):
            state.to_candidate()


# ── newTerm: a newer term makes a member a follower with a free vote (§5.1; figure 2, all servers) ───────────


@repair("State.request_handler", "new_term")
def enter_a_newer_term_first(state: Any, inherited: Method, message: Message) -> None:
    """A follower of raftos keeps its old vote in the newer term. A leader handles the message in its old role, and
    so neither votes nor stops sending. It also takes a late reply of an older term for one of its own."""
    if message["term"] > state.storage.term:
        state.storage.update({"term": message["term"], "voted_for": None})
        state.to_follower()
    is_late_reply = message["term"] < state.storage.term and message["type"].endswith("_response")
    if not is_late_reply:
        inherited(state, message)
