"""Collects what the answers in a history say about the content of its logs. `logs.py` describes the operations."""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Sequence
from typing import Any, NamedTuple

from capstan.history.record import Operation

Batch = tuple[str, Sequence[tuple[int, Any]]]
"""A key, with the offsets and messages that one poll has returned for it."""


class Entry(NamedTuple):
    """A message at an offset, according to one answer."""

    key: str
    offset: int
    message: Any
    source: Operation


def sends_of(o: Operation) -> Sequence[tuple[str, int | None, Any]]:
    """Returns the key, the offset if it is known, and the message of each send."""
    if o.kind == "log-txn":
        return [(str(step[1]), step[2], step[3]) for step in o.result or o.value if step[0] == "send"]
    return [(o.key, o.result, o.value)] if o.kind == "send" else ()


def batches_of(o: Operation) -> Sequence[Batch]:
    """Returns what it has polled. A consumer gets messages even in a transaction that then fails."""
    if o.kind == "log-txn":
        return [(str(key), pairs) for step in o.result or () if step[0] == "poll" for key, pairs in step[1]]
    return [(str(key), pairs) for key, pairs in o.result] if o.kind == "poll" and o.outcome == "ok" else ()


class Log:
    """What is known about one key. The dictionaries have the first operation or entry for each message."""

    def __init__(self) -> None:
        self.senders: dict[Any, Operation] = {}
        self.resent: dict[Any, Operation] = {}
        self.committed: dict[Any, Operation] = {}
        """The sends that were acknowledged, or of whose transaction a poll has shown a part."""
        self.polled: dict[Any, Entry] = {}
        self.entries: dict[tuple[int, Any], Entry] = {}
        self.sent: list[Entry] = []
        """The committed sends whose offsets are known, in the order of their calls."""
        self.offsets: list[int] = []

    def next_offset(self, position: int) -> int:
        """Returns the first offset from `position` on that is known to hold a message. There must be one."""
        return self.offsets[bisect_left(self.offsets, position)]

    def add_polled(self, batch: Batch, o: Operation) -> None:
        key, pairs = batch
        for pair in pairs:
            known = self.entries.get(pair)
            if known is None or _rank(o) < _rank(known.source):
                entry = self.entries[pair] = Entry(key, *pair, o)
                if _rank(o) <= _rank(self.polled.get(entry.message, entry).source):
                    self.polled[entry.message] = entry

    def add_committed(self, key: str, offset: int | None, message: Any, o: Operation) -> None:
        self.committed.setdefault(message, o)
        if offset is None and message in self.polled and message not in self.resent:
            offset = self.polled[message].offset
        if offset is not None:
            self.sent.append(Entry(key, offset, message, o))
            if o.outcome == "ok" or (offset, message) not in self.entries:
                self.entries[offset, message] = self.sent[-1]


def _rank(poll: Operation) -> tuple[bool, float]:
    return poll.outcome != "ok", poll.end


def logs_of(history: Sequence[Operation]) -> dict[str, Log]:
    logs: dict[str, Log] = defaultdict(Log)
    for o in history:
        for batch in batches_of(o):
            logs[batch[0]].add_polled(batch, o)
        for key, _, message in sends_of(o):
            log = logs[key]
            if message not in log.senders or log.senders[message].outcome == "fail":
                log.senders[message] = o
            elif o.outcome != "fail":
                log.resent[message] = o
    for o in history:
        sends = sends_of(o)
        if o.outcome == "ok" or (o.outcome == "unknown" and any(m in logs[key].polled for key, _, m in sends)):
            for send in sends:
                logs[send[0]].add_committed(*send, o)
    for log in logs.values():
        log.offsets = sorted({offset for offset, _ in log.entries})
    return dict(logs)
