"""Derives the decisions that `capstan why` follows from what a raftos node has done.

The package gives no reasons. But each change of its role follows either from the message that it has just handled, or
from the one timer that can change that role. The rules are those that Capstan's own Raft records.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from cluster.journal.decisions.values import Decision, Earlier, Silence, Started, Trigger
from store.engines.raftos_repaired.overrides import Message
from store.raft.node import Role, RoleChange

_LEADERSHIP, _VOTE = "leader:store", "vote:store"
_APPEND = "raftos.append_entries"


class Reasons:
    """The reasons of one member. `record` gets each decision, and `election` is the shortest election timeout."""

    def __init__(self, name: str, peers: Sequence[str], election: float, record: Callable[[Decision], None]) -> None:
        self._name = name
        self._peers = peers
        self._election = election
        self._record = record
        self._cause: Trigger = Started()
        self._last_contact: dict[str, float] = {}
        self._campaign: tuple[str, float] | None = None
        """The type of the requests for votes that are open, and when they were sent."""
        self._votes: dict[str, bool] = {}
        self._failure: dict[str, list[str]] = {}
        self._commit_cause: Earlier | None = None
        self._is_stalled = False
        self._awaited = (0, 0.0)
        """The entry that a leader has to commit next, and since when."""
        self._wait_for_leader(Started())

    # ── steps of the node ────────────────────────────────────────────────────────────────────────────────────

    def on_message(self, now: float, before: RoleChange, after: RoleChange, sender: str, message: Message) -> None:
        self._last_contact[sender] = now
        if self._campaign is not None and message["type"] == f"{self._campaign[0]}_response":
            self._votes[sender] = bool(message.get("vote_granted"))
        if message["term"] > before.term and after.term == message["term"]:
            self._saw_newer_term(sender, message, has_led=before.role is Role.LEADER)
        if after.leader not in ("", self._name) and after != before:
            self._campaign = None
            self._decide(
                "raft-follow", {"term": after.term, "leader": after.leader}, _victory(after.leader, after.term)
            )
        self._on_progress(before, after)

    def on_timer(self, now: float, before: RoleChange, after: RoleChange) -> None:
        if before.role is Role.LEADER:
            if after.role is not Role.LEADER:
                self._lost_quorum(now, before.term)
        elif before.leader:
            if not after.leader or after.role is Role.LEADER:
                self._lost_leader(now, before)
        elif self._campaign is not None:
            self._campaign_failed(now, *self._campaign)
        self._on_progress(before, after)

    def on_sent(self, now: float, destination: str, message: Message) -> None:
        if message["type"] in ("pre_vote", "request_vote"):
            self._campaign, self._votes = (message["type"], now), {}
        elif message["type"] == "request_vote_response" and message.get("vote_granted"):
            request = Earlier(destination, _LEADERSHIP, "raft-term", {"term": message["term"]}, "raftos.request_vote")
            self._record(Decision(_VOTE, "raft-vote", {"term": message["term"], "candidate": destination}, (request,)))

    def on_log(self, now: float, term: int, commit: int, last: int, matches: Callable[[], Mapping[str, int]]) -> None:
        """Notes where a leader's log stands. Only its first commit, a stall and the end of one are recorded."""
        awaited, since = self._awaited
        if commit + 1 != awaited or commit == last:
            self._awaited = (commit + 1, now)
        if self._commit_cause is not None and 0 < awaited <= commit:
            members = sorted([self._name, *(peer for peer, index in matches().items() if index >= commit)])
            facts = {"term": term, "index": commit, "members": members, "stalled": self._is_stalled}
            self._decide("raft-commit", facts, self._commit_cause)
            self._commit_cause, self._is_stalled = None, False
        elif commit + 1 == awaited <= last and not self._is_stalled and now - since >= self._election / 2:
            missing = [peer for peer, index in matches().items() if index < awaited]
            silences = [Silence(peer, f"{_APPEND}*", round(now - since, 3)) for peer in missing]
            self._wait("raft-no-commit", {"index": awaited, "missing": missing}, *silences)
            self._commit_cause, self._is_stalled = Earlier("", _LEADERSHIP, "raft-no-commit"), True

    # ── decisions ────────────────────────────────────────────────────────────────────────────────────────────

    def _on_progress(self, before: RoleChange, after: RoleChange) -> None:
        if after.role is not Role.FOLLOWER and after.term > before.term:
            self._wait_for_leader(self._decide("raft-term", {"term": after.term}, self._cause))
        if after.role is Role.LEADER and before.role is not Role.LEADER:
            voters = [peer for peer in self._peers if self._votes.get(peer)]
            vote = {"term": after.term, "candidate": self._name}
            votes = [Earlier(peer, _VOTE, "raft-vote", vote, "raftos.request_vote_response") for peer in voters]
            self._commit_cause = self._decide("raft-won", {"term": after.term, "voters": voters}, self._cause, *votes)
            self._campaign, self._awaited, self._is_stalled = None, (0, 0.0), False

    def _saw_newer_term(self, sender: str, message: Message, *, has_led: bool) -> None:
        self._campaign = None
        facts = {"term": message["term"], "source": sender, "led": has_led}
        if message["type"] == "append_entries":
            self._decide("raft-term", facts, _victory(sender, message["term"]))
        else:
            news = Earlier(sender, _LEADERSHIP, "raft-term", {"term": message["term"]}, "raftos.*")
            self._wait_for_leader(self._decide("raft-term", facts, news))

    def _lost_leader(self, now: float, before: RoleChange) -> None:
        seconds = self._silence_of(before.leader, now)
        facts = {"term": before.term, "leader": before.leader, "seconds": seconds}
        self._wait_for_leader(self._decide("raft-timeout", facts, Silence(before.leader, _APPEND, seconds)))

    def _lost_quorum(self, now: float, term: int) -> None:
        silent = [peer for peer in self._peers if self._silence_of(peer, now) >= self._election / 2]
        silences = [Silence(peer, f"{_APPEND}*", self._silence_of(peer, now)) for peer in silent]
        facts = {"term": term, "silent": silent or list(self._peers), "seconds": self._election}
        self._wait_for_leader(self._decide("raft-lost-quorum", facts, *silences))

    def _campaign_failed(self, now: float, request: str, since: float) -> None:
        silent = [peer for peer in self._peers if peer not in self._votes]
        facts = {"silent": silent, "refused": [peer for peer in self._peers if self._votes.get(peer) is False]}
        self._campaign = None
        if facts != self._failure:
            self._failure = facts
            silences: list[Trigger] = [Silence(peer, f"raftos.{request}*", round(now - since, 3)) for peer in silent]
            self._wait("raft-no-majority", facts, *(silences or [self._cause]))

    def _silence_of(self, peer: str, now: float) -> float:
        return round(now - self._last_contact.get(peer, now - self._election), 3)

    def _decide(self, rule: str, facts: dict[str, Any], *because: Trigger) -> Earlier:
        self._record(Decision(_LEADERSHIP, rule, facts, because))
        return Earlier("", _LEADERSHIP, rule)

    def _wait(self, rule: str, facts: dict[str, Any], *because: Trigger) -> None:
        self._record(Decision(_LEADERSHIP, rule, facts, because, waits=True))

    def _wait_for_leader(self, cause: Trigger) -> None:
        self._cause, self._failure = cause, {}
        self._wait("raft-no-leader", {}, cause)


def _victory(leader: str, term: int) -> Earlier:
    return Earlier(leader, _LEADERSHIP, "raft-won", {"term": term}, _APPEND)
