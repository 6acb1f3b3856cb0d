"""A step lets time pass until the next message arrives, the next decision is made, or some seconds are over.

Two further steps let a user see messages while they are under way. One goes to the next sending. The other lets the
hosts finish their *reaction* to what has just happened, such as a sync and a reply, but lets no message arrive.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from cluster.bus.message_filter import MessageFilter
from cluster.journal.decisions.values import DECISION
from cluster.journal.records import DELIVER, SEND, Record
from cluster.journal.shown_states import STATE

MESSAGE, DECISIONS, SECONDS, SENDING, REACTION = "message", "decision", "seconds", "sending", "reaction"
OF_DECISIONS = (DECISION, "role", STATE)
"""A change of a shown state counts too, since many programs record no decisions."""


@dataclass(frozen=True, slots=True)
class Step:
    """A step of the time, which ends at `until` at the latest. `wanted` chooses messages, or hosts that decide."""

    to: str
    until: float
    wanted: MessageFilter

    def found_in(self, records: Sequence[Record], hosts: Collection[str]) -> list[Record]:
        """Returns the records that end the step. Those of programs, such as the live page, are not among `hosts`."""
        return [record for record in records if record[2] in hosts and self._is_sought(record, hosts)]

    def _is_sought(self, record: Record, hosts: Collection[str]) -> bool:
        if self.to == MESSAGE and record[4] == DELIVER:
            return record[6] in hosts and self.wanted.has_message(record[6], record[2], record[5])
        if self.to == SENDING and record[4] == SEND:
            return record[6] in hosts
        return self.to == DECISIONS and record[4] in OF_DECISIONS and self.wanted.has_host(record[2])
