"""What a journal keeps of each of Raft's messages: its term, its index and its answer, but never an entry's data.

The bodies are those of store/codec.py. The numbers are in a note just before the `send` record, since programs rely on
the ten fields of that.
"""

from collections.abc import Iterable, Iterator
from typing import Any, Final

from cluster.journal.records import RAFT, SEND, Record

SUMMARY_FIELDS: Final[dict[str, tuple[str, ...]]] = {
    "raft.append": ("term", "prev_index", "prev_term", "commit", "entries"),
    "raft.append-reply": ("term", "index", "rejected"),
    "raft.prevote": ("term", "last_index", "last_term"),
    "raft.prevote-reply": ("term", "granted"),
    "raft.vote": ("term", "last_index", "last_term"),
    "raft.vote-reply": ("term", "granted"),
    "raft.snapshot": ("term", "index", "snap_term"),
    "raft.snapshot-reply": ("term", "index", "offset", "done"),
    "raft.timeout-now": ("term",),
    "raft.refused": ("term", "index"),
}
"""These are the first fields of each body, except that `entries` is a count."""


def raft_summary(kind: str, body: Any) -> list[Any]:
    """Returns the values of the kind's `SUMMARY_FIELDS`, or nothing if the body is not one of Raft's."""
    if type(body) is not tuple:
        return []
    fields: tuple[Any, ...] = body  # compiled code then indexes it directly
    if kind == "raft.append":
        if len(fields) != 6 or type(fields[5]) is not list:
            return []
        return [fields[0], fields[1], fields[2], fields[3], len(fields[5])]
    if kind == "raft.append-reply" and len(fields) >= 3:  # nearly all others, at a third of the cost of a slice
        return [fields[0], fields[1], fields[2]]
    return list(fields[: len(SUMMARY_FIELDS[kind])])


class Summaries:
    """Joins each such note to its `send` record, in a journal that may come in pieces."""

    def __init__(self) -> None:
        self._latest: dict[str, Record] = {}

    def join(self, records: Iterable[Record]) -> Iterator[Record]:
        """Yields the other records, with the numbers after the ten fields of a `send`."""
        for record in records:
            if record[4] == RAFT:
                self._latest[record[2]] = record
                continue
            note = self._latest.pop(record[2], None) if record[4] == SEND else None
            if note is not None and note[1] == record[1]:
                yield (*record, *note[5]["sent"])
            else:
                yield record


def summary_of(record: Record) -> dict[str, int]:
    """Returns the numbers of a joined `send` record by name. Other kinds, and earlier releases, have none."""
    return dict(zip(SUMMARY_FIELDS.get(record[5], ()), record[10:], strict=False))
