import pytest

from bench import store_workload
from bench.peers import etcd, pysyncobj
from bench.store_cluster import OwnCluster
from tests.proc.harness import PATIENCE
from tests.subnets import free_ports


@pytest.fixture(autouse=True)
def _own_ports(monkeypatch):
    """Gives the peers ports that no other process gets from the kernel while a member starts or is down."""
    for peer in (etcd, pysyncobj):
        monkeypatch.setattr(peer, "free_ports", free_ports)


@pytest.fixture(autouse=True)
def _patient_client(monkeypatch):
    """Lets the writes that prepare a measurement outlast a stall of the machine."""
    start_members = OwnCluster.start_members

    async def patiently(cluster):
        await start_members(cluster)
        cluster.store.timeout = PATIENCE

    monkeypatch.setattr(OwnCluster, "start_members", patiently)


@pytest.fixture
def few_keys(monkeypatch):
    """Makes the store's benchmark use 320 keys, because writing its 10,000 would take longer than the rest of a
    test."""
    monkeypatch.setattr(store_workload, "KEYS", 320)
    return 320
