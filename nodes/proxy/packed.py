"""kube-proxy of a node in a pack: Services and slices are watched, and the table is kept, once for all its nodes.

A proxy takes over the changes, and records "endpoints" as `component.py` does. While a fault names its link to an
apiserver, it has a watch of its own, whose messages meet the fault like any others. That watch goes on from the shared
one's revision, so a fault that names a thousand proxies causes no list and no copy of the table.
"""

import asyncio

from cluster.api.meta import revision_of
from cluster.bus.rpc import Rpc
from cluster.bus.stream import CLOSE, PING
from cluster.client.client import Client
from cluster.client.reflector import Reflector
from cluster.faults.api_faults import matches
from cluster.faults.rules import ApiFault
from cluster.journal.decisions.values import record
from cluster.proc.pack.guest import GuestLinks
from cluster.world.host import Host
from nodes.proxy.component import Config
from nodes.proxy.decisions import routed
from nodes.proxy.ready_table import KINDS, ReadyTable

__all__ = ["Config", "run"]

ITEM = "endpointslice.watch.item"
"""The kind of message that brings a proxy the change of a slice."""
_VERBS = ("list", "list.reply", "watch", "watch.reply", "watch.item", "watch.items")
_MESSAGES = (PING, CLOSE, "stream.item", *(f"{kind.lower()}.{verb}" for kind in KINDS for verb in _VERBS))
"""All kinds of messages between a proxy and an apiserver."""


async def run(host: Host, config: Config) -> None:
    links = host.links
    assert isinstance(links, GuestLinks)
    watch: SharedWatch | None = links.pack.shared.get(__name__)
    if watch is None:
        watch = links.pack.shared[__name__] = SharedWatch(links.pack.host, config)
        links.pack.spawn(watch.run)
    proxy = _Proxy(host, links, config, watch)
    try:
        await proxy.run()
    finally:
        proxy.close()


class SharedWatch:
    """The watch of all proxies of a pack that no fault names. `host` is the pack's own."""

    def __init__(self, host: Host, config: Config) -> None:
        self.proxies: dict[GuestLinks, asyncio.Event] = {}
        """Each proxy that runs, with the event that wakes it."""
        self._host = host
        self._config = config
        self.followers: dict[_Proxy, None] = {}
        self.table = ReadyTable()
        self.table.on_change = self._publish
        # This is called before the pack reads another message, so no later change gets past a new fault.
        host.links.on_change(self._faults_changed)

    @property
    def ready(self) -> dict[str, list[str]]:
        """The ready addresses by Service."""
        return {service: ready for service in self.table.services() if (ready := self.table.ready(service))}

    async def run(self) -> None:
        await _watch(_client(self._host, self._config), self.table)

    def _publish(self, service: str, before: list[str]) -> None:
        for proxy in self.followers:
            proxy.changed(service, before)

    def _faults_changed(self) -> None:
        for proxy in [proxy for proxy in self.followers if proxy.is_named_by_a_fault()]:
            del self.followers[proxy]
            proxy.follow(self.table.branch())
        for wake in self.proxies.values():
            wake.set()


