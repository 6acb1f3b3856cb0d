"""kube-proxy of one node: follows Services and EndpointSlices, and applies the table's rules.

When the ready addresses of a Service change in this node's table, it records "endpoints" {"service": "ns/name",
"ready": [ip, ...]} in the journal. Checks measure failover times by it. For a NetworkPolicy it records "policy"
{"policy": "ns/name", "spec": a hash, or "" once it is deleted}.
"""

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any

from cluster.api import meta, network_policy, views
from cluster.api.meta import Object
from cluster.base.errors import StatusError, UsageError
from cluster.bus.rpc import Request, Rpc
from cluster.client.client import Client
from cluster.client.informer import InformerSet
from cluster.config.spec import Timing
from cluster.federation.world.member_host import cluster_of_host
from cluster.journal.decisions.values import record
from cluster.world.host import Host
from nodes.proxy.balance import MODES
from nodes.proxy.decisions import routed
from nodes.proxy.table import Changes, ServiceTable

if TYPE_CHECKING:
    from nodes.proxy.programmer import Programmer


@dataclass(frozen=True, slots=True)
class Config:
    apiservers: tuple[str, ...]
    node: str
    """The name of this machine's Node."""
    node_ip: str = ""
    """The address for NodePorts; "": none."""
    timing: Timing = field(default_factory=Timing)
    forward: bool = False
    """Whether to forward connections, or only to keep the table (in the simulator)."""
    mode: str = "random"
    container_socket: str = ""
    """Where the proxy starts the cluster's data path, which it programs if it forwards."""
    simulated_path: bool = False
    """Whether it programs the simulator's data path, which exists only in runs with HTTP clients."""

    def __post_init__(self) -> None:
        if self.mode not in MODES:
            raise UsageError(f"unknown mode {self.mode!r}", place="proxy", remedy=f"one of {', '.join(MODES)}")
        if self.forward and not self.node_ip:
            raise UsageError("forwarding needs a node_ip", place="proxy")
        if self.forward and not self.container_socket:
            raise UsageError("forwarding needs a container_socket", place="proxy")


async def run(host: Host, config: Config) -> None:
    """Runs for ever."""
    await serve(host, config, lambda rpc: Proxy(host, config))


async def serve(host: Host, config: Config, new_proxy: Callable[[Rpc], Proxy]) -> None:
    rpc = Rpc(host, keepalive=config.timing.watch_keepalive, is_aligned=config.timing.is_aligned)
    client = Client(
        rpc,
        config.apiservers,
        timeout=config.timing.request_timeout,
        user="system:kube-proxy",
    )
    informers = InformerSet(client, config.timing)
    informers.add("Service")
    informers.add("EndpointSlice")
    proxy = new_proxy(rpc)
    informers.cache.on_change("Service", proxy.service_changed)
    informers.cache.on_change("EndpointSlice", proxy.slice_changed)
    rpc.serve("proxy.health", partial(proxy.health, informers))
    if config.forward:
        from nodes.proxy.health import HealthServers  # the simulator has no sockets

        health = HealthServers(host, config.node_ip, proxy.table, config.container_socket)
        informers.cache.on_change("Service", health.service_changed)
    async with asyncio.TaskGroup() as group:
        group.create_task(informers.run())
        if config.simulated_path or config.forward:
            await proxy.program(informers)
        else:
            await informers.wait_synced()


class Proxy:
    """Passes the table's changes to the journal and the data path."""

    def __init__(self, host: Host, config: Config) -> None:
        self.table = ServiceTable(config.node, config.node_ip)
        self._host = host
        self._config = config
        self._policies = network_policy.PolicySet()
        self._programmer: Programmer | None = None
        self.lab: Mapping[str, Any] | None = None
        """A student's balancer for the data path to run (capstan/course/labs/hosts/balancer.py)."""

    async def health(self, informers: InformerSet, request: Request) -> list[str]:
        """The cloud's health check: which of these Services have a ready pod on this node."""
        if not informers.has_synced:
            raise StatusError("ServiceUnavailable", "the proxy has no rules yet")
        return [service for service in request.body if self.table.local_endpoints(service)]

    async def program(self, informers: InformerSet) -> None:
        """Keep this node's part of the data path up to date, for ever."""
        from nodes.proxy.programmer import JournalProgrammer, Programmer  # most simulations need neither

        config = self._config
        state = (config.mode, self.table, self._policies)
        if config.simulated_path:
            programmer: Programmer = JournalProgrammer(self._host, *state)
        else:
            programmer = Programmer(config.container_socket, self._host.machine, *state)
        self._programmer, programmer.lab = programmer, self.lab
        programmer.speak_for(cluster_of_host(self._host))
        informers.add("Node", fields=f"metadata.name={config.node}").on_change(self._node_changed)
        policies = informers.add("NetworkPolicy")
        exists = asyncio.Event()
        policies.on_change(lambda old, new: exists.set())
        await programmer.start_data_path()
        await informers.wait_synced()
        async with asyncio.TaskGroup() as group:
            following = group.create_task(self._follow_policies(informers, exists))
            if exists.is_set():
                await following  # or a restart would lift the policies for a moment
            await programmer.run()

    async def _follow_policies(self, informers: InformerSet, exists: asyncio.Event) -> None:
        """All pods are watched only once there is a policy."""
        await exists.wait()
        for kind in ("Namespace", "Pod", "NetworkPolicy"):
            await informers.add(kind).wait_synced()
            informers.cache.on_change(kind, partial(self._policy_input_changed, kind))
            for obj in informers.cache.list(kind):
                self._policy_input_changed(kind, None, obj)

    def _policy_input_changed(self, kind: str, old: Object | None, new: Object | None) -> None:
        if self._host.is_disabled("policy-updates") and self._host.name == "proxy-0":
            return
        key = meta.key_of(new or old or {})
        if self._policies.set(kind, key, None if new is None else network_policy.essentials(kind, new)):
            assert self._programmer is not None
            self._programmer.send([], [(kind, key)])
            if kind == "NetworkPolicy":
                self._host.note(
                    "policy", {"policy": key, "spec": "" if new is None else meta.template_hash(new.get("spec") or {})}
                )

    def _node_changed(self, old: Object | None, new: Object | None) -> None:
        if new is not None:
            self._on_changes(self.table.zone(views.node_zone(new)))

    def service_changed(self, old: Object | None, new: Object | None) -> None:
        changes = self.table.service(old, new)
        self._record(changes, "Service", old, new)
        self._on_changes(changes)

    def slice_changed(self, old: Object | None, new: Object | None) -> None:
        if self._host.is_disabled("proxy"):
            return
        changes = self.table.slice(old, new)
        if not all(changes.ready.values()):
            self._host.mark("service-without-endpoints")
        self._record(changes, "EndpointSlice", old, new)
        self._on_changes(changes)

    def _record(self, changes: Changes, kind: str, old: Object | None, new: Object | None) -> None:
        changed = new or old or {}
        for service, ready in changes.ready.items():
            key, revision = meta.key_of(changed), meta.revision_of(changed)
            record(self._host, routed(service, len(ready), kind, key, revision, is_gone=new is None))

    def _on_changes(self, changes: Changes) -> None:
        for service, ready in changes.ready.items():
            self._host.note("endpoints", {"service": service, "ready": ready})
        for rule in changes.set.values():
            if rule.scheduler and rule.scheduler not in MODES:
                self._host.note("unknown-scheduler", {"service": rule.service, "known": list(MODES)})
        if self._programmer is not None:
            self._programmer.send([*changes.removed, *changes.set], [])
