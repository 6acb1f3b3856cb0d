"""Crashes, pauses, partitions, stale caches and lost messages, each injected again and again at random times.

`SimulatedCluster.heal` ends all of them.
"""

import asyncio
from random import Random

from cluster.faults.rules import ApiFault, Delay, KillAfter, Loss, Partition
from cluster.topology import apiservers, workers
from tests.zoo.simulated_cluster import SimulatedCluster, attempt

MANAGERS, SCHEDULERS = "kube-controller-manager", "kube-scheduler"


async def apiservers_crash(cluster: SimulatedCluster, rng: Random) -> None:
    while True:
        await asyncio.sleep(rng.uniform(0.5, 2.5))
        await cluster.crash_and_restart(rng.choice(apiservers(cluster.spec)), rng.uniform(0.05, 1.0))


async def apiservers_lag(cluster: SimulatedCluster, rng: Random) -> None:
    """Events of the store reach one apiserver late, so that its cache is old without a sign of it."""
    while True:
        lag, lasting = rng.uniform(0.05, 0.4), rng.uniform(0.5, 2.0)
        behind = rng.choice(apiservers(cluster.spec))
        await cluster.fault(Delay(dst=(behind,), kinds=("store.watch.item*",), seconds=lag), lasting)
        await asyncio.sleep(lasting + rng.uniform(0.0, 1.0))


async def apiserver_caches_freeze(cluster: SimulatedCluster, rng: Random) -> None:
    """The cache of one apiserver gets no updates for a while."""
    while True:
        lasting = rng.uniform(1.0, 4.0)
        await cluster.fault(ApiFault(src=(rng.choice(apiservers(cluster.spec)),), way="stale"), lasting)
        await asyncio.sleep(lasting + rng.uniform(0.0, 0.5))


async def watchers_cut_off(cluster: SimulatedCluster, rng: Random) -> None:
    """A watching client is cut off from all apiservers for a while."""
    while True:
        await asyncio.sleep(rng.uniform(0.3, 1.5))
        workstation = f"workstation-{rng.randrange(3)}"
        await cluster.fault(Partition(src=(workstation,), dst=apiservers(cluster.spec)), rng.uniform(0.5, 3.0))


async def proxies_cut(cluster: SimulatedCluster, rng: Random) -> None:
    """A proxy is cut off from all apiservers for a while. It has to keep its Services working."""
    while True:
        await asyncio.sleep(rng.uniform(0.3, 1.5))
        proxy = f"proxy-{rng.randrange(cluster.spec.workers)}"
        await cluster.fault(Partition(src=(proxy,), dst=apiservers(cluster.spec)), rng.uniform(0.5, 2.0))


async def kubelets_crash(cluster: SimulatedCluster, rng: Random) -> None:
    kubelets = [f"kubelet-{i}" for i in range(cluster.spec.workers)]
    while True:
        await asyncio.sleep(rng.uniform(0.3, 2.0))
        await cluster.crash_and_restart(rng.choice(kubelets), rng.uniform(0.05, 1.5))


async def kubelets_lag(cluster: SimulatedCluster, rng: Random) -> None:
    """Watch events of pods reach the kubelets late."""
    kubelets = tuple(f"kubelet-{i}" for i in range(cluster.spec.workers))
    while True:
        lasting = rng.uniform(0.5, 2.0)
        await cluster.fault(Delay(dst=kubelets, kinds=("pod.watch.item*",), seconds=rng.uniform(0.05, 0.5)), lasting)
        await asyncio.sleep(lasting + rng.uniform(0.0, 0.5))


async def controllers_lag(cluster: SimulatedCluster, rng: Random) -> None:
    """Watch events reach the controllers late, with another delay for each kind: their caches are inconsistent."""
    managers = tuple(f"controller-manager-{i}" for i in range(cluster.spec.masters))
    kinds = ("pod.watch.item*", "replicaset.watch.item*", "object.watch.item*", "namespace.watch.item*")
    while True:
        lasting = rng.uniform(0.5, 2.0)
        kind = rng.choice(kinds)
        await cluster.fault(Delay(dst=managers, kinds=(kind,), seconds=rng.uniform(0.05, 0.4)), lasting)
        await asyncio.sleep(lasting * 0.7)


async def controllers_lag_on_pods(cluster: SimulatedCluster, rng: Random) -> None:
    """Watch events of pods reach the controllers late, by up to the duration of a failover."""
    managers = tuple(f"controller-manager-{i}" for i in range(cluster.spec.masters))
    while True:
        lasting = rng.uniform(0.5, 2.0)
        await cluster.fault(Delay(dst=managers, kinds=("pod.watch.item*",), seconds=rng.uniform(0.2, 1.4)), lasting)
        await asyncio.sleep(lasting + rng.uniform(0.0, 0.5))


async def controllers_crash_between_writes(cluster: SimulatedCluster, rng: Random) -> None:
    """The leading controller manager is killed between two writes."""
    kinds = (
        "pod.create",
        "pod.delete",
        "configmap.delete",
        "object.purge",
        "*.update-status",
        "controllerrevision.create",
    )
    await _crash_after(cluster, rng, kinds)


async def job_controllers_crash(cluster: SimulatedCluster, rng: Random) -> None:
    """The leading controller manager is killed between two writes for a Job or CronJob."""
    kinds = ("pod.create", "pod.patch", "pod.delete", "job.update-status", "job.create", "cronjob.update-status")
    await _crash_after(cluster, rng, kinds)


