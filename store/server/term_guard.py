"""Writes are for the leader of one term: which ones a member accepts, and whether its refusal of the others is
definite.

Each write names the term of the leader that it is sent to. Only that leader accepts it, and each message once, since
the bus may repeat one. The refusal of any other is definite if no copy of the message was accepted before and none ever
will be.

None will be: clients know only terms that have had a leader, and no member, and no later boot of the same one, becomes
leader in such a term again (term and vote are on its disk). None was, if this member did not lead in that term, or
remembers the messages of that term. It does not know about terms up to its start, when an earlier boot may have led,
and about those before its last term as leader. Then the refusal is indefinite, and the client asks the present leader
(store.happened). A member that starts with an empty log may have lost a disk, with which it led in any term. It knows
about no term until a leader has taken it in, and then about those from that leader's on.
"""

from typing import Protocol

from cluster.base.errors import StatusError
from store.raft.node import NotLeaderError, Role
from store.raft.state import LEADER
from store.server.sessions import Session


def not_leader(name: str, leader: str, term: int) -> StatusError:
    """`term`: in which `leader` leads; 0: leadership is being transferred to it. Clients will name this term in their
    writes, so it must be one that has had a leader."""
    if not leader:
        return StatusError("NotLeader", f"{name} knows no leader")
    details = {"leader": leader, "term": term} if term else {"leader": leader}
    if leader == name:
        return StatusError("NotLeader", f"{name} leads in term {term}, and the request names another", details)
    return StatusError("NotLeader", f"{name} does not lead, {leader} does", details)


class NodeView(Protocol):
    @property
    def role(self) -> Role: ...
    @property
    def term(self) -> int: ...
    @property
    def leader(self) -> str: ...


class TermGuard:
    """`forgotten_term`: up to this term it is not known which writes were accepted. `term`: the last in which this
    member became leader; 0: none since its start."""

    def __init__(self, name: str, node: NodeView, recovered: int, *, is_blank: bool = False) -> None:
        self._is_blank = is_blank
        self.forgotten_term = recovered
        self.term = 0
        self._name = name
        self._node = node
        self._messages: dict[tuple[str, int], Session] = {}
        """Those of this term, by (sender, its boot)."""

    def admit(self, term: int) -> None:
        """Notes that the log has got entries, or a snapshot, from the leader of this term."""
        if self._is_blank:
            self._is_blank, self.forgotten_term = False, term - 1

    def start_term(self, term: int) -> None:
        self.admit(term)
        self.forgotten_term = max(self.forgotten_term, self.term)
        self.term = term
        self._messages = {}

    def is_duplicate(self, src: str, boot: int, id: int) -> bool:
        """Is it the second copy of a message? Only the first one is answered. A message older than the last 1,024 of
        its sender counts as a copy too: it gets no answer, which is always safe."""
        seen = self._messages.get((src, boot))
        if seen is None:
            seen = self._messages[src, boot] = Session(0, set())
        return not seen.mark_seen(id)

    def leading_term(self) -> int | None:
        """None if this member does not lead."""
        return self._node.term if self._node.role is LEADER else None

    def require_leader(self) -> int:
        """The term in which this member leads. StatusError NotLeader."""
        if self._node.role is not LEADER:
            raise self.not_leader()
        return self._node.term

    def check(self, named: int) -> None:
        """StatusError as `reject`, unless this member leads in the term that the message names."""
        if named != self.leading_term():
            raise self.reject(named)

    def reject(self, named: int) -> StatusError:
        """For the first copy of a message that names that term: NotLeader; or Dropped, which is indefinite, if another
        copy may have been accepted in a term that this member has forgotten."""
        error = self.not_leader()
        if named == 0 or (named > self.forgotten_term and not self._is_blank):
            return error
        text = f"{self._name} may have accepted it in term {named}, of which it remembers nothing"
        return StatusError("Dropped", text, error.details)

    def not_leader(self) -> StatusError:
        return not_leader(self._name, self._node.leader, self._node.term)

    def to_status_error(self, error: NotLeaderError) -> StatusError:
        """During a leadership transfer the new leader has no term yet."""
        known = error.leader == self._node.leader
        return not_leader(self._name, error.leader, self._node.term if known else 0)
