"""A record of a journal as text, with the body of its message on a second line."""

from collections.abc import Callable
from dataclasses import dataclass

from cluster.bus.message_filter import MessageFilter
from cluster.journal.records import DELIVER, SEND, Record
from cluster.journal.text import format_record, timestamp

WIDTH = 1000
"""A body is cut after this many characters, unless the user asks for all."""
BodyOf = Callable[[str, int], str]
"""Returns the masked body of a message by its sender and id, or why it is left out, or ""."""


@dataclass(frozen=True, slots=True)
class Lines:
    wanted: MessageFilter
    body_of: BodyOf | None = None
    is_whole: bool = False
    clock: Callable[[float], str] = timestamp

    def of(self, record: Record) -> str:
        line, body = format_record(record, self.clock), self._body(record)
        if not body:
            return line
        return f"{line}\n    {body if self.is_whole else shortened(body)}"

    def _body(self, record: Record) -> str:
        if self.body_of is None:
            return ""
        if record[4] == SEND and record[9]:  # a refused connection has carried no bytes
            return self.body_of(record[2], record[7])
        if record[4] == DELIVER and not self.wanted.has_pair(record[6], record[2]):  # else it stood at its sending
            return self.body_of(record[6], record[8])
        return ""


def shortened(body: str, width: int = WIDTH) -> str:
    if len(body) <= width:
        return body
    return f"{body[:width]} ... ({len(body) - width} more characters with --bodies)"