class _Proxy:
    """Records the changes of the table that it follows, which is the shared one or its own."""

    def __init__(self, host: Host, links: GuestLinks, config: Config, shared: SharedWatch) -> None:
        self._host = host
        self._links = links
        self._config = config
        self._shared = shared
        self._wake = shared.proxies[links] = asyncio.Event()
        self._recorded: dict[str, list[str]] = {}
        """The addresses that it last recorded of each Service that has changed since."""
        self._client: Client | None = None
        self._watching: asyncio.Task[None] | None = None
        self.follow(shared.table.branch(empty=True))

    def follow(self, own: ReadyTable) -> None:
        self._table = own
        own.on_change = self.changed

    def changed(self, service: str, before: list[str]) -> None:
        self._recorded.setdefault(service, before)
        self._wake.set()

    def is_named_by_a_fault(self) -> bool:
        """Returns whether a fault acts on its links, or makes an apiserver treat it otherwise than its pack."""
        name, pack = self._host.name, self._links.pack
        return any(self._links.has_fault(server, _MESSAGES) for server in self._config.apiservers) or any(
            matches(rule, name, verb, kind) != matches(rule, pack.host.name, verb, kind)
            for rule in pack.network.rules.rules
            if type(rule) is ApiFault
            for kind in KINDS
            for verb in ("list", "watch")
        )

    async def run(self) -> None:
        async with asyncio.TaskGroup() as group:
            while True:
                self._wake.clear()
                is_settled = self._choose_watch(group)
                if self._record() or not is_settled:
                    await asyncio.sleep(self._config.timing.pod_sync)  # kube-proxy: minSyncPeriod
                if is_settled:
                    await self._wake.wait()

    def close(self) -> None:
        del self._shared.proxies[self._links]
        self._shared.followers.pop(self, None)

    def _choose_watch(self, group: asyncio.TaskGroup) -> bool:
        """Starts or ends its own watch. Returns False while it waits for the shared one, which lags behind."""
        shared = self._shared.table
        if self._table is shared:
            return True
        is_named = self.is_named_by_a_fault()
        if is_named or not shared.has_caught_up_with(self._table):
            if self._watching is None:
                self._client = self._client or _client(self._host, self._config)
                self._watching = group.create_task(_watch(self._client, self._table))
            return is_named
        if self._watching is not None:
            self._watching.cancel()
            self._watching = None
        self._table.on_change = lambda service, before: None  # its watch may take one more event before it ends
        for service in dict.fromkeys((*shared.services(), *self._table.services())):
            if (before := self._table.ready(service)) is not shared.ready(service):
                self._recorded.setdefault(service, before)
        self._table = shared
        self._shared.followers[self] = None
        return True

    def _record(self) -> bool:
        """Returns whether anything has changed."""
        if self._host.is_disabled("proxy"):
            return False
        recorded, self._recorded = self._recorded, {}
        changed = [service for service, before in recorded.items() if self._table.ready(service) != before]
        # All followers of the shared table decide alike, so the first of them gives the reason for hundreds.
        gives_reasons = self._table is not self._shared.table or self is next(iter(self._shared.followers))
        for service in changed:
            ready = self._table.ready(service)
            self._host.note("endpoints", {"service": service, "ready": ready})
            if gives_reasons:
                record(self._host, routed(service, len(ready), *self._table.newest_source(service)))
        return bool(changed)


class _TableReflector(Reflector):
    """Keeps one kind of a table up to date, from the table's revision on."""

    def __init__(self, client: Client, kind: str, table: ReadyTable) -> None:
        super().__init__(client)
        self._kind = kind
        self._table = table
        if table.revisions[kind]:
            self._mark_synced(table.revisions[kind])

    async def _list(self) -> None:
        answer = await self.client.list(self._kind, resource_version=str(self.revision or ""))
        self._table.replace(self._kind, answer["items"], revision_of(answer))
        self._mark_synced(revision_of(answer))

    async def _watch(self) -> None:
        async with self.client.watch(self._kind, resource_version=str(self.revision)) as events:
            async for event in events:
                self._table.apply(self._kind, event["type"], event["object"])
                self.revision = self._table.revisions[self._kind]
                del event  # or each of a thousand watches would keep a whole slice until its next event


def _client(host: Host, config: Config) -> Client:
    rpc = Rpc(host, keepalive=config.timing.watch_keepalive)
    return Client(rpc, config.apiservers, timeout=config.timing.request_timeout, user="system:kube-proxy")


async def _watch(client: Client, table: ReadyTable) -> None:
    async with asyncio.TaskGroup() as group:
        for kind in KINDS:
            group.create_task(_TableReflector(client, kind, table).run())
