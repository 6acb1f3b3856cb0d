"""Elections: when to campaign, which candidate gets the vote, which terms are valid, and members that have no place in
the configuration any more (thesis 3.3, 3.4, 3.6.1, 4.2.3, 9.6)."""

from store.raft import decisions, leader
from store.raft.messages import (
    Append,
    AppendReply,
    InstallSnapshot,
    Message,
    PreVote,
    PreVoteReply,
    Refused,
    TimeoutNow,
    Vote,
    VoteReply,
)
from store.raft.quorum import Outcome, outcome, unanimous
from store.raft.state import Role, State


def tick(state: State, was_stalled: bool = False) -> None:
    """The election timeout is over. A member that was stalled itself waits two heartbeats more for its leader: the
    whole machine may have been."""
    if state.now < state.election_at or not state.promotable:
        return
    if _is_sole_candidate(state):
        state.reset_election_timer()  # a further term would only need a further sync
    elif state.role is Role.FOLLOWER and state.grant_grace(was_stalled):
        state.election_at = state.now + 2 * state.config.heartbeat_seconds
    else:
        decisions.timed_out(state)
        campaign(state, pre=state.config.pre_vote)


def campaign(state: State, *, pre: bool, transfer: bool = False) -> None:
    """Request votes. `pre`: only find out whether the members would vote for us, which changes no term (9.6)."""
    decisions.campaigned(state, pre)
    state.leader = ""
    state.votes = {state.id: True}
    state.voter_ids = {state.id: state.disk_id}
    if pre:
        state.role = Role.PRE_CANDIDATE
    else:
        state.role = Role.CANDIDATE
        state.term += 1
        state.vote = state.id
    state.reset_election_timer()
    log = state.log
    for peer in state.peers():
        if pre:
            state.immediate.append(PreVote(state.id, peer, state.term + 1, log.last, log.last_term))
        else:
            state.outbox.append(Vote(state.id, peer, state.term, log.last, log.last_term, transfer))
    if not (state.config.wait_for_own_vote and _is_sole_candidate(state)):
        _count_votes(state)


def _is_sole_candidate(state: State) -> bool:
    return state.role is Role.CANDIDATE and not state.peers()


def count_own_vote(state: State) -> None:
    """Lets the only voter lead as soon as its vote is durable, if it has waited for that."""
    if _is_sole_candidate(state) and state.durable.term == state.term:
        _count_votes(state)
        state.dirty = True


# ── terms ────────────────────────────────────────────────────────────────────────────────────────────────────


def check_term(state: State, message: Message) -> bool:
    """For a message of another term (3.3): should it be handled? Not if its term is over, or if it is a campaign that
    the lease of our leader makes us ignore."""
    if isinstance(message, Refused):
        return True
    if is_stale(state, message):
        _reject_stale(state, message)
        return False
    if isinstance(message, PreVote | Vote) and ignores_campaign(state, message):
        decisions.answered_campaign(state, message, "leader")
        _refuse_removed_member(state, message)
        return False
    if isinstance(message, PreVote) or (isinstance(message, PreVoteReply) and message.granted):
        return True
    decisions.saw_higher_term(state, message)
    sent_by_leader = isinstance(message, Append | InstallSnapshot)
    state.become_follower(message.term, message.src if sent_by_leader else "")
    return True


def is_stale(state: State, message: Message) -> bool:
    return message.term < state.term


def ignores_campaign(state: State, message: PreVote | Vote) -> bool:
    """A leader may count on our vote for now (4.2.3), unless it has started this election itself. To refuse a pre-vote
    beside a live leader is part of the pre-vote (9.6), so it does not depend on check-quorum."""
    if isinstance(message, PreVote):
        return state.has_live_leader
    return state.in_lease and not message.transfer


def _reject_stale(state: State, message: Message) -> None:
    """The reply names the current term, so that the sender catches up. Replies get none."""
    match message:
        case Append() | InstallSnapshot():
            state.observe_deposed_leader(message.term)
            state.outbox.append(AppendReply(state.id, message.src, state.term, 0, True, src_id=state.disk_id))
        case PreVote():
            decisions.answered_campaign(state, message, "term")
            state.outbox.append(PreVoteReply(state.id, message.src, state.term, False, state.disk_id))
        case Vote():
            decisions.answered_campaign(state, message, "term")
            state.outbox.append(VoteReply(state.id, message.src, state.term, False, state.disk_id))
        case _:
            pass


