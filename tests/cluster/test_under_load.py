"""What gives way when much happens at once, and what does not."""

import asyncio
from random import Random

import pytest

from cluster.apiserver.turnstile import PER_TURN, Turnstile
from cluster.base.errors import StatusError
from cluster.client.queue import WorkQueue
from cluster.client.workload import Patience
from cluster.faults.rules import Delay
from cluster.sim import SimWorld
from tests.cluster.apiserver.cluster import config_map, deployment, pod, simulate
from tests.cluster.apiserver.real import on_real_store
from tests.cluster.controllers.test_manager import Scene
from tests.nodes.kubelet.test_component import play


def test_requests_begin_a_few_at_a_time_and_in_their_order():
    async def scenario():
        turnstile, begun, counts = Turnstile(), [], [0]

        async def request(number):
            await turnstile.enter()
            begun.append(number)

        tasks = [asyncio.create_task(request(number)) for number in range(100)]
        for _ in range(30):
            await asyncio.sleep(0)
            tasks[50].cancel()
            assert len(begun) - counts[-1] <= PER_TURN
            counts.append(len(begun))
        assert begun == [*range(50), *range(51, 100)]

    with SimWorld(0) as world:
        world.run(scenario())


def test_a_lease_overtakes_the_requests_that_arrive_with_it():
    async def scenario(real):
        client = await real.client()
        lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "mine"}, "spec": {}}
        before = await client.create(lease)
        await asyncio.sleep(0.1)
        boot, arrived = real.world.network.hosts[client.server].boot, []
        receive, boot.receiver = boot.receiver, arrived.append  # the simulator would deliver one in each turn
        writes = asyncio.gather(
            *(client.create(config_map(f"c{i}")) for i in range(100)),
            client.update({**before, "spec": {"holderIdentity": "me"}}),
        )
        await asyncio.sleep(0.01)
        boot.receiver = receive
        for envelope in arrived:
            boot.run_as(receive, envelope)
        *others, renewal = [int(obj["metadata"]["resourceVersion"]) for obj in await writes]
        assert sum(revision < renewal for revision in others) <= PER_TURN

    on_real_store(scenario)


def test_a_request_whose_time_ran_out_in_the_queue_is_not_carried_out(monkeypatch):
    async def scenario(real):
        client = await real.client()
        with monkeypatch.context() as patch:
            patch.setattr(Turnstile, "enter", lambda turnstile: asyncio.sleep(client.timeout + 0.1))
            with pytest.raises(StatusError, match="Timeout"):
                await client.create(config_map("late"))
        await asyncio.sleep(1)
        assert (await client.list("ConfigMap", fields="metadata.name=late"))["items"] == []

    on_real_store(scenario)


def test_patience_grows_with_slow_renewals_of_a_loaded_leader_and_fades():
    patience = Patience(0.75, 0.5)
    patience.observe(0.005)
    assert patience.stretch(300) == 1
    patience.observe(0.2)
    assert [patience.stretch(pods) for pods in (30, 60, 300, 10**5)] == [1, 2, 6, 20]
    assert [patience.stretch(0, nodes) for nodes in (10, 30)] == [1, 3]
    for _ in range(60):
        patience.observe(0.005)
    assert patience.stretch(300) == 1


def test_a_key_on_hold_waits_without_holding_up_others():
    queue = WorkQueue(Random(0))
    queue.hold("large", 2.0)
    queue.add("large")
    queue.add("small")
    assert [queue.get(1.0), queue.get(1.0), queue.next_time(1.0), queue.get(2.0)] == ["small", None, 2.0, "large"]


@pytest.mark.slow
def test_a_large_set_writes_its_status_as_it_goes_but_not_for_each_pod():
    async def scenario(real):
        scene = await Scene.open(real)
        await scene.client.create(deployment("web", 150))
        await asyncio.sleep(10)  # the controller creates 20 pods a second
        began, ready = real.world.time(), {"status": {"conditions": [{"type": "Ready", "status": "True"}]}}
        for each in await scene.items("Pod"):
            await scene.client.patch("Pod", each["metadata"]["name"], ready, namespace="default", subresource="status")
            await asyncio.sleep(0.01)
        await asyncio.sleep(0.5)
        assert await scene.available("web") == 150
        assert 5 < sum(r[0] > began and r[5] == "replicaset.update-status" for r in real.world.notes("send")) < 20

    on_real_store(scenario)


def test_a_pods_status_is_validated_and_leaves_the_rest_alone():
    async def scenario(cluster):
        client, where = await cluster.client(), {"namespace": "default", "subresource": "status"}
        made = await client.create(pod("web"))
        after = await client.patch("Pod", "web", {"spec": {"nodeName": "x"}, "status": {"phase": "Running"}}, **where)
        assert (after["spec"], after["status"]) == (made["spec"], {**made["status"], "phase": "Running"})
        with pytest.raises(StatusError, match=r"status\.conditions"):
            await client.patch("Pod", "web", {"status": {"conditions": 7}}, **where)

    simulate(scenario)


@pytest.mark.parametrize(("delay", "start", "writes"), [(0.001, 0.02, 2), (0.1, 0.02, 1), (0.1, 2.0, 2)])
def test_a_busy_apiserver_is_spared_a_status_that_is_outdated_at_once(delay, start, writes):
    async def scenario(bench):
        await bench.world.fault(Delay(src=("kubelet-0",), seconds=delay))
        await bench.boot(stages={"nginx": {"start": start}})
        await asyncio.sleep(2)
        bench.pod("web")
        await asyncio.sleep(3)
        assert bench.ready("web")
        assert bench.api.calls.count(("pod.patch-status", "default/web")) == writes

    play(scenario)


def test_a_container_whose_record_is_torn_has_ended():
    async def scenario(bench):
        await bench.boot()
        bench.pod("web")
        await asyncio.sleep(1)
        await bench.world.crash("kubelet-0")
        (record,) = [f for name, f in bench.world.disk_state("kubelet-0").files.items() if name.endswith("/main/0")]
        record.data, record.durable = bytearray(), 0
        await bench.world.restart("kubelet-0")
        await asyncio.sleep(3)
        assert bench.ready("web")
        assert bench.state("web")["restartCount"] == 1

    play(scenario)


@pytest.mark.parametrize(("lease", "cpu_wait", "factor"), [(0.75, 0.0, 1), (0.75, 0.2, 4), (15, 3.0, 1)])
def test_slow_renewals_stretch_a_small_fast_clusters_lease_only_on_a_busy_computer(lease, cpu_wait, factor):
    patience = Patience(lease, lease * 2 / 3)
    patience.observe(lease / 3, cpu_wait)
    assert patience.stretch(pods=3, nodes=3) == factor


@pytest.mark.parametrize(("lease", "factor"), [(0.75, 4), (3.75, 1), (15, 1)])
def test_a_starved_machine_stretches_only_a_short_lease_and_does_so_before_any_renewal_is_late(lease, factor):
    assert Patience(lease, lease * 2 / 3).stretch(pods=3, nodes=3, is_starved=True) == factor
