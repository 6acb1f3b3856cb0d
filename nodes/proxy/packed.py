"""kube-proxy of a node in a pack: Services and slices are watched, and the table is kept, once for all its nodes.

A proxy takes over the changes, and records "endpoints" as `component.py` does, while it runs and no partition separates
it from all apiservers. Other faults of its links do not act on it.
"""

from __future__ import annotations

import asyncio

from cluster.client.client import Client
from cluster.client.informer import InformerSet
from cluster.rpc import Rpc
from cluster.world.host import Address, Host
from cluster.world.proc.pack.guest import GuestLinks
from nodes.proxy.component import Config
from nodes.proxy.table import Changes, ServiceTable

__all__ = ["Config", "run"]

ITEM = "endpointslice.watch.item"
"""The kind of message that a proxy with a watch of its own would get."""


async def run(host: Host, config: Config) -> None:
    links = host.links
    assert isinstance(links, GuestLinks)
    watch: SharedWatch | None = links.pack.shared.get(__name__)
    if watch is None:
        watch = links.pack.shared[__name__] = SharedWatch(links.pack.host, config)
        links.pack.spawn(watch.run)
    changed = watch.proxies[links] = asyncio.Event()
    links.on_change(changed.set)
    known: dict[str, list[str]] = {}
    try:
        while True:
            changed.clear()
            ready = watch.ready
            if ready is not known and watch.is_within_reach(links):
                for service in {**known, **ready}:
                    if ready.get(service) is not known.get(service) and ready.get(service) != known.get(service):
                        host.note("endpoints", {"service": service, "ready": ready.get(service, [])})
                known = ready
                await asyncio.sleep(config.timing.pod_sync)  # kube-proxy: minSyncPeriod
            await changed.wait()
    finally:
        del watch.proxies[links]


class SharedWatch:
    """`host`: the pack's own."""

    def __init__(self, host: Host, config: Config) -> None:
        self.ready: dict[str, list[str]] = {}
        """Addresses by Service. Replaced and never changed: a proxy keeps the one that it has last seen."""
        self.proxies: dict[GuestLinks, asyncio.Event] = {}
        self._host = host
        self._config = config

    def is_within_reach(self, links: GuestLinks) -> bool:
        servers = self._config.apiservers
        return any(links.reaches(server, ITEM) for server in servers) or links.reaches(servers[0], ITEM, count=True)

    async def run(self) -> None:
        timing, table = self._config.timing, ServiceTable("", "")
        rpc = Rpc(self._host, keepalive=timing.watch_keepalive)
        client = Client(rpc, self._config.apiservers, timeout=timing.request_timeout, user="system:kube-proxy")
        informers = InformerSet(client, timing)
        informers.add("Service").on_change(lambda old, new: self._publish(table.service(old, new)))
        informers.add("EndpointSlice").on_change(lambda old, new: self._publish(table.slice(old, new)))
        faults_changed = asyncio.Event()
        self._host.links.on_change(faults_changed.set)
        while True:
            # A partition names the workers and not their pack, which would stay with an apiserver that they have left.
            async with asyncio.TaskGroup() as group:
                watching = group.create_task(informers.run())
                while (best := max((client.server, *client.servers.names), key=self._reached_by)) == client.server:
                    await faults_changed.wait()
                    faults_changed.clear()
                watching.cancel()
            while client.server != best:
                client.servers.fail_over(client.server)

    def _reached_by(self, server: Address) -> int:
        return sum(links.reaches(server, ITEM) for links in self.proxies)

    def _publish(self, changes: Changes) -> None:
        if changes.ready:
            self.ready = {service: ready for service, ready in {**self.ready, **changes.ready}.items() if ready}
            for changed in self.proxies.values():
                changed.set()
