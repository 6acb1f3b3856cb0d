"""A worker loses power or is partitioned. Each step of the failover comes at the time that the timing profile
predicts."""

import asyncio

import pytest

from capstan.checkers.failover.timeline import STEPS, FailoverTimeline, last_renewal
from cluster.api.meta import deleting, name_of, uid_of
from cluster.api.views import pod_node, taints
from cluster.config.spec import PROFILES, Timing
from cluster.faults.rules import Partition
from cluster.sim.host import EPOCH
from cluster.world.interface import eventually
from tests.scenarios.clusters import NGINX, Cluster, run_scenario

pytestmark = pytest.mark.slow

MASTERS = ("master-0", "master-1", "master-2")


async def running(c: Cluster, replicas: int) -> str:
    """Start nginx, and return the name of a worker that runs one of its pods."""
    await c.apply("deployment-nginx", replicas=replicas)
    await c.until(lambda: c.settled(NGINX, replicas) and len(c.addresses()) == replicas, "nginx runs")
    return c.placed()[0]


def started(c: Cluster, node: str) -> FailoverTimeline:
    clock = FailoverTimeline(node, NGINX, "nginx")
    clock.start(c.pods())
    assert clock.victims

    def feed(kind: str, type: str, obj: dict[str, object]) -> str:
        clock.feed(kind, type, obj, c.world.time())
        return ""

    c.event_log.rules.append(feed)
    return clock


async def renewed(c: Cluster, node: str) -> float:
    """World time of the last renewal of the node's lease."""
    return last_renewal(await c.lease(node, "kube-node-lease")) - EPOCH


def check(clock: FailoverTimeline, since: float, timing: Timing) -> None:
    steps = {step.name: step for step in clock.steps(since, timing)}
    assert list(steps) == list(STEPS)
    for step in steps.values():
        low, high = step.predicted
        assert step.seconds is not None, f"{step.name} was not seen"
        assert low <= step.seconds <= high, f"{step.name} after {step.seconds:.3f} s, not in {low:g}..{high:g}"
    order = [steps[name].seconds for name in ("detected", "tainted", "evicted", "recreated", "bound", "running")]
    assert order == sorted(order, key=lambda s: s or 0.0)


@pytest.mark.costly
@pytest.mark.parametrize("profile", sorted(PROFILES))
def test_pods_of_a_lost_worker_are_replaced_in_the_predicted_time(profile: str, seed: int) -> None:
    timing = PROFILES[profile]
    reach = timing.node_monitor_grace + timing.default_toleration + 30.0

    async def scenario(c: Cluster) -> None:
        lost = await running(c, 3)
        clock = started(c, lost)
        await c.world.poweroff(lost)
        await c.until(clock.done, "the whole chain", within=reach)
        check(clock, await renewed(c, lost), timing)
        assert c.node_status(lost) == "Unknown"
        assert {t["key"] for t in taints(c.get("Node", lost, ""))} == {"node.kubernetes.io/unreachable"}
        assert {t["effect"] for t in taints(c.get("Node", lost, ""))} == {"NoSchedule", "NoExecute"}
        await c.until(lambda: len(c.ready_pods()) == 3, "three run again")
        assert lost not in c.placed()
        old = [pod for pod in c.event_log.kind("Pod", NGINX) if pod_node(pod) == lost]
        assert [uid_of(pod) for pod in old] == list(clock.victims)
        assert all(deleting(pod) for pod in old)
        # Power returns: the node becomes Ready, and its old pods are removed.
        await c.world.poweron(lost)
        await c.until(lambda: c.node_status(lost) == "True" and not taints(c.get("Node", lost, "")), "Ready again")
        await c.until(lambda: c.settled(NGINX, 3), "the old pods are cleaned up")
        assert c.containers(lost) == []
        await c.until(lambda: len(c.addresses()) == 3 and c.rolled_out(), "counted right")

    run_scenario(scenario, seed=seed, profile=profile)


