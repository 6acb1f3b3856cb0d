"""The bodies of a run's messages: their sizes in both worlds, and the bodies that a simulated run keeps.

A journal has no bodies, and most simulated runs need none, because a replay sends the same again. But a replay never
executes the user's code, which may be a stranger's or have changed since. So a run with such code keeps its bodies.
"""

from collections.abc import Callable, Collection
from typing import Any

from cluster.bus.wire import encode, unpack
from cluster.journal.records import Record

MOST_KEPT = 64 << 20
"""Bytes that the bodies of one run may take. It keeps the latest, since a run often ends soon after its mistake."""
_OVERHEAD = 300
"""Python needs this many bytes to keep one more body with its record."""
_SERVERS = ("store-", "apiserver-")

Body = tuple[Record, bytes]
"""The record of a sending, and the packed body of that message."""


def body_size(sent: Record, world: str) -> int:
    """Returns the bytes of the packed body. Real processes record the size of the whole frame instead."""
    _, lamport, sender, boot, _, kind, receiver, id, answers, size = sent[:10]
    if world == "sim" or not size:
        return int(size)
    header = len(encode(kind, sender, receiver, boot, id, answers, 0.0, lamport, None)) - 1
    return max(1, int(size) - header)


def is_own_message(sender: str, receiver: str, added: Collection[str]) -> bool:
    """Returns whether the user's code has made or read the body itself. `added` are the kinds of the user's hosts."""
    if sender.startswith(_SERVERS) or receiver.startswith(_SERVERS):
        return False
    return sender.rpartition("-")[0] in added or receiver.rpartition("-")[0] in added


def _escaped(data: bytes) -> str:
    return data.decode(errors="backslashreplace")


def as_json_data(packed: bytes, as_text: Callable[[bytes], str] = _escaped) -> Any:
    """Returns an own body as JSON can have it. Bytes become text, by default with an escape for what is no UTF-8."""
    return _without_bytes(unpack(packed), as_text)


def _without_bytes(value: Any, as_text: Callable[[bytes], str]) -> Any:
    if isinstance(value, dict):
        return {_without_bytes(key, _escaped): _without_bytes(inner, as_text) for key, inner in value.items()}
    if isinstance(value, list):
        return [_without_bytes(item, as_text) for item in value]
    if isinstance(value, bytes):
        return as_text(value)
    return value if isinstance(value, str | int | float | None) else repr(value)


class KeptBodies:
    """Collects bodies within `MOST_KEPT`. Those of Capstan's components go first, and then the oldest own ones."""

    def __init__(self, added: Collection[str]) -> None:
        self.bodies: list[Body] = []
        self._added = added
        self._size = 0

    def add(self, sent: Record, packed: bytes) -> None:
        self.bodies.append((sent, packed))
        self._size += len(packed) + _OVERHEAD
        if self._size > MOST_KEPT:
            self._make_room()

    def _make_room(self) -> None:
        """Frees a quarter at once, so that the time for each message stays constant."""
        for spares_own in (True, False):
            kept = []
            for sent, packed in self.bodies:
                is_spared = spares_own and is_own_message(sent[2], sent[6], self._added)
                if is_spared or self._size <= MOST_KEPT * 3 // 4:
                    kept.append((sent, packed))
                else:
                    self._size -= len(packed) + _OVERHEAD
            self.bodies = kept
