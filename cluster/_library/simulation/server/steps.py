"""A step lets time pass until the next message arrives, the next decision is made, or some seconds are over."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from cluster._world.decisions.values import DECISION
from cluster._world.journal import DELIVER, Record
from cluster._world.message_filter import MessageFilter

MESSAGE, DECISIONS, SECONDS = "message", "decision", "seconds"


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
        return self.to == DECISIONS and record[4] in (DECISION, "role") and self.wanted.has_host(record[2])
