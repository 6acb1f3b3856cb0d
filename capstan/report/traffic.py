"""Counts of messages and bytes by kind and by link, and of messages for each operation of a client."""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from capstan.history.record import Operation
from capstan.report.messages import Message

SUFFIXES = (".many.reply", ".many", ".reply", ".items", ".item", ".ping")


@dataclass(slots=True)
class Count:
    """`sent` messages with `bytes` in total, of which so many were `delivered` or `dropped`. `copies`: repeated
    deliveries."""

    sent: int = 0
    bytes: int = 0
    delivered: int = 0
    dropped: int = 0
    copies: int = 0

    def add(self, message: Message) -> None:
        if message.copy:
            self.copies += message.fate == ""
            return
        self.sent += 1
        self.bytes += message.size
        self.delivered += message.fate == ""
        self.dropped += message.fate != "" and message.arrived is not None

    def take(self, other: Count) -> None:
        self.sent += other.sent
        self.bytes += other.bytes
        self.delivered += other.delivered
        self.dropped += other.dropped
        self.copies += other.copies


@dataclass(slots=True)
class Traffic:
    """Counts by kind, by link (sender, receiver), and by family, the first word of the kind. `why`: lost messages by
    fault rule or reason. `operations`: of clients; `answered`: so many of them."""

    total: Count = field(default_factory=Count)
    kinds: dict[str, Count] = field(default_factory=dict)
    links: dict[tuple[str, str], Count] = field(default_factory=dict)
    families: dict[str, Count] = field(default_factory=dict)
    why: Counter[str] = field(default_factory=Counter)
    operations: int = 0
    answered: int = 0

    def per_operation(self, count: int) -> float | None:
        """`count` divided by the answered operations; None if there are none."""
        return count / self.answered if self.answered else None


def family(kind: str) -> str:
    """The first word of a kind: "raft" for raft.append-reply, "store" for store.txn.many."""
    return kind.partition(".")[0]


def traffic(messages: Iterable[Message], operations: Iterable[Operation] = ()) -> Traffic:
    found = Traffic()
    for operation in operations:
        found.operations += 1
        found.answered += operation.outcome == "ok"
    counts: dict[tuple[str, str, str], Count] = {}
    for message in messages:
        place = (message.kind, message.src, message.dst)
        count = counts.get(place)
        if count is None:
            count = counts[place] = Count()
        count.add(message)
        if message.fate and message.arrived is not None:
            found.why[message.fate] += 1
    for (kind, src, dst), count in counts.items():
        found.total.take(count)
        found.kinds.setdefault(kind, Count()).take(count)
        found.links.setdefault((src, dst), Count()).take(count)
        found.families.setdefault(family(kind), Count()).take(count)
    return found


def ranked(counts: Mapping[str, Count]) -> list[tuple[str, Count]]:
    """Sorted by messages sent, most first, then by name."""
    return sorted(counts.items(), key=lambda item: (-item[1].sent, item[0]))
