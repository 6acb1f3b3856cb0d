"""The kubelet's half of attaching and reclaiming disks. It meets the controllers in the Node object.

Rule 1: a disk is mounted only after one version of the Node, read from the store, had it both in
        `status.volumesInUse` and in `status.volumesAttached`. From then on only force detaches it.
Rule 2: it stays in volumesInUse until the containers of its pods have ended. After a restart nothing is taken out
        before the disks of all containers that were found are known.
"""

import asyncio
from contextlib import suppress

from cluster.api import meta
from cluster.api.core.volume_views import (
    DISCARD,
    LOCAL_FOLDER,
    attachable_name,
    discarded_disks,
    volumes_attached,
    volumes_in_use,
)
from cluster.api.validation import formats
from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.world.host import Host
from nodes.kubelet.config import Config
from nodes.kubelet.observed_state import Object
from nodes.kubelet.pod_timers import sleep_until_tick
from nodes.runtime.interface import RuntimeFailure, Volume, VolumeStore

_FIRST_LOOK = 0.5
"""Seconds after which Kubernetes' kubelet looks again whether a disk is attached. Each further wait is doubled."""


class NodeDisks:
    """`node`: the newest known version of the Node. Pods are named by their uids."""

    def __init__(self, host: Host, config: Config, client: Client, store: VolumeStore) -> None:
        self._host, self._config, self._client, self._store = host, config, client, store
        self.node: Object = {}
        self._attached: set[str] = set()
        """The attached disks by the watch of the Node. As in Kubernetes, no mount is tried before it has the disk."""
        self._held: dict[str, dict[str, str]] = {}
        """Pod to its PersistentVolumes, each with its name in the Node's status ("" if it needs no attaching)."""
        self._unknown: set[str] = set()
        self._unreported: set[str] = set()
        """The pods whose disks wait for the next report."""
        period = config.timing.volumes_in_use_update
        self._a_report = host.rng.uniform(0.0, period) if period else 0.0
        """The time of one of the periodic reports. Kubelets boot at different times, so it is drawn."""
        self._running = False
        self._unanswered: Object | None = None
        self._writing = asyncio.Lock()
        self._changed = asyncio.Event()

    def observe(self, node: Object | None) -> None:
        """Takes the Node from its watch."""
        if node is None:
            return
        before, self._attached = self._attached, volumes_attached(node)
        if before != self._attached:
            self._notify()
        self._take(node)

    def _take(self, node: Object) -> None:
        if not self.node or meta.revision_of(node) > meta.revision_of(self.node):
            before, self.node = self.node, node
            if any(part(before) != part(node) for part in (volumes_in_use, discarded_disks)):
                self._notify()

    def adopt(self, pod: str) -> None:
        """The pod has containers from before the restart, which may use any disk until `hold` says which."""
        self._unknown.add(pod)

    def hold(self, pod: str, volumes: list[Object]) -> None:
        """These are the pod's PersistentVolumes, until `release`."""
        held = {meta.name_of(volume): attachable_name(volume) for volume in volumes}
        if pod in self._unknown or held != self._held.get(pod, {}):
            self._unreported.discard(pod)
            is_new = any(held.values()) and pod not in self._unknown
            if is_new and self._config.timing.volumes_in_use_update:
                self._unreported.add(pod)
            self._unknown.discard(pod)
            self._held[pod] = held
            self._notify()

    def release(self, pod: str) -> None:
        self.hold(pod, [])
        self._held.pop(pod, None)

    def is_reported(self, pod: str) -> bool:
        return pod not in self._unreported

    async def wait_reported(self, pod: str) -> None:
        """Waits for the first report of the disks that a pod has begun to hold."""
        if pod in self._unreported:
            await self._wait_for_report()
            self._unreported.discard(pod)

    async def _wait_for_report(self) -> None:
        if period := self._config.timing.volumes_in_use_update:
            await sleep_until_tick(self._host.clock, self._a_report, period)

    async def may_mount(self, volume: Object) -> bool:
        """Of a PersistentVolume that is held. StatusError if the Node cannot be read or written."""
        name = attachable_name(volume)
        if not name:
            return True
        if not self._running or name not in self._attached:
            return False
        node = await self._report()
        return name in volumes_attached(node) and name in volumes_in_use(node)

    async def wait_attached(self, volumes: list[Object], seconds: float) -> None:
        """Until `may_mount` is worth asking again for all of them, for so many seconds at most."""
        pause = _FIRST_LOOK
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                while not (self._running and {*map(attachable_name, volumes)} <= self._attached):
                    if self._config.timing.volume_poll:
                        await asyncio.sleep(pause)
                        pause *= 2
                    else:
                        await self._changed.wait()

    async def run(self) -> None:
        """For ever. Call it when the node is registered, its pods are known and orphans are removed."""
        self._running = True
        self._notify()
        timing, failures = self._config.timing, 0
        while True:
            changed = self._changed
            try:
                if self._unanswered or self._wanted(self.node) != volumes_in_use(self.node):
                    await self._wait_for_report()
                    await self._report()
                await self._discard()
            except StatusError, RuntimeFailure:
                failures += 1
                await asyncio.sleep(Backoff(timing.pod_sync, timing.node_status_update).delay(failures))
            else:
                failures = 0
                await changed.wait()

    def _notify(self) -> None:
        self._changed.set()
        self._changed = asyncio.Event()

    def _wanted(self, node: Object) -> set[str]:
        names = {name for held in self._held.values() for name in held.values() if name}
        return names | volumes_in_use(node) if self._unknown else names

    async def _report(self) -> Object:
        """The Node as the store has it, with volumesInUse as it should be."""
        async with self._writing:
            while True:
                if self._unanswered is not None:
                    await self._write(self._unanswered)
                node = await self._client.get("Node", self._config.node)
                self._take(node)
                wanted = self._wanted(node)
                if wanted == volumes_in_use(node):
                    return node
                self._unanswered = {"metadata": _version(node), "status": {"volumesInUse": sorted(wanted) or None}}

    async def _write(self, patch: Object) -> None:
        """It is repeated until it has an answer: else it could take effect later, when the disk is in use again."""
        try:
            await self._client.patch("Node", self._config.node, patch, subresource="status")
        except StatusError as error:
            if error.reason not in ("Conflict", "NotFound"):
                raise
        self._unanswered = None

    async def _discard(self) -> None:
        """Erase the disks that the provisioner has given up. A pod that was deleted by force may still use one."""
        listed = discarded_disks(self.node)
        free = [name for name in listed if not any(name in held for held in self._held.values())]
        if not free or self._unknown:
            return
        for name in free:
            if formats.dns_subdomain(name):  # not the name of a volume, and perhaps a path
                continue
            try:
                await self._store.erase("", Volume(name, disk=name))
                await self._store.erase("", Volume(name, host_path=f"{LOCAL_FOLDER}/{name}"))
            except RuntimeFailure as failure:
                self._client.event(self.node, "Warning", failure.reason, f'volume "{name}": {failure.message}')
                raise
            self._host.note("disk-erased", {"volume": name})
        rest = ",".join(name for name in discarded_disks(self.node) if name not in free)
        patch = {"metadata": {**_version(self.node), "annotations": {DISCARD: rest or None}}}
        self._take(await self._client.patch("Node", self._config.node, patch))


def _version(node: Object) -> Object:
    return {"resourceVersion": node["metadata"]["resourceVersion"]}
