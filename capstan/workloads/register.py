"""Workload `register`: reads, writes and compare-and-sets of a few registers in the store, for the check
`linearizable`. No value is written twice."""

import itertools
from collections.abc import Iterator
from functools import partial
from typing import Any

from capstan.history.record import DatatypeKind, Kind
from capstan.workloads.client import OperationResult, Perform, WorkloadClient, WorkloadType
from cluster.base.errors import StatusError
from store.client.client import Compare, Put
from store.engines import Store

PREFIX = "/experiments/"


async def run_client(client: WorkloadClient) -> None:
    perform, context = on_store(client), client.context
    if context.spec.engine == "eventual" and any(check.check == "lost-writes" for check in context.scenario.checks):
        perform = partial(_with_own_keys, client, perform, itertools.cycle((True, False)))
    await generate(client, perform)


async def _with_own_keys(
    client: WorkloadClient,
    perform: Perform,
    turns: Iterator[bool],
    kind: Kind | DatatypeKind,
    key: str,
    value: Any,
    mode: str,
) -> OperationResult | None:
    """Sends every other write to a key of its own. Where replicas have no common revision, the next write to the same
    key would hide its loss."""
    if kind == "write" and next(turns):
        key = f"{key}-{value}"
        client.context.log.written_once.append(key)
    return await perform(kind, key, value, mode)


def on_store(client: WorkloadClient) -> Perform:
    return partial(_on_store, client, client.store())


async def generate(client: WorkloadClient, perform: Perform) -> None:
    shares = [float(client.option(name, default)) for name, default in OPTIONS.items()]
    while True:
        await client.wait_turn()
        key = client.random_key()
        kind = client.rng.choices(("read", "write", "cas"), shares)[0]
        if kind == "read":
            await perform("read", key, None, client.workload.reads)
        elif kind == "write":
            await perform("write", key, client.unique_value(), "")
        else:
            await _read_and_swap(client, perform, key)


async def read_and_swap(client: WorkloadClient, store: Store, key: str) -> None:
    """Read a register, then replace the value that was read with a new one. Both are recorded as operations."""
    await _read_and_swap(client, partial(_on_store, client, store), key)


async def _read_and_swap(client: WorkloadClient, perform: Perform, key: str) -> None:
    if (seen := await perform("read", key, None, "linearizable")) is not None:
        await perform("cas", key, (seen.result, client.unique_value()), "")


async def _on_store(
    client: WorkloadClient, store: Store, kind: Kind | DatatypeKind, key: str, value: Any, mode: str
) -> OperationResult | None:
    if kind == "read":
        return await client.perform(kind, key, value, partial(read, store, key, mode), mode)
    operation = partial(write, store, key, value) if kind == "write" else partial(compare_and_set, store, key, value)
    return await client.perform(kind, key, value, operation)


def store_key(key: str) -> bytes:
    return (PREFIX + key).encode()


async def read(store: Store, key: str, mode: str) -> OperationResult:
    found = await store.range(store_key(key), read=mode)
    if not found.kvs:
        return OperationResult(None, found.revision)
    try:
        return OperationResult(int(found.kvs[0].value), found.revision)
    except ValueError:
        raise StatusError("InternalError", f"{key} holds a value that no client wrote", definite=True) from None


async def write(store: Store, key: str, value: int) -> OperationResult:
    return OperationResult(None, (await store.put(store_key(key), b"%d" % value)).revision)


async def compare_and_set(store: Store, key: str, pair: tuple[int | None, int]) -> OperationResult:
    expected, new = pair
    name = store_key(key)
    if expected is None:
        compare = Compare(name, "version", "=", 0)
    else:
        compare = Compare(name, "value", "=", b"%d" % expected)
    done = await store.txn([compare], [Put(name, b"%d" % new)])
    return OperationResult(done.succeeded, done.revision)


OPTIONS = {"reads": 0.5, "writes": 0.25, "swaps": 0.25}
REGISTER = WorkloadType(
    run_client, "reads, writes and compare-and-sets of registers; values are unique", {**OPTIONS, "keysOf": ""}
)
