"""Workload `keyspace`: puts, deletes, reads and compare-and-sets, recorded with the store's revisions, for the check
`linearizable` with model keyspace. It can also compact the store, and write in transactions that read the past."""

from functools import partial

from capstan.workloads import past
from capstan.workloads.client import OperationResult, WorkloadClient, WorkloadType
from capstan.workloads.register import read, read_and_swap, store_key, write
from store.engines import Store
from store.mvcc.values import DeleteResult


async def run_client(client: WorkloadClient) -> None:
    store = client.store()
    shares = [float(client.option(name, default)) for name, default in OPTIONS.items()]
    while True:
        await client.wait_turn()
        key = client.random_key()
        match client.rng.choices(list(OPTIONS), shares)[0]:
            case "reads":
                mode = client.workload.reads
                await client.perform("read", key, None, partial(read, store, key, mode), mode)
            case "writes":
                value = client.unique_value()
                await client.perform("write", key, value, partial(write, store, key, value))
            case "deletes":
                await client.perform("delete", key, None, partial(delete, store, key))
            case "compactions":
                await past.compact(client, store)
            case "oldReads":
                await past.write_with_old_read(client, store, key)
            case _:
                await read_and_swap(client, store, key)


async def delete(store: Store, key: str) -> OperationResult:
    done = await store.delete(store_key(key))
    count = sum(response.deleted for response in done.responses if isinstance(response, DeleteResult))
    return OperationResult(count > 0, done.revision)


OPTIONS = {"reads": 0.4, "writes": 0.3, "deletes": 0.15, "swaps": 0.15, "compactions": 0.0, "oldReads": 0.0}
KEYSPACE = WorkloadType(run_client, "puts, deletes, reads and compare-and-sets, with revisions", OPTIONS)
