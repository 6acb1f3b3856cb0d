"""The messages of a run with one row for each sending, as the table `messages` and the user's own checks get them."""

from collections.abc import Iterator
from itertools import groupby
from operator import attrgetter
from typing import Literal, NamedTuple

from capstan.history.bodies import body_size
from capstan.history.run import Run
from capstan.report.messages import Message, match_in_parts, match_messages
from cluster.base.files.spool import Spool, Spooling
from cluster.journal.records import SEND

_PART = 65_536
"""The records of a long run are matched in parts of this size."""
_SPOOLING: Spooling[Message] = Spooling(lambda message: "", in_memory=_PART, block=8192)


class MessageRow(NamedTuple):
    """The names of these fields are public (docs/reference/data.md)."""

    time: float
    sender: str
    receiver: str
    kind: str
    bytes: int | None
    outcome: Literal["delivered", "lost", "unknown"]
    arrived: float | None
    copies: int
    fault: str
    reason: str
    id: int
    answers: int | None


def message_rows(run: Run) -> Iterator[MessageRow]:
    """Yields them in the order in which they were sent."""
    faults = {rule: fault for fault in run.strikes for rule in (*fault.rules, *fault.passing_rules)}
    for _, group in groupby(_in_order(run), attrgetter("src", "boot", "id")):
        first, *others = group
        route = first.sent, first.src, first.dst, first.kind, _size(first, run.meta.world)
        ids = first.id, first.corr or None
        if not first.fate:
            copies = sum(not copy.fate for copy in others)
            yield MessageRow(*route, "delivered", first.arrived, copies, "", "", *ids)
        elif first.arrived is None:
            yield MessageRow(*route, "unknown", None, 0, "", "", *ids)
        elif fault := faults.get(first.fate):
            yield MessageRow(*route, "lost", None, 0, fault.id, fault.name, *ids)
        else:
            yield MessageRow(*route, "lost", None, 0, "", first.fate, *ids)


def _size(message: Message, world: str) -> int | None:
    if not message.sender_logged:
        return None
    head = message.sent, message.lamport, message.src, message.boot, SEND
    return body_size((*head, message.kind, message.dst, message.id, message.corr, message.size), world)


def _in_order(run: Run) -> Iterator[Message]:
    """A long journal is matched from its end, so its parts wait in a temporary file until the first one is known."""
    if run.meta.world != "sim" or not isinstance(run.records, Spool):
        yield from match_messages(run.records)
        return
    waiting, parts = Spool(_SPOOLING), []
    for part in match_in_parts(run.records, _PART):
        parts.append(slice(len(waiting), len(waiting) + len(part)))
        waiting.recent += part
        waiting.spill()
    for places in reversed(parts):
        yield from waiting[places]
