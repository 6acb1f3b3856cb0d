"""Puts keys, values and log entries into a few characters, for the states that members show.

A value is shown whole or not at all, because the filter of secrets would not recognise a part of one. The values of
Kubernetes' objects are never shown.
"""

from typing import Any

from cluster.bus.wire import unpack
from store.mvcc.rows import DELETE, PUT, TXN
from store.raft.messages import CONFIGURATION, Entry
from store.server.commands import ALARM, COMPACT, GRANT, QUOTA, REVOKE, UPDATE

LONGEST_KEY, LONGEST_VALUE = 60, 20
_MOST_OPERATIONS = 3
_OBJECTS = b"/registry/"
_WORDS = {
    TXN: "transaction",
    COMPACT: "compact",
    GRANT: "lease",
    REVOKE: "end of lease",
    ALARM: "alarm",
    QUOTA: "quota",
}


def key_text(key: bytes) -> str:
    return _text(key, LONGEST_KEY)


def value_text(key: bytes, value: bytes) -> str:
    return _text(value, 0 if key.startswith(_OBJECTS) else LONGEST_VALUE)


def write_text(key: bytes, value: bytes | None) -> str:
    """Returns "x=1", or "delete x" for the value None."""
    return f"delete {key_text(key)}" if value is None else f"{key_text(key)}={value_text(key, value)}"


def entry_text(entry: Entry) -> str:
    if entry.kind == CONFIGURATION:
        return "members"
    if not entry.data:
        return "no-op"
    operations = unpack(entry.data)
    if len(operations) > _MOST_OPERATIONS:
        return f"{len(operations)} writes"
    return ", ".join(map(_operation_text, operations))


def _operation_text(operation: Any) -> str:
    code, _client, _serial, *fields = operation
    if code == PUT:
        return write_text(fields[0], fields[1])
    if code == UPDATE:
        return write_text(fields[0], fields[2])
    if code == DELETE:
        return write_text(fields[0], None) + ("" if fields[1] is None else " and on")
    return _WORDS[code]


def _text(data: bytes, longest: int) -> str:
    if len(data) <= longest:
        text = data.decode(errors="replace")
        if text.isprintable() and "\N{REPLACEMENT CHARACTER}" not in text:
            return text
    return f"({len(data)} bytes)"
