"""Follows the secret values of a running cluster, so that they can be masked where a container has quoted them."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from functools import partial
from pathlib import Path

from capstan.connection.running_cluster import API_TIMEOUT, RunningCluster
from capstan.history.secrets.values import NOT_OF_HELM, Secrets
from cluster.api.meta import Object
from cluster.base.errors import StatusError, UsageError
from cluster.client.client import Client
from cluster.client.informer import Informer
from cluster.config.cluster_names import HUB, in_world
from cluster.proc.layout import Layout
from cluster.topology import apiservers

_SOURCES = {"Secret": NOT_OF_HELM, "ConfigMap": "", "Pod": ""}
"""The kinds from which a container gets its variables and files, each with a field selector."""
_PATIENCE = 2.0
"""Seconds by which an API that does not answer delays the first bodies."""
_LOOK_FOR_MEMBERS = 1.0


class ClusterSecrets:
    """Learns the values of one cluster, or of all clusters of a federation, and forgets none."""

    def __init__(self) -> None:
        self.hosts: set[str] = set()
        """The names under which it has joined the bus."""
        self._secrets = Secrets()
        self._informers: dict[tuple[Path, str], list[Informer]] = {}
        self._has_listed = asyncio.Event()
        self._waits_until = asyncio.get_running_loop().time() + _PATIENCE

    @property
    def known(self) -> Secrets | None:
        """None until each kind has been listed in each cluster."""
        has_listed = [any(informer.has_synced for informer in of_kind) for of_kind in self._informers.values()]
        return self._secrets if has_listed and all(has_listed) else None

    async def wait_for_first_lists(self) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout_at(self._waits_until):
                await self._has_listed.wait()

    async def run(self, world: Layout) -> None:
        following: dict[Path, asyncio.Task[None]] = {}
        async with asyncio.TaskGroup() as group:
            while True:
                folders = {layout.root for layout in (world, *world.members().values())}
                for gone in following.keys() - folders:
                    following.pop(gone).cancel()
                for folder in folders:
                    if folder not in following or following[folder].done():
                        following[folder] = group.create_task(self._follow(folder))
                        self._informers |= {(folder, kind): [] for kind in _SOURCES}
                self._informers = {key: found for key, found in self._informers.items() if key[0] in folders}
                await asyncio.sleep(_LOOK_FOR_MEMBERS)

    async def _follow(self, folder: Path) -> None:
        """Watches at every apiserver, because one that is cut off from the store keeps its watches without events."""
        with suppress(UsageError, StatusError, OSError):  # `run` tries again, and meanwhile nothing is `known`
            async with RunningCluster.at(folder, observer=True, time="follows") as running, AsyncExitStack() as stack:
                rpc = await running.rpc()
                tasks: list[asyncio.Task[None]] = []
                self.hosts.add(in_world(Layout.of(folder).member or HUB, rpc.host.name))
                for server in apiservers(running.spec):
                    client = Client(rpc, [server], timeout=API_TIMEOUT, user="admin")
                    for kind, fields in _SOURCES.items():
                        informer = Informer(client, kind, scope=("", "", fields))
                        informer.skip_unreadable = True
                        informer.on_change(partial(self._learn, kind))
                        self._informers[folder, kind].append(informer)
                        tasks += map(asyncio.create_task, (informer.run(), self._note_first_list(informer)))
                for task in tasks:
                    stack.callback(task.cancel)
                await asyncio.gather(*tasks)

    async def _note_first_list(self, informer: Informer) -> None:
        await informer.wait_synced()
        if self.known is not None:
            self._has_listed.set()

    def _learn(self, kind: str, old: Object | None, new: Object | None) -> None:
        if new is None:
            return
        if kind == "Pod" and old is not None and old.get("spec") == new.get("spec"):
            return  # most changes of a pod are those of its status
        self._secrets.add_objects(kind, [new])


@asynccontextmanager
async def following_secrets(layout: Layout) -> AsyncIterator[ClusterSecrets]:
    secrets = ClusterSecrets()
    task = asyncio.create_task(secrets.run(layout.world))
    try:
        yield secrets
    finally:
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task
