"""What the repairs and the member need of raftos' classes besides. These overrides cannot be switched off.

The package knows no snapshots, so its log always begins at entry 1. Here the log begins after `Log.base`.
"""

from typing import Any

from store.engines.raftos_repaired.overrides import Message, Method, Overrides

below_repairs = Overrides()
above_repairs = Overrides()
"""These see a message before the repairs do."""
_REMEMBERED_HEARTBEATS = 1000


@below_repairs("Candidate.start")
def note_the_voters(candidate: Any, inherited: Method) -> None:
    candidate.replied = set()
    inherited(candidate)


@below_repairs("Leader.start")
def note_what_followers_have(leader: Any, inherited: Method) -> None:
    leader.first_index = leader.log.last_log_index + 1
    # For each follower, these have the latest heartbeat that it was sent, and the latest that it has answered.
    leader.sent_heartbeat = dict.fromkeys(leader.state.cluster, 0)
    leader.answered = dict.fromkeys(leader.state.cluster, 0)
    # These have the commit index that it was sent, and the first index and the heartbeat of its latest batch.
    leader.sent_commit = dict.fromkeys(leader.state.cluster, 0)
    leader.batches = {}
    inherited(leader)


@below_repairs("Leader.heartbeat")
def forget_old_heartbeats(leader: Any, inherited: Method) -> None:
    """raftos keeps each heartbeat until a majority has answered it, which may be never."""
    leader.response_map.pop(leader.request_id - _REMEMBERED_HEARTBEATS, None)
    inherited(leader)


@below_repairs("Leader.append_entries")
def begin_after_the_base(leader: Any, inherited: Method, destination: str | None = None) -> Any:
    for follower, index in leader.log.next_index.items():
        leader.log.next_index[follower] = max(index, leader.log.base + 1)
    return inherited(leader, destination)


@below_repairs("State.send")
def note_what_is_sent(state: Any, inherited: Method, message: Message, destination: Any) -> Any:
    """The field `base` lets a follower find out that it needs a snapshot."""
    if message["type"] == "append_entries":
        message["base"] = state.log.base
        if hasattr(state.state, "sent_heartbeat"):  # without the repair newTerm, a deposed leader still sends
            state.state.sent_heartbeat[destination] = message["request_id"]
            last = message["prev_log_index"] + len(message["entries"])
            state.state.sent_commit[destination] = min(message["commit_index"], last)
    return inherited(state, message, destination)


@above_repairs("Leader.on_receive_append_entries_response")
def note_the_answer(leader: Any, inherited: Method, reply: Message) -> None:
    """The refusal of a request of an older term has no `request_id`, for which raftos would raise a KeyError."""
    if "request_id" in reply:
        follower = leader.state.get_sender_id(reply["sender"])
        if reply["term"] == leader.storage.term:
            leader.answered[follower] = max(leader.answered[follower], reply["request_id"])
        inherited(leader, reply)
    elif reply["term"] > leader.storage.term:
        inherited(leader, {**reply, "request_id": 0, "commit_index": 0})


@above_repairs("Follower.on_receive_append_entries")
def skip_entries_before_the_base(follower: Any, inherited: Method, request: Message) -> None:
    """These are committed, and so the leader's are the same."""
    log = follower.log
    dropped = log.base - request["prev_log_index"]
    if dropped > 0:
        start = {"prev_log_index": log.base, "prev_log_term": log.term_at(log.base)}
        request = {**request, **start, "entries": request["entries"][dropped:]}
    inherited(follower, request)


@above_repairs("State.is_majority")
def ask_all_members_after_a_migration(state: Any, inherited: Method, count: int) -> bool:
    """The published package may have left an acknowledged entry in a single log, which therefore has to win."""
    if state.log.is_migrated and not state.log.commit_index:
        return count > len(state.cluster)
    return bool(inherited(state, count))


def may_answer_reads(leader: Any, heartbeat: int) -> bool:
    """This method of `Leader` says what `get_value` of raftos does: any leader answers at once."""
    return True
