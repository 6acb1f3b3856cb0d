"""Draws the operations of the workloads that only an own client performs."""

from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from capstan.history.record import DatatypeKind, Kind
from capstan.scenario.workloads.own_client import option_of
from capstan.workloads.append import PER_KEY
from capstan.workloads.client import Perform, WorkloadClient

PER_SET = 1000
"""Adds to one set before a new set replaces it. Each read has all elements, so a history would grow quadratically."""
LARGEST_AMOUNT = 5
"""The most that one operation adds to a counter or transfers."""


class Request(NamedTuple):
    """An operation that is yet to be performed."""

    kind: Kind | DatatypeKind
    key: str = ""
    value: Any = None


async def send(client: WorkloadClient, perform: Perform, request: Request) -> None:
    await perform(*request, client.workload.reads if request.kind == "read" else "")


async def one_by_one(draw: Callable[[WorkloadClient], Request], client: WorkloadClient, perform: Perform) -> None:
    """Performs operations that do not depend on earlier answers."""
    while True:
        await client.wait_turn()
        await send(client, perform, draw(client))


def _happens(client: WorkloadClient, share: str) -> bool:
    return client.rng.random() < float(option_of(client.workload, share))


def _current_key(client: WorkloadClient, most_writes: int, *, writes: bool) -> str:
    slot = client.random_key()
    count = client.shared.get(slot, 0)
    client.shared[slot] = count + writes
    return f"{slot}.{count // most_writes}"


def of_set(client: WorkloadClient) -> Request:
    reads = _happens(client, "reads")
    key = _current_key(client, PER_SET, writes=not reads).replace(".", "-")  # brokers give dots a meaning
    return Request("read", key) if reads else Request("add", key, client.unique_value())


def of_counter(client: WorkloadClient) -> Request:
    if _happens(client, "reads"):
        return Request("read", client.random_key())
    return Request("add", client.random_key(), client.rng.randint(1, LARGEST_AMOUNT))


def of_queue(client: WorkloadClient) -> Request:
    if _happens(client, "enqueues"):
        return Request("enqueue", client.random_key(), client.unique_value())
    return Request("dequeue", client.random_key())


def opening_of_banks(client: WorkloadClient) -> Iterator[Request]:
    balances = (option_of(client.workload, "balance"),) * option_of(client.workload, "accounts")
    return (Request("init", client.key_ending_in(number), balances) for number in range(client.workload.keys))


def of_bank(client: WorkloadClient) -> Request:
    if _happens(client, "reads"):
        return Request("read", client.random_key())
    accounts = client.rng.sample(range(option_of(client.workload, "accounts")), 2)
    return Request("transfer", client.random_key(), (*accounts, client.rng.randint(1, LARGEST_AMOUNT)))


def of_ids(client: WorkloadClient) -> Request:
    return Request("generate", client.random_key())


def of_registers(client: WorkloadClient) -> Request:
    steps = []
    for _ in range(client.rng.randint(1, option_of(client.workload, "length"))):
        writes = _happens(client, "writes")
        key = _current_key(client, PER_KEY, writes=writes)
        steps.append(("w", key, client.unique_value()) if writes else ("r", key, None))
    return Request("rw-txn", "", tuple(steps))


async def use_locks(client: WorkloadClient, perform: Perform) -> None:
    seconds, hold = option_of(client.workload, "seconds"), option_of(client.workload, "hold")
    while True:
        await client.wait_turn()
        key, owner = client.random_key(), f"owner-{client.unique_value()}"
        acquired = await perform("acquire", key, (owner, seconds), "")
        if acquired is not None and acquired.result is not False:  # 0 is a token
            await client.rest(client.rng.uniform(0.2, 1.0) * hold)
            await perform("release", key, owner, "")


async def use_logs(client: WorkloadClient, perform: Perform) -> None:
    positions: dict[str, int] = client.shared.setdefault(client.name, {})
    while True:
        await client.wait_turn()
        key = client.random_key()
        if _happens(client, "sends"):
            await perform("send", key, client.unique_value(), "")
        elif polled := await perform(*poll(key, positions.get(key, 0)), ""):
            positions[key] = position_after(polled.result, positions.get(key, 0))


def poll(key: str, position: int) -> Request:
    return Request("poll", "", ((key, position),))


def position_after(polled: Any, position: int) -> int:
    """Returns the offset at which the next poll of a log begins."""
    return max([position, *(offset + 1 for _, entries in polled for offset, _ in entries)])
