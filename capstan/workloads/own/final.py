"""Reads what is left of a workload's data after healing, through all of its clients side by side."""

import asyncio
from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable, Hashable, Sequence
from contextlib import suppress
from typing import Any

from capstan.checkers.validity.own_clients import values_read, values_written
from capstan.execution.context import gather_all
from capstan.workloads.own.operations import Request, poll, position_after

FIRST_PAUSE = 0.25
"""Seconds before the first repetition. Each later pause is twice as long, which keeps the history short."""
REDELIVERY = 2.0
"""Seconds for which a queue or a log that seems to be at its end is asked again, if it still owes an element. A broker
needs a moment to take back what it had handed to a process that has just ended."""

Ask = Callable[[Request], Awaitable[Any]]
"""Repeats a request through one client until it is answered, and returns the result. It raises Unanswered."""
ReadKey = Callable[[Ask, str, int], Awaitable[Hashable]]
"""Reads a key with at most so many requests, and returns what all readers should agree on."""


class Unanswered(Exception):
    """A request has failed for as long as its client's `within`."""


class Ledger:
    """Remembers what the final reads have to look for."""

    def __init__(self) -> None:
        self.writes: Counter[str] = Counter()
        self._sent: defaultdict[str, set[Any]] = defaultdict(set)
        self._delivered: defaultdict[str, set[Any]] = defaultdict(set)

    def tried(self, request: Request) -> None:
        self.writes.update(key for key, _ in values_written(*request))
        if request.kind == "generate":
            self.writes[request.key] += 1

    def answered(self, request: Request, result: Any, *, final: bool) -> None:
        if request.kind in ("enqueue", "send"):
            self._sent[request.key].add(request.value)
        elif request.kind == "dequeue" or (final and request.kind == "poll"):
            for key, element in values_read(request.kind, request.key, result):
                self._delivered[key].add(element)

    def owes(self, key: str) -> bool:
        return key in self._sent and not self._sent[key] <= self._delivered[key]


async def read_until_agreed(readers: Sequence[Ask], read: ReadKey, ledger: Ledger, within: float) -> None:
    """Reads each written key through every reader, and again while they disagree, for `within` seconds at most."""
    now, answering = asyncio.get_running_loop().time, list(readers)
    seen: dict[str, set[Hashable]] = {key: set() for key in ledger.writes}

    async def read_all(ask: Ask) -> None:
        try:
            for key, states in seen.items():
                # The limit leaves room for repeated deliveries, and ends the reading of a queue that is never empty.
                states.add(await read(ask, key, 3 * ledger.writes[key] + 10))
        except Unanswered:
            answering.remove(ask)

    await gather_all(*map(read_all, answering))
    began, pause = now(), FIRST_PAUSE
    while answering and (left := began + within - now()) > 0:
        is_early = now() + pause < began + REDELIVERY
        seen = {key: set() for key, states in seen.items() if len(states) > 1 or (is_early and ledger.owes(key))}
        if not seen:
            return
        await asyncio.sleep(min(pause, left))
        await gather_all(*map(read_all, answering))
        if pause >= left:
            return
        pause *= 2


async def perform_all(ask: Ask, requests: Sequence[Request]) -> None:
    with suppress(Unanswered):  # the history shows it
        for request in requests:
            await ask(request)


async def read_value(ask: Ask, key: str, most: int) -> Any:
    return await ask(Request("read", key))


async def read_set(ask: Ask, key: str, most: int) -> Hashable:
    return frozenset(await ask(Request("read", key)))


async def read_list(ask: Ask, key: str, most: int) -> Any:
    return await ask(Request("txn", "", (("r", key, None),)))


async def read_in_transaction(ask: Ask, key: str, most: int) -> Any:
    return await ask(Request("rw-txn", "", (("r", key, None),)))


async def generate_again(ask: Ask, key: str, most: int) -> None:
    """Asks for one more ID, since only a later ID shows what a source has forgotten."""
    await ask(Request("generate", key))


async def drain(ask: Ask, key: str, most: int) -> None:
    for _ in range(most):
        if await ask(Request("dequeue", key)) is None:
            return


async def read_log(ask: Ask, key: str, most: int) -> Hashable:
    """Returns the end of the log, since waiting helps only a reader that is behind."""
    position = 0
    for _ in range(most):
        before, position = position, position_after(await ask(poll(key, position)), position)
        if position == before:
            break
    return position
