"""What a slow disk of the store costs an apiserver's clients in the profile `kubernetes`.

With syncs of 1 s on three members of etcd 3.5.16, half of the writes took 4.2 s or more, and hardly any less than 2 s.
"""

from contextlib import suppress
from statistics import median

import pytest

from capstan import Cluster, StatusError
from cluster.client.client import Client
from tests.scenarios.test_program_exits import container, exits

pytestmark = pytest.mark.slow

LEASES = ("kube-scheduler", "kube-controller-manager")


def cluster_of(masters, **shape):
    return Cluster.simulated(masters=masters, workers=1, profile="kubernetes", **shape)


def ask(cluster, apiserver, request, timeout=30):
    async def call():
        client = Client((await cluster._async._running.context.client()).rpc, [apiserver], timeout=timeout)
        client.retries = False
        return await request(client)

    return cluster._caller.call(call())


def create(cluster, apiserver, name, timeout=30):
    wanted = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": "default"}}
    return ask(cluster, apiserver, lambda client: client.create(wanted), timeout)


def seconds_of_writes(cluster, apiserver, count=5):
    durations = []
    for _ in range(count):
        began = cluster.time()
        with suppress(StatusError):
            create(cluster, apiserver, f"at-{began}")
        durations.append(cluster.time() - began)
    return durations


def followers(cluster):
    return [number for number in range(3) if (f"store-{number}",) != cluster.find("leader:store")]


@pytest.mark.fast
def test_a_write_waits_for_the_backend_of_a_lone_member_until_the_disk_recovers():
    with cluster_of(1) as cluster:
        with cluster.fault("disk", "store-0", way="slow", by="1s"):
            cluster.sleep(10)
            assert 2 < median(seconds_of_writes(cluster, "apiserver-0")) < 4.5
        cluster.sleep(3)
        assert max(seconds_of_writes(cluster, "apiserver-0")) < 0.1


def test_a_followers_slow_disk_delays_only_its_own_apiserver():
    with cluster_of(3) as cluster:
        slow, fast = followers(cluster)
        cluster.fault("disk", f"store-{slow}", way="slow", by="1s")
        cluster.sleep(10)
        assert median(seconds_of_writes(cluster, f"apiserver-{slow}")) > 2
        assert max(seconds_of_writes(cluster, f"apiserver-{fast}")) < 0.1


@pytest.mark.fast
def test_one_stalled_sync_leaves_no_delay_behind():
    with cluster_of(1) as cluster:
        with cluster.fault("disk", "store-0", way="slow", by="6s"):
            cluster.sleep(3)
        cluster.sleep(6)
        assert max(seconds_of_writes(cluster, "apiserver-0")) < 0.1


@pytest.mark.fast
def test_a_write_that_has_timed_out_at_a_slow_member_is_indefinite_and_lands_later():
    with cluster_of(3) as cluster:
        slow, fast = followers(cluster)
        cluster.fault("disk", f"store-{slow}", way="slow", by="4s")
        cluster.sleep(15)
        with pytest.raises(StatusError) as raised:
            create(cluster, f"apiserver-{slow}", "late", timeout=2)
        assert not raised.value.definite
        cluster.sleep(10)
        assert ask(cluster, f"apiserver-{fast}", lambda client: client.get("ConfigMap", "late", "default"))


def test_syncs_of_a_second_on_all_members_cost_the_leaders_their_leases(seed):
    with cluster_of(3, master_nodes=True, seed=seed) as cluster:
        cluster.sleep(20)
        (scheduler,), (manager,) = cluster.find("leader:scheduler"), cluster.find("leader:controller-manager")
        with cluster.fault("disk", "kind:store", way="slow", by="1s"):
            cluster.sleep(5)
            assert 3 < median(seconds_of_writes(cluster, f"apiserver-{followers(cluster)[0]}")) <= 7.1
            cluster.sleep(80)
        cluster.sleep(30)
        for leader in (scheduler, manager):
            assert exits(cluster, leader)[0][1] == 1
            assert "disk" in cluster.why(leader).headline


def test_an_apiserver_that_fails_its_probe_closes_its_port_and_is_killed_with_its_watches():
    with cluster_of(1, master_nodes=True) as cluster:
        cluster.sleep(30)

        def list_nodes_for(seconds):
            for _ in range(seconds):
                ask(cluster, "apiserver-0", lambda client: client.list("Node", resource_version="0"))
                cluster.sleep(1)

        with cluster.fault("disk", "store-0", way="slow", by="30s"):  # no probe can slip in between two commits
            with pytest.raises(StatusError, match="apiserver-0 is shutting down"):
                list_nodes_for(150)
        cluster.sleep(60)
        assert container(cluster, "kube-apiserver-master-0")["lastState"]["terminated"]["exitCode"] == 137


def test_a_member_that_goes_on_during_its_last_probe_is_not_restarted():
    """Eight probes of 15 s have to fail, and the last of them begins 105 to 115 s into the pause."""
    with cluster_of(3, master_nodes=True) as cluster:
        cluster.sleep(30)
        member = followers(cluster)[0]
        with cluster.pause(f"store-{member}"):
            cluster.sleep(118)
        cluster.sleep(40)
        assert container(cluster, f"etcd-master-{member}")["restartCount"] == 0


def test_a_scheduler_releases_a_lease_that_it_could_not_renew_and_a_manager_does_not():
    with cluster_of(1) as cluster:
        cluster.sleep(5)
        with cluster.pause("apiserver-0"):
            cluster.sleep(13)
        cluster.sleep(5)
        events = cluster.list("Event", "kube-system")
        stopped = [each["involvedObject"]["name"] for each in events if each["message"].endswith("stopped leading")]
        assert stopped == ["kube-scheduler"]
        takeovers = [cluster.get("Lease", name, "kube-system")["spec"].get("leaseTransitions") or 0 for name in LEASES]
        assert takeovers == [1, 0]
