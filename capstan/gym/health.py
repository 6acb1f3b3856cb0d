"""Examines the gym's cluster. It knows nothing of the incident, so every remedy that works counts."""

import asyncio
from collections.abc import Awaitable
from contextlib import suppress
from itertools import permutations

from capstan.execution.context import OBSERVER, RunContext
from capstan.execution.recording.observer import Observer, leader_of
from capstan.gym import shop
from capstan.gym.shop import APPS, CONTAINER_PORT, NAMESPACE, PORT, REPLICAS, Object
from cluster.api import meta, network_policy, views
from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.topology import apiservers

SYMPTOMS = {
    "processes": "a component does not run",
    "store": "the store is degraded",
    "api": "requests to the API fail, are slow, or get old data",
    "nodes": "a node is not available",
    "replicas": "a Deployment of the shop lacks ready, up-to-date pods",
    "traffic": "a Service of the shop does not lead to all its pods",
    "new-pods": "new pods do not start on every node",
    "unknown": "the state of the shop cannot be read",
}
SLOW = 1.0
"""Seconds within which a healthy apiserver answers."""
LAG = 0.3
"""Seconds within which caches and followers have a write."""
LOOKS = Backoff(0.2, 2.0)
KINDS = ("Node", "Deployment", "Service", "Endpoints", *network_policy.KINDS)


async def examine(context: RunContext, within: float) -> list[str]:
    """No symptoms as soon as one look finds none; else those that are left after `within` seconds."""
    look, loop = _Examination(context, await context.connect("monitor", OBSERVER)), asyncio.get_running_loop()
    end, delays = loop.time() + within, LOOKS.delays()
    try:
        found = await look.symptoms()  # never the last look, however long it takes: it has only asked for new pods
        while found:
            await asyncio.sleep(next(delays))
            found = await look.symptoms()
            if loop.time() >= end:
                break
    finally:
        with suppress(StatusError):
            await look.client.delete_collection("DaemonSet", NAMESPACE, labels="monitor=canary")
    return found


async def _holds(probe: Awaitable[bool]) -> bool:
    try:
        return await probe
    except StatusError:
        return False


class _Examination:
    def __init__(self, context: RunContext, rpc: Rpc) -> None:
        self._context, self._rpc = context, rpc
        self._canary = f"canary-{meta.random_suffix(rpc.host.rng)}"
        self.client = context.api_client(rpc, timeout=2 * SLOW)

    async def symptoms(self) -> list[str]:
        servers = apiservers(self._context.spec)
        serving = await asyncio.gather(*(_holds(self._serves(server)) for server in servers))
        if any(serving):
            self.client = self._context.api_client(self._rpc, (servers[serving.index(True)],))
        hosts = await self._context.world.host_statuses()
        well = {"api": all(serving), "processes": all(host.state == "running" for host in hosts.values())}
        well["store"], well["new-pods"], of_shop = await asyncio.gather(
            self._store_is_whole(), _holds(self._pods_start()), self._shop()
        )
        return [name for name in SYMPTOMS if not (well | of_shop).get(name, True)]

    async def _serves(self, server: str) -> bool:
        client = self._context.api_client(self._rpc, (server,), SLOW)
        stamp = {"metadata": {"annotations": {"capstan.dev/probe": meta.random_suffix(self._rpc.host.rng)}}}
        written = await client.patch("Namespace", "default", stamp)
        await asyncio.sleep(LAG)
        cached = await client.get("Namespace", "default", resource_version="0")
        return meta.revision_of(cached) >= meta.revision_of(written)

    async def _store_is_whole(self) -> bool:
        observer = Observer(self._context)
        before = await observer.member_statuses()
        if not (leader := leader_of(before)):
            return False
        await asyncio.sleep(LAG)
        after = (await observer.member_statuses()).values()
        following = [s for s in after if s.leader == leader and s.applied >= before[leader].commit and not s.alarms]
        return len(following) >= max(shop.SPEC.members, len(self._context.members))

    async def _pods_start(self) -> bool:
        if not (await self.client.list("DaemonSet", NAMESPACE, fields=f"metadata.name={self._canary}"))["items"]:
            canary = shop.canary(self._canary)
            canary["metadata"]["labels"] = {"monitor": "canary"}
            await self.client.create(canary)
        pods = (await self.client.list("Pod", NAMESPACE, labels=f"app={self._canary}"))["items"]
        return sum(map(views.pod_ready, pods)) >= shop.SPEC.workers

    async def _shop(self) -> dict[str, bool]:
        found = {}
        try:
            for kind in KINDS:
                listed = await self.client.list(kind, "" if kind in ("Node", "Namespace") else NAMESPACE)
                found[kind] = {meta.name_of(obj): obj for obj in listed["items"]}
        except StatusError:
            return {"unknown": False}
        usable = [views.node_ready(node) and not views.node_unschedulable(node) for node in found["Node"].values()]
        return {
            "nodes": sum(usable) >= shop.SPEC.workers,
            "replicas": all(_is_rolled_out(found["Deployment"].get(app)) for app in APPS),
            "traffic": all(_is_routed(found, app) for app in APPS) and _is_allowed(found),
        }


def _is_rolled_out(deployment: Object | None) -> bool:
    if deployment is None:
        return False
    status, wanted = deployment.get("status") or {}, deployment["spec"]["replicas"]
    counts = {status.get(count) for count in ("replicas", "updatedReplicas", "availableReplicas")}
    return wanted >= REPLICAS and counts == {wanted} and status["observedGeneration"] == meta.generation_of(deployment)


def _pods_of(found: dict[str, Object], app: str) -> list[Object]:
    return [pod for pod in found["Pod"].values() if meta.labels_of(pod).get("app") == app and views.pod_ready(pod)]


def _is_routed(found: dict[str, Object], app: str) -> bool:
    ports = views.service_ports(found["Service"][app]) if app in found["Service"] else []
    ends = {
        (address["ip"], port["port"])
        for subset in found["Endpoints"].get(app, {}).get("subsets") or ()
        for address in subset.get("addresses") or ()
        for port in subset.get("ports") or ()
        if any(own.port == PORT and own.name == port.get("name", "") for own in ports)
    }
    return bool(ends) and ends == {(views.pod_ip(pod), CONTAINER_PORT) for pod in _pods_of(found, app)}


def _is_allowed(found: dict[str, Object]) -> bool:
    policies = network_policy.PolicySet()
    for kind in network_policy.KINDS:
        for obj in found[kind].values():
            policies.set(kind, meta.key_of(obj), network_policy.essentials(kind, obj))
    peers = [[network_policy.Peer(views.pod_ip(p), meta.key_of(p)) for p in _pods_of(found, app)] for app in APPS]
    directions: tuple[network_policy.Direction, ...] = ("Ingress", "Egress")
    return all(
        policies.decide(direction, source, target, CONTAINER_PORT, "TCP").allowed
        for sources, targets in permutations(peers, 2)
        for source in sources
        for target in targets
        for direction in directions
    )
