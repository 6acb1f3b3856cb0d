"""Keys as raftos registers, and reads and transactions on them. Pure.

A transaction is evaluated on the current registers, and gives a command that writes the result. When the command is
applied, the registers may have changed.

A register is [text, "create mod version"]. Text None means that the key was deleted, as raftos cannot remove registers.
A byte 0x0A in a record breaks the log of raftos, so bytes are stored as latin-1 text and versions as decimal text; as a
number, version 10 would be such a byte. What still breaks it: a line feed in a value, and texts of 266 or 2,570 bytes.
"""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from store.client.requests import update_rows
from store.mvcc import transactions
from store.mvcc.rows import DELETE, PREV, PUT, KeyRow, Row
from store.mvcc.space import Dump, Space
from store.mvcc.values import KeyValue

Register = list[Any]
Content = Mapping[str, Register]
"""The registers by name, as in the state machine of raftos."""


class Command(NamedTuple):
    """`writes`: registers to write, possibly none. `answer`: the answer to the request after the command is applied."""

    writes: dict[str, Register]
    answer: Any


def name_of(key: bytes) -> str:
    return key.decode("latin-1")


def register_of(kv: KeyRow) -> Register:
    key, value, create, mod, version, _ = kv
    return [value.decode("latin-1") if version else None, f"{create} {mod} {version}"]


def row_of(name: str, register: Register) -> KeyRow:
    """The row of a key; version 0 if it was deleted."""
    text, numbers = register
    create, mod, version = (int(number) for number in numbers.split())
    return (name.encode("latin-1"), (text or "").encode("latin-1"), create, mod, version, 0)


def newest(content: Content) -> int:
    """The revision of the last write, 1 without any."""
    return max((row_of(name, register)[3] for name, register in content.items()), default=1)


def space_of(content: Content, revision: int) -> Space:
    """A key space with the registers, readable at `revision` only, since registers have no history."""
    found = (row_of(name, content[name]) for name in sorted(content))
    return Space.load(Dump(revision, revision, [kv for kv in found if kv[4]], ()))


def put(content: Content, body: Sequence[Any], now: int, next: int) -> Command:
    """Evaluate a validated store.put. `now`: the current revision; `next`: that of the write. StatusError as
    `transactions.run`."""
    row = (PUT, *body[2:])
    writes, revision, _, ((_, prev),) = _run(content, ((), (row,), ()), now, next)
    return Command(writes, (revision, prev) if row[4] & PREV else revision)


def delete(content: Content, body: Sequence[Any], now: int, next: int) -> Command:
    """Evaluate a validated store.delete."""
    writes, revision, _, ((_, count, gone),) = _run(content, ((), ((DELETE, *body[2:]),), ()), now, next)
    return Command(writes, (revision, count, gone))


def txn(content: Content, body: Sequence[Any], now: int, next: int) -> Command:
    """Evaluate a validated store.txn."""
    writes, *answer = _run(content, (body[2], body[3], body[4]), now, next)
    return Command(writes, answer)


def update(content: Content, body: Sequence[Any], now: int, next: int) -> Command:
    """Evaluate a validated store.update."""
    writes, revision, succeeded, responses = _run(content, update_rows(body), now, next)
    if succeeded:
        return Command(writes, revision)
    found = responses[0][2] if responses else ()
    return Command(writes, (revision, found[0] if found else None))


def _run(content: Content, request: tuple[Sequence[Row], ...], now: int, next: int) -> tuple[Any, ...]:
    """(writes, revision, succeeded, responses). Without writes the revision is `now`."""
    compares, success, failure = request
    space = space_of(content, now)
    answer = transactions.run(space, compares, success, failure)
    if space.revision == now:
        return ({}, *answer)
    if next != now + 1:
        space = space_of(content, next - 1)
        answer = transactions.run(space, compares, success, failure)
    writes = {name_of(kv[0]): register_of(kv) for kv, _ in space.rows_since(next)}
    return (writes, *answer)


def key_values(writes: Content) -> list[KeyValue]:
    return [KeyValue._make(row_of(name, register)) for name, register in writes.items()]
