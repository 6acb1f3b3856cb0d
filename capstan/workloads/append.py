"""Workload `append`: transactions that read lists and append to them, for Elle's list-append check.

The store has no append. A transaction therefore reads the lists, and writes the longer lists on the condition that
their versions are still the same (as jepsen.etcd does).
"""

from collections.abc import Awaitable, Mapping, Sequence
from functools import partial
from typing import Any

from capstan.history.record import DatatypeKind, Kind
from capstan.workloads.client import OperationResult, Perform, WorkloadClient, WorkloadType
from capstan.workloads.register import store_key
from cluster.base.errors import StatusError
from store.client.client import Compare, Put, RangeResult
from store.engines import Store
from store.mvcc.values import Op, Range

PER_KEY = 32
"""Appends to one key before a new key replaces it, so that lists stay short."""
Micro = tuple[str, str, int | None]
"""("r", key, None) or ("append", key, element)."""


async def run_client(client: WorkloadClient) -> None:
    await generate(client, on_store(client))


def on_store(client: WorkloadClient) -> Perform:
    store = client.store()

    def perform(kind: Kind | DatatypeKind, key: str, steps: Any, mode: str) -> Awaitable[OperationResult | None]:
        return client.perform(kind, key, steps, partial(transact, store, steps))

    return perform


async def generate(client: WorkloadClient, perform: Perform) -> None:
    while True:
        await client.wait_turn()
        await perform("txn", "", _random_transaction(client), "")


def _random_transaction(client: WorkloadClient) -> tuple[Micro, ...]:
    count = client.rng.randint(1, max(1, int(client.option("length", 4))))
    share = float(client.option("appends", 0.5))
    appended: dict[str, int] = client.shared
    steps: list[Micro] = []
    for _ in range(count):
        slot = client.random_key()
        key = f"{slot}.{appended.get(slot, 0) // PER_KEY}"
        if client.rng.random() < share:
            appended[slot] = appended.get(slot, 0) + 1
            steps.append(("append", key, client.unique_value()))
        else:
            steps.append(("r", key, None))
    return tuple(steps)


async def transact(store: Store, steps: Sequence[Micro]) -> OperationResult:
    """Carry out one transaction. A definite Conflict if another transaction changed one of the lists meanwhile."""
    keys = list(dict.fromkeys(key for _, key, _ in steps))
    before, versions, revision = await _lists(store, keys)
    now = {key: list(values) for key, values in before.items()}
    seen: list[tuple[str, str, Any]] = []
    for name, key, element in steps:
        if element is not None:
            now[key].append(element)
            seen.append((name, key, element))
        else:
            seen.append((name, key, tuple(now[key])))
    changed = [key for key in keys if now[key] != before[key]]
    if not changed:
        return OperationResult(tuple(seen), revision)
    compares = [Compare(store_key(key), "mod", "=", versions[key]) for key in keys]
    puts: list[Op] = [Put(store_key(key), " ".join(map(str, now[key])).encode()) for key in changed]
    done = await store.txn(compares, puts)
    if not done.succeeded:
        raise StatusError("Conflict", "another transaction changed one of the lists")
    return OperationResult(tuple(seen), done.revision)


async def _lists(store: Store, keys: Sequence[str]) -> tuple[Mapping[str, list[int]], Mapping[str, int], int]:
    """The list and version of each key, all read at one revision, and that revision."""
    done = await store.txn([], [Range(store_key(key)) for key in keys])
    lists: dict[str, list[int]] = {}
    versions: dict[str, int] = {}
    for key, found in zip(keys, done.responses, strict=True):
        assert isinstance(found, RangeResult)
        kv = found.kvs[0] if found.kvs else None
        lists[key] = [int(word) for word in kv.value.split()] if kv else []
        versions[key] = kv.mod_revision if kv else 0
    return lists, versions, done.revision


APPEND = WorkloadType(run_client, "transactions that read lists and append to them", {"length": 4, "appends": 0.5})
