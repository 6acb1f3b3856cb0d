"""Why a member has campaigned, voted, led and committed, as `Decision`s that the shell records for `capstan why`.

The protocol calls these functions just before it acts, and never reads what they keep. A healthy term adds nothing
after its first commit, and neither does a campaign that fails as the one before it did.
"""

from functools import cache
from typing import Any

from cluster.journal.decisions.values import Decision, Earlier, Silence, Started, Trigger
from store.raft.messages import Append, InstallSnapshot, Message, PreVote, TimeoutNow, Vote
from store.raft.state import FOLLOWER, LEADER, Role, State

_LEADERSHIP = "leader:store"
_VOTE = "vote:store"
"""Votes have a subject of their own, since a voter goes on waiting for a leader."""
_STALL = 0.5
"""The share of an election timeout after which entries count as stalled. Less would note every slow sync."""


def _decide(state: State, rule: str, facts: dict[str, Any], *because: Trigger) -> Earlier:
    """Returns the trigger by which later decisions refer to this one."""
    state.reasons.decisions.append(Decision(_LEADERSHIP, rule, {"term": state.term, **facts}, because))
    return _earlier(rule)


@cache
def _earlier(rule: str) -> Earlier:
    return Earlier("", _LEADERSHIP, rule)


def _wait(state: State, rule: str, facts: dict[str, Any], *because: Trigger) -> None:
    state.reasons.decisions.append(Decision(_LEADERSHIP, rule, facts, because, waits=True))


def _wait_for_leader(state: State, cause: Trigger) -> None:
    state.reasons.cause, state.reasons.failure = cause, {}
    _wait(state, "raft-no-leader", {}, cause)


def _victory_of(message: Append | InstallSnapshot) -> Earlier:
    return Earlier(message.src, _LEADERSHIP, "raft-won", {"term": message.term}, "raft.append")


def _seconds_since(state: State, time: float) -> float:
    return round(state.now - time, 3)


# ── candidates ───────────────────────────────────────────────────────────────────────────────────────────────


def started(state: State) -> None:
    _wait_for_leader(state, Started())


def timed_out(state: State) -> None:
    if state.role is not FOLLOWER:
        campaign_failed(state)
    elif state.leader:
        seconds = _seconds_since(state, state.last_contact)
        silence = Silence(state.leader, "raft.append", seconds)
        _wait_for_leader(state, _decide(state, "raft-timeout", {"leader": state.leader, "seconds": seconds}, silence))


def campaign_failed(state: State) -> None:
    silent = [peer for peer in state.peers() if peer not in state.votes]
    refused = [peer for peer in state.peers() if state.votes.get(peer) is False]
    reasons, facts = state.reasons, {"silent": silent, "refused": refused}
    if facts == reasons.failure:
        return
    reasons.failure = facts
    kind = "raft.prevote*" if state.role is Role.PRE_CANDIDATE else "raft.vote*"
    silences = [Silence(peer, kind, _seconds_since(state, reasons.campaign_at)) for peer in silent]
    if silences:
        _wait(state, "raft-no-majority", facts, *silences)
    else:
        _wait(state, "raft-no-majority", facts, reasons.cause)


def won_pre_vote(state: State) -> None:
    facts = {"term": state.term + 1, "voters": _voters(state)}
    state.reasons.cause = _decide(state, "raft-pre-vote", facts, state.reasons.cause)


def asked_to_take_over(state: State, message: TimeoutNow) -> None:
    state.reasons.cause = Earlier(message.src, _LEADERSHIP, "raft-transfer", {"term": message.term}, "raft.timeout-now")


def campaigned(state: State, pre: bool) -> None:
    state.reasons.campaign_at = state.now
    if not pre:
        _wait_for_leader(state, _decide(state, "raft-term", {"term": state.term + 1}, state.reasons.cause))


def won(state: State) -> None:
    voters, vote = _voters(state), {"term": state.term, "candidate": state.id}
    votes = [Earlier(voter, _VOTE, "raft-vote", vote, "raft.vote-reply") for voter in voters]
    reasons = state.reasons
    reasons.commit_cause = _decide(state, "raft-won", {"voters": voters}, reasons.cause, *votes)
    reasons.awaited_index, reasons.is_stalled = 0, False


def _voters(state: State) -> list[str]:
    return [peer for peer in state.peers() if state.votes.get(peer)]


