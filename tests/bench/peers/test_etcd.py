"""The load of `bench store` against a real etcd of three members, where it is installed."""

import asyncio

import pytest

from bench.peers.etcd import EtcdCluster, program
from bench.peers.etcd_load import EtcdClients
from bench.samples import Cell
from bench.store_loaders import LoadError
from bench.store_workload import PREFIX
from cluster.base.errors import StatusError

pytestmark = [
    pytest.mark.proc,
    pytest.mark.skipif(program() is None, reason="etcd is not installed (Debian: etcd-server)"),
]


def with_etcd(folder, scenario, *, load=False):
    async def run():
        cluster = EtcdCluster(folder)
        try:
            await (cluster.start() if load else cluster.start_members())
            await scenario(cluster)
        finally:
            await cluster.stop()

    asyncio.run(run())


async def connected(cluster):
    clients = EtcdClients()
    await clients.connect(cluster.endpoint(await cluster.leader()), 2)
    return clients


def test_reads_writes_and_guarded_updates(tmp_path):
    async def scenario(cluster):
        clients = await connected(cluster)
        key = PREFIX + b"k"
        assert await clients.get(key, serializable=False) == 0
        await clients.put(key, b"one")
        first = await clients.get(key, serializable=True)
        assert await clients.revisions() == {key: first}
        assert await clients.update(key, first) == first + 1
        assert await clients.update(key, first) == 0, "another client was faster"
        assert await clients.update(PREFIX + b"new", 0) == first + 2
        with pytest.raises(StatusError, match="key is not provided"):
            await clients.put(b"", b"no key")
        await clients.close()

    with_etcd(tmp_path / "bench", scenario)


def test_each_kind_of_load_writes_and_reads_as_it_should(tmp_path, few_keys):
    async def scenario(cluster):
        clients = await connected(cluster)

        async def newest():
            await clients.put(b"x", b"")
            return await clients.get(b"x", serializable=False)

        assert len(await clients.revisions()) == few_keys
        writes = {"puts": 1.0, "gets": 0.0, "serializable": 0.0, "txns": 1.0, "mixed": 0.3, "watch": 1.0}
        for kind, share in writes.items():
            before = await newest()
            sample = await cluster.measure(Cell(kind, 4), 0.3)
            written = await newest() - before - 1
            assert sample.errors == 0, kind
            slack = 8 if kind == "mixed" else 0  # four clients, each somewhere in its ten operations
            assert abs(written - share * sample.operations) <= slack, kind
        await clients.close()

    with_etcd(tmp_path / "bench", scenario, load=True)


def test_a_member_that_ends_is_reported(tmp_path):
    async def scenario(cluster):
        member = cluster._members[1]
        member.kill()
        member.wait()
        with pytest.raises(LoadError, match="etcd n1 ended with status -9"):
            await cluster.leader()

    with_etcd(tmp_path / "bench", scenario)
