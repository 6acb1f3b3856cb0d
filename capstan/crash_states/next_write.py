"""The write that a pod has to take after its recovery, and how a read shows it after a restart, for each workload.

The scenario's checks do not judge this write, since they take a history to end with its final reads."""

import itertools
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from capstan.checkers.clients.acknowledged import is_acknowledged_write
from capstan.checkers.validity.own_clients import values_read, values_written
from capstan.history.record import Operation
from capstan.workloads.own.data_types import OWN_TYPES
from capstan.workloads.own.final import REDELIVERY, Ask
from capstan.workloads.own.operations import Request

Seen = Sequence[Any]
"""The values, elements or balances that a read of one key has returned."""


class _Rule(NamedTuple):
    """`request` gets a key, an unused number and what the key has. `is_kept` gets what the key had, that number and
    what it has after the restart. A write may take `delay` seconds to show."""

    request: Callable[[str, int, Seen], Request]
    is_kept: Callable[[Seen, int, Seen], bool]
    delay: float = 0.0


def _has_it(before: Seen, number: int, after: Seen) -> bool:
    return number in after


def _has_it_too(before: Seen, number: int, after: Seen) -> bool:
    return {*before, number} - {None} <= set(after)


def _accounts(balances: Seen) -> tuple[int, int]:
    """Returns the richest account and another one."""
    richest = max(range(len(balances)), key=lambda account: balances[account] or 0)
    return richest, (richest + 1) % len(balances)


def _has_arrived(before: Seen, number: int, after: Seen) -> bool:
    _, receiver = _accounts(before)
    return (after[receiver] or 0) > (before[receiver] or 0)


_SWAP = _Rule(lambda key, number, seen: Request("cas", key, (seen[0], number)), _has_it)
RULES: Mapping[str, _Rule] = {
    "register": _Rule(lambda key, number, seen: Request("write", key, number), _has_it),
    "rw-register": _Rule(lambda key, number, seen: Request("rw-txn", "", (("w", key, number),)), _has_it),
    "append": _Rule(lambda key, number, seen: Request("txn", "", (("append", key, number),)), _has_it_too),
    "set": _Rule(lambda key, number, seen: Request("add", key, number), _has_it_too),
    "queue": _Rule(lambda key, number, seen: Request("enqueue", key, number), _has_it, REDELIVERY),
    "log": _Rule(lambda key, number, seen: Request("send", key, number), _has_it_too, REDELIVERY),
    "bank": _Rule(lambda key, number, seen: Request("transfer", key, (*_accounts(seen), 1)), _has_arrived),
    "counter": _Rule(
        lambda key, number, seen: Request("add", key, 1), lambda before, number, after: after[0] > before[0]
    ),
    "unique-ids": _Rule(
        lambda key, number, seen: Request("generate", key), lambda before, number, after: len(set(after)) == len(after)
    ),
}


def next_write(type: str, history: Sequence[Operation]) -> NextWrite | None:
    """Returns the write that follows one workload's history, or None if no write is known that its client performs."""
    last = next(filter(is_acknowledged_write, reversed(history)), None)
    if last is None or type not in RULES:
        return None
    return NextWrite(type, last, history)


class NextWrite:
    """A write like the `last` acknowledged one, and to the same key, since a client need not know any other."""

    def __init__(self, type: str, last: Operation, history: Sequence[Operation]) -> None:
        self._type, self._rule = type, _SWAP if last.kind == "cas" else RULES[type]
        self.key = last.key or next(values_written(last.kind, last.key, last.value))[0]
        self.delay = self._rule.delay
        written = [value for o in history for _, value in values_written(o.kind, o.key, o.value)]
        self._numbers = itertools.count(1 + max((value for value in written if isinstance(value, int)), default=0))
        self._most_reads = 3 * len(written) + 10
        self._ids = [o.result for o in history if (o.kind, o.key, o.outcome) == ("generate", self.key, "ok")]
        self._number = 0
        self._before: Seen = ()

    async def request(self, ask: Ask) -> Request:
        """Returns a new request for each try, since an earlier one of unknown outcome may have taken effect."""
        self._number, self._before = next(self._numbers), await self._read(ask)
        return self._rule.request(self.key, self._number, self._before)

    def answered(self, request: Request, result: Any) -> None:
        if request.kind == "generate":
            self._ids.append(result)

    async def is_kept(self, ask: Ask) -> bool:
        return self._rule.is_kept(self._before, self._number, await self._read(ask))

    async def _read(self, ask: Ask) -> Seen:
        """Makes the key's final read. Of a source of IDs, it returns all that it has ever given."""
        seen: list[Any] = []

        async def noting(request: Request) -> Any:
            result = await ask(request)
            self.answered(request, result)
            seen.extend(value for _, value in values_read(request.kind, request.key, result))
            return result

        read = OWN_TYPES[self._type].read_finally
        assert read is not None
        await read(noting, self.key, self._most_reads)
        return [*self._ids, *seen]