# ── voters and followers ─────────────────────────────────────────────────────────────────────────────────────


def answered_campaign(state: State, message: PreVote | Vote, objection: str) -> None:
    """`objection` is "" for a vote that is granted, and otherwise "leader", "voted", "term" or "log"."""
    pre = isinstance(message, PreVote)
    answer = (message.term, pre, objection)
    if state.reasons.answers.get(message.src) == answer:
        return
    state.reasons.answers[message.src] = answer
    facts: dict[str, Any] = {"term": message.term, "candidate": message.src}
    if pre:
        rule, request = "raft-pre-vote-granted", Earlier(message.src, _LEADERSHIP, "raft-no-leader", {}, "raft.prevote")
    else:
        rule, request = "raft-vote", Earlier(message.src, _LEADERSHIP, "raft-term", {"term": message.term}, "raft.vote")
    if objection:
        rule = "raft-vote-refused"
        facts.update({"pre": pre, "objection": objection, "rival": state.leader or state.vote})
    state.reasons.decisions.append(Decision(_VOTE, rule, facts, (request,)))


def saw_higher_term(state: State, message: Message) -> None:
    """Every member enters a term by the rule "raft-term", so the news can be followed back to the candidate."""
    facts = {"term": message.term, "source": message.src, "led": state.role is LEADER}
    if isinstance(message, Append | InstallSnapshot):
        _decide(state, "raft-term", facts, _victory_of(message))
        followed(state, message)
    else:
        news = Earlier(message.src, _LEADERSHIP, "raft-term", {"term": message.term}, "raft.*")
        _wait_for_leader(state, _decide(state, "raft-term", facts, news))


def followed(state: State, message: Append | InstallSnapshot) -> None:
    _decide(state, "raft-follow", {"term": message.term, "leader": message.src}, _victory_of(message))


def truncated(state: State, message: Append, first: int, last: int) -> None:
    facts: dict[str, Any] = {"leader": message.src, "first": first, "last": last}
    if not state.config.commit_own_term:  # some member may have committed them then
        facts["unsafe"] = True
    _decide(state, "raft-truncate", facts, _victory_of(message))


# ── leaders ──────────────────────────────────────────────────────────────────────────────────────────────────


def lost_quorum(state: State) -> None:
    silences = []
    for peer in state.peers():
        last_contact = state.followers[peer].last_contact
        if state.now - last_contact >= state.election_timeout.longest:
            silences.append(Silence(peer, "raft.append*", _seconds_since(state, last_contact)))
    facts = {"silent": [silence.peer for silence in silences], "seconds": round(state.election_timeout.longest, 3)}
    _wait_for_leader(state, _decide(state, "raft-lost-quorum", facts, *silences))


def transferred(state: State, to: str) -> None:
    _decide(state, "raft-transfer", {"to": to})


def was_removed(state: State) -> None:
    _wait_for_leader(state, _decide(state, "raft-removed", {}))


def check_for_stall(state: State) -> None:
    """Called at a leader's ticks, so that the path of a write need not read the time."""
    reasons, index = state.reasons, state.log.commit + 1
    if reasons.is_stalled or index > state.log.last:
        return
    if index != reasons.awaited_index:
        reasons.awaited_index, reasons.awaited_since = index, state.now
    seconds = _seconds_since(state, reasons.awaited_since)
    if seconds < _STALL * state.config.election_seconds:
        return
    missing = [peer for peer in state.peers() if state.followers[peer].match < index]
    silences = [Silence(peer, "raft.append*", seconds) for peer in missing]
    _wait(state, "raft-no-commit", {"index": index, "missing": missing}, *silences)
    reasons.is_stalled, reasons.commit_cause = True, Earlier("", _LEADERSHIP, "raft-no-commit")


def committed(state: State, index: int, matches: dict[str, int], cause: Earlier) -> None:
    """Called only for the first commit of a term, and for one that ends a stall."""
    members = sorted([name for name, match in matches.items() if match >= index])
    facts: dict[str, Any] = {"index": index, "members": members, "stalled": state.reasons.is_stalled}
    if (term := state.log.term(index)) != state.term:
        facts["earlier_term"] = term
    _decide(state, "raft-commit", facts, cause)
    state.reasons.is_stalled, state.reasons.commit_cause = False, None