def _refuse_removed_member(state: State, message: PreVote | Vote) -> None:
    """A candidate that is no member may not know that it was removed. Only a leader can say so."""
    if state.role is Role.LEADER and message.src not in state.configuration.members:
        leader.send_refused(state, message.src)


# ── votes ────────────────────────────────────────────────────────────────────────────────────────────────────


def on_prevote(state: State, message: PreVote) -> None:
    objection = _objection_to_log(state, message) if message.term > state.term else "term"
    decisions.answered_campaign(state, message, objection)
    granted = not objection
    term = message.term if granted else state.term
    state.immediate.append(PreVoteReply(state.id, message.src, term, granted, state.disk_id))


def on_prevote_reply(state: State, message: PreVoteReply) -> None:
    if state.role is Role.PRE_CANDIDATE and message.term == state.term + message.granted:
        _record_vote(state, message)


def on_vote(state: State, message: Vote) -> None:
    """One vote a term, first come, first served (3.4), and none for a log that lacks entries of ours (3.6.1)."""
    objection = _objection_to_vote(state, message)
    decisions.answered_campaign(state, message, objection)
    granted = not objection
    if granted:
        state.vote = message.src
        state.reset_election_timer()
    state.outbox.append(VoteReply(state.id, message.src, state.term, granted, state.disk_id))


def _objection_to_vote(state: State, message: Vote) -> str:
    if not can_vote_for(state, message.src):
        return "voted"
    if is_promised(state, message):
        return "leader"
    return _objection_to_log(state, message)


def _objection_to_log(state: State, message: PreVote | Vote) -> str:
    return "" if state.log.up_to_date(message.last_index, message.last_term) else "log"


def is_promised(state: State, message: Vote) -> bool:
    """The promise to a leader also holds against a candidate whose term we have learnt from another message since."""
    return not state.vote and ignores_campaign(state, message)


def can_vote_for(state: State, candidate: str) -> bool:
    """Is the vote of this term still free, or that candidate's already?"""
    return state.vote == candidate or (not state.vote and not state.leader)


def on_vote_reply(state: State, message: VoteReply) -> None:
    if state.role is Role.CANDIDATE:
        _record_vote(state, message)


def _record_vote(state: State, message: PreVoteReply | VoteReply) -> None:
    """Only from the disk that votes under the member's name."""
    if message.src not in state.votes and is_known_voter(state, message.src, message.src_id):
        state.votes[message.src] = message.granted
        state.voter_ids[message.src] = message.src_id
        _count_votes(state)


def is_known_voter(state: State, name: str, id: int) -> bool:
    return state.configuration.votes_with_disk(name, id)


def _count_votes(state: State) -> None:
    """A majority elects (3.4); while the cluster is being founded it takes every vote (store/raft/__init__.py)."""
    configuration = state.configuration
    result = (unanimous if configuration.founding else outcome)(configuration, state.votes)
    if result is Outcome.WON and state.role is Role.PRE_CANDIDATE:
        decisions.won_pre_vote(state)
        campaign(state, pre=False)
    elif result is Outcome.WON:
        decisions.won(state)
        leader.become_leader(state)
    elif result is Outcome.LOST and not state.config.paper:
        decisions.campaign_failed(state)
        # The campaign has set the timer for the next one; as a follower we let others win meanwhile.
        state.become_follower(state.term, "")


def on_timeout_now(state: State, message: TimeoutNow) -> None:
    """The leader hands over (3.10): no pre-vote, which the leader's own lease would refuse."""
    if state.role is Role.FOLLOWER and state.promotable:
        decisions.asked_to_take_over(state, message)
        campaign(state, pre=False, transfer=True)


def on_refused(state: State, message: Refused) -> None:
    """The configuration committed at `index` has no place for us: stop campaigning, unless our own log has a later one.
    What is committed stays true, so terms do not matter; only an accusation of data loss (`lost`) is of one term."""
    if message.lost:
        if message.term == state.term and message.disk_id == state.disk_id:
            state.refused = message
        return
    if state.role is Role.LEADER or message.index <= state.refused_at:
        return
    if state.is_voter and state.configurations.index >= message.index:
        return
    state.refused_at, state.refused = message.index, message
    state.become_follower(state.term, state.leader)
