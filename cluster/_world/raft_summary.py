"""What a journal keeps of each of Raft's messages: its term, its index and its answer, but never an entry's data.

The bodies are those of store/codec.py. The numbers follow the ten fields of a `send` record.
"""

from __future__ import annotations

from typing import Any, Final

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


def raft_summary(kind: str, body: Any) -> tuple[Any, ...]:
    """Returns the values of the kind's `SUMMARY_FIELDS`, or nothing if the body is not one of Raft's."""
    if type(body) is not tuple:
        return ()
    if kind == "raft.append":
        if len(body) != 6 or type(body[5]) is not list:
            return ()
        return (body[0], body[1], body[2], body[3], len(body[5]))
    return body[: len(SUMMARY_FIELDS[kind])]


def summary_of(record: tuple[Any, ...]) -> dict[str, int]:
    """Returns the numbers of a `send` record by name. Other kinds, and records of earlier releases, have none."""
    return dict(zip(SUMMARY_FIELDS.get(record[5], ()), record[10:], strict=False))
