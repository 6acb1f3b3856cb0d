"""The functions of a cluster, each as a task that returns when it has succeeded, however long that takes."""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from ipaddress import ip_address, ip_network
from itertools import count
from typing import Any

from capstan.execution.context import RunContext
from capstan.failure_modes.losses import WORKERS
from cluster.api import meta, views
from cluster.api.meta import Object
from cluster.base.errors import StatusError
from cluster.client.client import Client

NAMESPACE = "default"
FUNCTIONS = {
    "write": "A client that knows all apiservers changes an object.",
    "read": "It reads the object's latest state.",
    "schedule": "It creates a pod, which is given a node: possibly one whose loss is not yet noticed.",
    "heal": "It deletes a pod, and the Deployments have all replicas ready again, on machines that run.",
    "route": "The proxy of each running node leads a Service to pods, and to none on a machine that is off.",
    "scale": "It scales a Deployment up, whose new pod is given a node, and down again.",
}


def _object(kind: str, name: str, version: str = "v1", **fields: Any) -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": NAMESPACE}, **fields}


def _deployment(name: str, replicas: int) -> Object:
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": name, "image": "nginx"}]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return _object("Deployment", name, "apps/v1", spec=spec)


def objects() -> list[Object]:
    """`web` has a pod on each node and is left alone, so that no task disturbs the routes."""
    service = _object("Service", "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]})
    deployments = [_deployment("web", WORKERS), _deployment("healed", 1), _deployment("scaled", 0)]
    return [*deployments, service, _object("ConfigMap", "probe")]


class Functions:
    """A method for each of FUNCTIONS. `pause`: the wait between two attempts, given the seconds since the first."""

    def __init__(self, context: RunContext, client: Client, pause: Callable[[float], Awaitable[None]]) -> None:
        self._context, self._client, self._pause = context, client, pause
        self._numbers = count()
        self._tables: dict[str, list[str]] = {}
        self._records_read = 0

    async def _until(self, attempt: Callable[[], Awaitable[Any]], also: str = "") -> Any:
        """`also`: the error which says that an earlier attempt, whose answer was lost, has had its effect."""
        began = self._context.world.time()
        while True:
            try:
                if result := await attempt():
                    return result
            except StatusError as error:
                if error.reason == also:
                    return None
            await self._pause(self._context.world.time() - began)

    async def _pods(self, app: str) -> list[Object]:
        listed = await self._client.list("Pod", NAMESPACE, labels=f"app={app}")
        return [pod for pod in listed["items"] if views.is_pod_active(pod)]

    async def _proxies(self) -> dict[str, str]:
        """Those that run, with their machines."""
        hosts = await self._context.world.host_statuses()
        return {n: host.machine for n, host in hosts.items() if n.startswith("proxy-") and host.state == "running"}

    async def write(self) -> None:
        change = {"data": {"n": str(next(self._numbers))}}
        await self._until(lambda: self._client.patch("ConfigMap", "probe", change, namespace=NAMESPACE))

    async def read(self) -> None:
        await self._until(lambda: self._client.get("ConfigMap", "probe", NAMESPACE))

    async def schedule(self) -> None:
        name = f"probe-{next(self._numbers)}"
        pod = _object("Pod", name, spec={"containers": [{"name": "probe", "image": "nginx"}]})

        async def node() -> str:
            return views.pod_node(await self._client.get("Pod", name, NAMESPACE))

        await self._until(lambda: self._client.create(pod), "AlreadyExists")
        await self._until(node)
        with suppress(StatusError):
            await self._client.delete("Pod", name, NAMESPACE, grace=0)

    async def heal(self) -> None:
        async def has(app: str, replicas: int) -> bool:
            pods = [pod for pod in await self._pods(app) if meta.name_of(pod) != name]
            running = (await self._proxies()).values()
            return sum(views.pod_ready(pod) and views.pod_node(pod) in running for pod in pods) >= replicas

        name = meta.name_of((await self._until(lambda: self._pods("healed")))[0])
        await self._until(lambda: self._client.delete("Pod", name, NAMESPACE), "NotFound")
        await self._until(lambda: has("healed", 1))
        await self._until(lambda: has("web", WORKERS))

    async def scale(self) -> None:
        await self._scale_to(1)
        await self._scale_to(0)

    async def _scale_to(self, replicas: int) -> None:
        async def reached() -> bool:
            pods = await self._pods("scaled")
            return len(pods) == replicas and all(map(views.pod_node, pods))

        await self._until(lambda: self._client.scale("Deployment", "scaled", NAMESPACE, replicas))
        await self._until(reached)

    async def route(self) -> None:
        await self._until(self._routes_are_right)

    async def _routes_are_right(self) -> bool:
        records = await self._context.world.journal()
        for record in records[self._records_read :]:
            if record[4] == "endpoints" and record[5]["service"] == f"{NAMESPACE}/web":
                self._tables[record[2]] = record[5]["ready"]
        self._records_read = len(records)
        proxies = await self._proxies()
        live = [ip_network(self._context.spec.addresses.pod_cidr(machine)) for machine in proxies.values()]
        tables = [self._tables.get(proxy, []) for proxy in proxies]
        addresses = map(ip_address, {ip for table in tables for ip in table})
        return all(tables) and all(any(address in network for network in live) for address in addresses)
