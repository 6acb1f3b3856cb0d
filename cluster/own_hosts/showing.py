"""Turns the calls of `Host.show` during one boot into the differences that the journal records.

A program may call it after every message, with a log of a thousand entries. So the values are kept only as msgpack's
bytes, and a call that changes nothing costs one packing and one comparison. A list that has only grown is recognised by
its bytes too, and only its new items are unpacked.
"""

from collections.abc import Mapping
from typing import Any

import msgpack

from cluster.base.errors import UsageError
from cluster.bus import wire
from cluster.journal.shown_states import UP, Difference, difference_of
from cluster.own_hosts.guard import Guard

LARGEST_STATE = 1 << 20
MOST_LEVELS = 32
_LONGEST_NAME = 60
_LIST_HEADS = {**dict.fromkeys(range(0x91, 0xA0), 1), 0xDC: 3, 0xDD: 5}
"""The bytes before the items of a list that is not empty, by its first byte."""
_REMEDY = "use None, booleans, numbers, text, bytes, lists, sets, and dicts whose keys are text or numbers"


class OwnState:
    """The values that one boot has shown."""

    def __init__(self) -> None:
        self._pack = msgpack.Packer(use_bin_type=True, default=_as_list).pack
        self._packed: dict[str, bytes] = {}
        self._has_begun = False

    def update(self, values: Mapping[str, Any]) -> Difference | None:
        """Returns the difference to record, or None if there is none. After a UsageError, nothing has changed."""
        changed = {}
        for name, value in values.items():
            try:
                data = self._pack(value)
            except (TypeError, ValueError, OverflowError) as error:
                raise UsageError(f"{name} cannot be shown: {error}", remedy=_REMEDY) from None
            if data != self._packed.get(name):
                changed[name] = data
        if self._has_begun and not changed:
            return None
        packed = {**self._packed, **changed}
        _check_size(packed)
        difference: dict[str, dict[str, Any]] = {}
        for name, data in changed.items():
            for part, content in self._difference(name, data, values[name]).items():
                difference.setdefault(part, {}).update(content)
        is_first, self._has_begun, self._packed = not self._has_begun, True, packed
        return difference if difference or is_first else None

    def _difference(self, name: str, data: bytes, value: Any) -> Difference:
        before = self._packed.get(name)
        if before is None:
            _check_name(name)
            return {"set": {name: _unpacked(name, data)}}
        if data[0] in _LIST_HEADS and before[0] in _LIST_HEADS:
            head, old_head = _LIST_HEADS[data[0]], _LIST_HEADS[before[0]]
            if data.startswith(before[old_head:], head):
                length = int.from_bytes(before[1:old_head]) or before[0] - 0x90
                new_head = b"\xdd" + (len(value) - length).to_bytes(4)
                items = _unpacked(name, new_head + data[head + len(before) - old_head :])
                return {"edit": {name: {"at": length, "cut": 0, "put": items}}}
        return difference_of({name: wire.unpack(before)}, {name: _unpacked(name, data)})


def _as_list(value: Any) -> Any:
    if isinstance(value, set | frozenset):
        return Guard.in_order(set(value))
    if isinstance(value, int):
        raise OverflowError("a number has more than 64 bits")
    raise TypeError(f"it has a value of the type {type(value).__name__}")


def _unpacked(name: str, data: bytes) -> Any:
    try:
        value = wire.unpack(data)
    except wire.WireError:
        raise UsageError(f"{name} cannot be shown: a dict has a tuple or a set as a key", remedy=_REMEDY) from None
    if wire.nests_deeper(value, data, MOST_LEVELS):
        text = f"{name} has more than {MOST_LEVELS} levels of lists and dicts"
        raise UsageError(text, remedy="show a chain of items as one list")
    return value


def _check_name(name: str) -> None:
    if name == UP:
        raise UsageError(f"`{UP}` is set by Capstan, and says whether the host runs", remedy="choose another name")
    if not name.isidentifier() or len(name) > _LONGEST_NAME:
        remedy = f"use up to {_LONGEST_NAME} letters, digits and `_`, and begin with a letter"
        raise UsageError(f"{name[: 2 * _LONGEST_NAME]!r} is no name for a shown value", remedy=remedy)


def _check_size(packed: Mapping[str, bytes]) -> None:
    size = sum(map(len, packed.values())) + sum(map(len, packed))
    if size > LARGEST_STATE:
        largest = max(packed, key=lambda name: len(packed[name]))
        remedy = f"show at most {LARGEST_STATE:,}, such as only the length or the end of {largest}"
        raise UsageError(f"this state has {size:,} bytes", remedy=remedy)
