"""The cloud's process: its API on the bus (`cloud.VERB`), and the health checks of its balancers.

The journal gets "balancer" {"service", "ip", "nodes"} when the nodes that get a balancer's connections change.
"""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Rpc
from cluster.bus.wire import pack, unpack
from cluster.config.node_hosts import host_on
from cluster.config.spec import Timing
from cluster.world.host import Host
from nodes.cloud.balancers import Balancers, Object

FILE = "balancers"
LABELS = {"node.kubernetes.io/instance-type": "capstan.small"}
LONGEST_CHECK_INTERVAL = 2.0

Verb = Callable[[Object, bool], Awaitable[Object]]
"""(request, whether to lie) to the answer."""


@dataclass(frozen=True, slots=True)
class Config:
    """`addresses`: the range of its balancers. `container_socket`: the data path's is beside it; "": there is none."""

    addresses: str
    timing: Timing = field(default_factory=Timing)
    container_socket: str = ""


async def run(host: Host, config: Config) -> None:
    """For ever."""
    cloud = Cloud(host, config)
    while True:
        await cloud.check_health()
        await asyncio.sleep(min(2 * config.timing.node_monitor_period, LONGEST_CHECK_INTERVAL))


class Cloud:
    def __init__(self, host: Host, config: Config) -> None:
        self._host = host
        self._config = config
        self._balancers = Balancers(config.addresses, unpack(host.disk.read(FILE)) if FILE in host.disk.names() else {})
        self._published: list[Object] = []
        self._in_order = asyncio.Lock()
        self._rpc = Rpc(host)
        verbs: dict[str, Verb] = {
            "get-instance": self._get_instance,
            "set-routes": self._set_routes,
            "ensure-balancer": self._ensure_balancer,
            "delete-balancer": self._delete_balancer,
        }
        for name, verb in verbs.items():
            self._rpc.serve(f"cloud.{name}", partial(self._answer, name, verb))

    async def _answer(self, name: str, verb: Verb, request: Request) -> Object:
        effect = self._host.faults.request(request.src, name, name.partition("-")[2])
        answer = None if effect.code else await verb(request.body, effect.lie)
        await asyncio.sleep(effect.seconds)
        if answer is None:
            raise StatusError("ServiceUnavailable", f"the cloud refuses {name}")
        return answer

    async def _get_instance(self, request: Object, lie: bool) -> Object:
        return {"state": "gone" if lie else await self._host.power(request["name"]), "labels": LABELS}

    async def _set_routes(self, request: Object, lie: bool) -> Object:
        """The routes that exist afterwards. One needs an instance to lead to."""
        return {node: cidr for node, cidr in request.items() if not lie and await self._host.power(node) != "gone"}

    async def _ensure_balancer(self, request: Object, lie: bool) -> Object:
        ip = self._balancers.ensure(request, pretend=lie)
        await self._save()
        await self.check_health()
        return {"ip": ip}

    async def _delete_balancer(self, request: Object, lie: bool) -> Object:
        if not lie:
            self._balancers.by_id.pop(request["id"], None)
            await self._save()
        return {}

    async def _save(self) -> None:
        async with self._in_order:
            await self._host.disk.replace(FILE, pack(self._balancers.by_id))

    async def check_health(self) -> None:
        await asyncio.gather(*map(self._check, self._balancers.nodes()))
        async with self._in_order:
            before, self._published = self._published, self._balancers.in_service()
            for each in self._published:
                if each not in before:
                    self._host.note(
                        "balancer", {"service": each["service"], "ip": each["ip"], "nodes": [*each["nodes"]]}
                    )
            if self._config.container_socket and (before or self._published):
                await self._program()

    async def _check(self, node: str) -> None:
        proxy, timeout = host_on(node, "proxy"), min(self._config.timing.request_timeout, 2.0)
        try:
            serves = await self._rpc.call(proxy, "proxy.health", self._balancers.local_services(), timeout=timeout)
        except StatusError:
            serves = None
        self._balancers.checked(node, serves)

    async def _program(self) -> None:
        """Also without a change: the data path may have started again."""
        from cluster.proc.layout import NETWORK_SOCKET  # not in the simulator, which has no sockets
        from cluster.proc.network.client import ask

        path = Path(self._config.container_socket).with_name(NETWORK_SOCKET)
        await ask(path, "balancers", {"balancers": self._published})