@pytest.mark.parametrize("profile", sorted(PROFILES))
def test_a_short_partition_evicts_no_pod(profile: str) -> None:
    timing = PROFILES[profile]

    async def scenario(c: Cluster) -> None:
        lost = await running(c, 3)
        before = {uid_of(pod) for pod in c.pods()}
        cut = await c.world.fault(Partition(src=(lost,), dst=(*MASTERS, "client")))
        await c.until(lambda: c.node_status(lost) == "Unknown", "it is noticed", within=timing.node_monitor_grace + 30)
        await c.until(lambda: len(c.addresses()) == 2, "its pod is no endpoint")
        await c.world.heal(cut)
        so_far = len(c.event_log.events)
        await c.until(lambda: c.node_status(lost) == "True" and not taints(c.get("Node", lost, "")), "Ready again")
        await c.until(lambda: len(c.addresses()) == 3 and c.settled(NGINX, 3), "its pod serves again")
        assert {uid_of(pod) for pod in c.pods()} == before
        # The kubelet and the eviction controller do not overwrite each other's status all the time.
        written = [e for e in c.event_log.events[so_far:] if e.kind == "Pod"]
        assert len(written) <= 3

    run_scenario(scenario, profile=profile)


def test_a_partitioned_worker_runs_its_pods_until_it_heals() -> None:
    timing = PROFILES["fast"]

    async def scenario(c: Cluster) -> None:
        lost = await running(c, 3)
        victims = c.containers(lost)
        assert victims
        clock = started(c, lost)
        cut = await c.world.fault(Partition(src=(lost,), dst=(*MASTERS, "client")))
        await c.until(clock.done, "the whole chain", within=60.0)
        check(clock, await renewed(c, lost), timing)
        # The kubelet cannot be reached: the containers run on, and the pods are Terminating.
        await c.until(lambda: len(c.ready_pods()) == 3, "replaced elsewhere")
        assert c.containers(lost) == victims
        old = [pod for pod in c.event_log.kind("Pod", NGINX) if pod_node(pod) == lost]
        assert sorted(map(uid_of, old)) == victims
        assert all(deleting(pod) for pod in old)
        names = [name_of(pod) for pod in old]
        await c.world.heal(cut)
        await c.until(lambda: c.settled(NGINX, 3), "the old ones are gone")
        assert c.containers(lost) == []
        assert not set(names) & set(c.names())
        await c.until(lambda: c.node_status(lost) == "True" and not taints(c.get("Node", lost, "")), "Ready again")

    run_scenario(scenario)


@pytest.mark.soak(profile="kubernetes")
@pytest.mark.parametrize("profile", sorted(PROFILES))
def test_nothing_is_evicted_while_all_nodes_are_unreachable(profile: str) -> None:
    timing = PROFILES[profile]

    async def scenario(c: Cluster) -> None:
        await running(c, 3)
        before = {uid_of(pod) for pod in c.pods()}
        nodes = [name_of(node) for node in c.event_log.kind("Node")]
        cut = await c.world.fault(Partition(src=tuple(nodes), dst=(*MASTERS, "client")))
        wait = timing.node_monitor_grace + 30
        await c.until(lambda: all(c.node_status(n) == "Unknown" for n in nodes), "it is noticed", within=wait)
        await asyncio.sleep(timing.default_toleration + 5.0)
        left = [t for n in nodes for t in taints(c.get("Node", n, "")) if t["effect"] == "NoExecute"]
        assert left == []
        assert {uid_of(pod) for pod in c.pods()} == before
        await c.world.heal(cut)
        await c.until(lambda: all(c.node_status(n) == "True" for n in nodes), "Ready again")
        await c.until(lambda: c.settled(NGINX, 3) and len(c.addresses()) == 3, "as before")
        await asyncio.sleep(10.0)
        assert {uid_of(pod) for pod in c.pods()} == before

    run_scenario(scenario, profile=profile)


@pytest.mark.costly
def test_a_node_is_ready_again_only_when_its_kubelets_watch_has_returned(seed: int) -> None:
    """Kubernetes' kubelet compares its status with the Node that it has watched, however fresh its Lease is."""
    timing = PROFILES["fast"]
    longest_back_off = 12 * timing.watch_keepalive

    async def scenario(c: Cluster) -> None:
        await c.world.fault(Partition(src=("worker-1",), dst=MASTERS))
        await c.until(lambda: c.node_status("worker-1") == "Unknown", "it is called lost")
        silent = await renewed(c, "worker-1")
        await asyncio.sleep(4.0)
        await c.world.heal()
        await c.world.fault(Partition(src=("worker-1",), dst=MASTERS, kinds=("node.list*", "node.watch*")))

        async def renewed_again() -> bool:
            return await renewed(c, "worker-1") > silent

        await eventually(renewed_again, within=10.0, every=0.01, what="the lease is renewed")
        await asyncio.sleep(timing.node_status_update)
        assert c.node_status("worker-1") == "Unknown"
        await c.world.heal()
        await c.until(lambda: c.node_status("worker-1") == "True", "it is Ready", within=longest_back_off)

    run_scenario(scenario, seed=seed)
