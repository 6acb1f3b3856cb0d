"""What the services of a member use of it; `store/member.py` implements it."""

from typing import Protocol

from store.mvcc.lessor import Lessor
from store.server.pending import PendingRead, Proposal
from store.server.state_machine import StateMachine
from store.server.term_guard import TermGuard


class RaftMember(Protocol):
    machine: StateMachine
    """The state as far as this member has applied the log: a serializable read may use it at any time, a linearizable
    one when `read` or `lease_read` serves it."""
    lessor: Lessor
    term_guard: TermGuard
    """The term in which this member leads, and how to refuse a request that is not for it."""
    role_changed_at: float
    """On the loop's clock."""

    def propose(self, proposal: Proposal) -> None:
        """Append the operations to the log; they are answered when they are applied. StatusError NotLeader or
        TooManyRequests at once. The proposal is for the present term and never goes to a later one."""

    def read(self, read: PendingRead) -> None:
        """Serve the read when a majority has confirmed that this member leads (ReadIndex). StatusError NotLeader at
        once."""

    def lease_read(self, read: PendingRead) -> None:
        """Serve the read at once while this member holds a lease (Raft thesis 6.4.1); else as `read`."""

    def schedule_turn(self) -> None:
        """Make the member look at its raft node at the end of the loop's turn: necessary after a call that changes the
        node."""
