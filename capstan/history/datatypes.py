"""Tells from a history that stands alone which data type each operation is on, since `add` and `read` serve several."""

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from capstan.history.record import Operation
from capstan.history.shapes import READS, WHOLE, Shape

KINDS_OF = {
    "set": ("add", "read"),
    "counter": ("add", "read"),
    "bank": ("init", "transfer", "read"),
    "queue": ("enqueue", "dequeue", "drain"),
    "lock": ("acquire", "release", "keepalive"),
    "unique-ids": ("generate",),
    "rw-register": ("rw-txn",),
    "log": ("send", "poll", "commit", "committed", "log-txn", "assign", "subscribe"),
}
"""The data types, named like their workloads, each with its kinds of operations."""


class Misfit(NamedTuple):
    """An operation whose `field` has a shape that its data type does not allow."""

    operation: Operation
    datatype: str
    field: str
    shape: Shape

    def sentence(self) -> str:
        what = f"the {self.field} of a {self.datatype}'s {self.operation.kind}"
        return f"{what} must be {self.shape.words}, not {getattr(self.operation, self.field)!r:.200}"


def _types_of_keys(history: Sequence[Operation]) -> dict[str, str]:
    """Returns "set", "counter", "bank" or "other" for each key that is more than read."""
    of_kind = {"add": "set", "init": "bank", "transfer": "bank"}
    types: dict[str, str] = {}
    numbers = Counter[str]()
    for o in history:
        if o.kind in of_kind:
            types[o.key] = of_kind[o.kind]
        elif o.kind != "read" or o.asks_service:
            types.setdefault(o.key, "other")
        elif o.result is not None:
            numbers[o.key] += 1 if type(o.result) is int else -1
    return {key: "counter" if found == "set" and numbers[key] > 0 else found for key, found in types.items()}


def datatypes_in(history: Sequence[Operation]) -> list[str]:
    kinds = {o.kind for o in history}
    read = set(_types_of_keys(history).values()) if kinds & {"add", "init", "transfer"} else ()
    return [name for name, own in KINDS_OF.items() if (name in read if name in READS else kinds.intersection(own))]


def operations_on(datatype: str, history: Sequence[Operation]) -> list[Operation]:
    """Returns the operations on this data type. A key that is only read counts, unless others have another type."""
    kinds = KINDS_OF[datatype]
    if datatype not in READS:
        return [o for o in history if o.kind in kinds]
    types = _types_of_keys(history)
    present = set(types.values())
    wanted = {datatype} if datatype in present or datatype == "bank" else {"set", "counter"}
    unwritten = datatype if present <= wanted else "other"
    return [o for o in history if o.kind in kinds and types.get(o.key, unwritten) in wanted]


def balances_of(read: Operation) -> dict[Any, Any]:
    """Returns a bank's balances by account. Own clients list them, and Jepsen's answer with a map."""
    rows = read.result
    if not rows or not isinstance(rows[0], tuple):
        return dict(enumerate(rows))
    return {int(name) if type(name) is str and name.isdecimal() else name: balance for name, balance in rows}


def first_misfit(datatype: str, operations: Iterable[Operation]) -> Misfit | None:
    for o in operations if datatype in READS else ():
        if o.kind == "read" and o.outcome == "ok" and not READS[datatype].fits(o.result):
            return Misfit(o, datatype, "result", READS[datatype])
        if datatype == "counter" and o.kind == "add" and not WHOLE.fits(o.value):
            return Misfit(o, datatype, "value", WHOLE)
    return None