async def _crash_after(cluster: SimulatedCluster, rng: Random, kinds: tuple[str, ...]) -> None:
    while True:
        await asyncio.sleep(rng.uniform(0.3, 1.5))
        host = cluster.leader(MANAGERS)
        if not host:
            continue
        rule = KillAfter(src=(host,), kinds=(rng.choice(kinds),), n=rng.randrange(1, 3))
        await cluster.fault(rule, lasting=2.0)
        await asyncio.sleep(2.1)
        if not cluster.world.running(host):
            await cluster.world.restart(host)


async def managers_die_between_writes(cluster: SimulatedCluster, rng: Random) -> None:
    """The leading controller manager is killed after any of its writes."""
    writes = ("*.create", "*.delete", "*.patch", "*.patch-status", "*.update", "*.update-status")
    while True:
        await asyncio.sleep(rng.uniform(0.3, 1.5))
        host = cluster.leader(MANAGERS)
        if not host:
            continue
        await cluster.fault(KillAfter(src=(host,), kinds=writes, n=rng.randrange(1, 9)), lasting=2.0)
        await asyncio.sleep(2.1)
        if not cluster.world.running(host):
            await cluster.world.restart(host)


async def answers_get_lost(cluster: SimulatedCluster, rng: Random) -> None:
    """Replies are lost: the write happened, and the client does not know."""
    while True:
        await asyncio.sleep(rng.uniform(0.2, 1.0))
        kinds = ("*.create.reply", "pod.bind.reply", "*.delete.reply")
        await cluster.fault(Loss(kinds=(rng.choice(kinds),), probability=0.5), rng.uniform(0.2, 0.8))


async def creates_outlive_their_leader(cluster: SimulatedCluster, rng: Random) -> None:
    """When a minute begins, the leading manager's creates of Jobs are held up until another one has taken over."""
    while True:
        await asyncio.sleep(59.9 - cluster.world.time() % 60)
        host = cluster.leader(MANAGERS) or "controller-manager-0"
        await cluster.fault(Delay(src=(host,), kinds=("job.create",), seconds=rng.uniform(1.5, 3.0)), 0.4)
        await asyncio.sleep(0.4)
        await cluster.world.crash(host)
        await asyncio.sleep(4.0)
        await cluster.world.restart(host)


async def leaders_pause(cluster: SimulatedCluster, rng: Random) -> None:
    """The leading controller manager is paused for about the duration of its lease."""
    while True:
        await asyncio.sleep(rng.uniform(0.3, 1.2))
        host = cluster.leader(MANAGERS)
        if host and cluster.world.running(host):
            await cluster.world.pause(host)
            await asyncio.sleep(rng.uniform(0.6, 1.6))
            await cluster.world.resume(host)


async def renewals_get_lost(cluster: SimulatedCluster, rng: Random) -> None:
    """The leading controller manager cannot renew its lease; all its other requests work."""
    while True:
        await asyncio.sleep(rng.uniform(0.5, 1.0))
        host = cluster.leader(MANAGERS)
        if host:
            lasting = rng.uniform(1.5, 3.0)
            await cluster.fault(Loss(src=(host,), kinds=("lease.renew", "lease.get")), lasting)
            await asyncio.sleep(lasting)


async def a_node_is_cut_off(cluster: SimulatedCluster, rng: Random) -> None:
    """One worker at a time, often for so long that its node becomes NotReady. The first second is for registration."""
    await asyncio.sleep(1.0)
    while True:
        lasting = rng.uniform(1.0, 8.0)
        await cluster.cut(rng.choice(workers(cluster.spec)), lasting)
        await asyncio.sleep(lasting + rng.uniform(0.5, 2.0))


async def all_nodes_are_cut_off(cluster: SimulatedCluster, rng: Random) -> None:
    """Cut all workers off from the masters."""
    await asyncio.sleep(rng.uniform(1.0, 3.0))
    nodes = tuple(workers(cluster.spec))
    masters = tuple(f"master-{i}" for i in range(cluster.spec.masters))
    await cluster.fault(Partition(src=nodes, dst=masters), 1000.0)
    await asyncio.sleep(1000.0)


async def nodes_are_tainted(cluster: SimulatedCluster, rng: Random) -> None:
    """An administrator taints one node at a time."""
    while True:
        node = rng.choice(workers(cluster.spec))
        taint: dict[str, object] = {
            "op": "add",
            "path": "/spec/taints",
            "value": [{"key": "zoo", "effect": "NoSchedule"}],
        }
        await _patch_node(cluster, node, [taint])
        await asyncio.sleep(rng.uniform(2.0, 4.0))
        await _patch_node(cluster, node, [{**taint, "value": []}])
        await asyncio.sleep(rng.uniform(0.2, 1.0))


async def _patch_node(cluster: SimulatedCluster, node: str, patch: list[dict[str, object]]) -> None:
    await attempt(cluster.admin.patch("Node", node, patch, type="json"))


async def nodes_leave(cluster: SimulatedCluster, rng: Random) -> None:
    """A kubelet is killed and its Node deleted; the same machine registers again some seconds later."""
    while True:
        await asyncio.sleep(rng.uniform(0.5, 1.5))
        i = rng.randrange(cluster.spec.workers)
        await cluster.world.crash(f"kubelet-{i}")
        await attempt(cluster.admin.delete("Node", f"worker-{i}"))
        await asyncio.sleep(rng.uniform(3.0, 5.0))
        await cluster.world.restart(f"kubelet-{i}")
        await asyncio.sleep(1.0)


async def binds_fail(cluster: SimulatedCluster, rng: Random) -> None:
    """Bindings fail now and then, with definite and with indefinite errors."""
    while True:
        code = rng.choice((429, 500, 503, 504))
        rule = ApiFault(way="overloaded" if code == 429 else "error", code=code, verbs=("bind",), probability=0.5)
        await cluster.fault(rule, rng.uniform(0.3, 1.0))
        await asyncio.sleep(rng.uniform(0.5, 1.5))
