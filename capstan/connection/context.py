"""The contexts through which actions reach a cluster that has no scenario: one of processes, or a simulated one."""

import fcntl
import os
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING

from capstan.connection.cluster_folder import SPEC, load_spec, save_spec
from capstan.connection.running_cluster import RunningCluster
from capstan.execution.context import OBSERVER, RunContext, RunEnvironment
from capstan.execution.standing import StandingContext
from capstan.nemesis.live.fault_list import beside_hosts
from capstan.scenario.model import ClusterShape
from capstan.simulation.noting import note_spec
from cluster.bus.rpc import Rpc
from cluster.client.client import Client
from cluster.config.addresses import split_machine
from cluster.config.spec import ClusterSpec
from cluster.federation.world.member_world import MemberWorld
from cluster.topology import Placement, placements, store_machines, workers
from cluster.world.host import Address

if TYPE_CHECKING:
    from capstan.execution.backups import Backup


class SimulatedContext(StandingContext):
    """Leaves the plain names of hosts to a scenario that is run in the same world."""

    standing_members: Mapping[str, RunContext] = MappingProxyType({})
    """The contexts through which the members of this hub are used, and their workers changed."""

    def __post_init__(self) -> None:
        super().__post_init__()
        self.first_spec = self.spec

    async def names_beside_hosts(self) -> list[str]:
        """Returns the names of its user's faults in force that do not show as a host that is down or paused."""
        listed = {row["id"] for row in beside_hosts(await self.world.call("status"))}
        return [fault.name for fault in self.injected if not listed.isdisjoint(fault.ids)]

    async def connect(self, name: Address, machine: str) -> Rpc:
        # The hub's context joins in a member too, for conditions and actions there.
        return await super().connect(f"{name}-{int(isinstance(self.world, MemberWorld))}", machine)

    async def shape(self) -> ClusterShape:
        if self.spec.federation is not None:
            specs = {name: member.spec for name, member in self.standing_members.items()}
            _set_members(self, {name: RunEnvironment(spec=spec, subnet=spec.subnet) for name, spec in specs.items()})
        return await super().shape()

    async def save(self) -> None:
        self.spec = _with_workers(self.spec, set(self.workers))


class LiveContext(StandingContext):
    """Follows the cluster's file, which other commands change too, and writes its own changes there."""

    def __init__(self, running: RunningCluster, seed: int = 0) -> None:
        from capstan.lifecycle.boot import worker_folders

        # A simulator in another process is as far out of an action's reach as processes are.
        paths = None if running.is_simulated else worker_folders(running.folder, running.world)
        super().__init__(running.world, running.spec, seed, RunEnvironment("proc", running.spec, paths))
        self.running = running
        self._saved = running.spec
        self._names: dict[Address, Address] = {}
        self._adopt(running.spec)

    async def connect(self, name: Address, machine: str) -> Rpc:
        if name == OBSERVER:
            return await self.running.rpc()
        return await super().connect(self._names.setdefault(name, self.running.world.unique(name)), machine)

    async def client(self) -> Client:
        return await self.running.client()

    def reload(self) -> None:
        """Takes over the members and workers that other commands have added or removed."""
        self._adopt(load_spec(self.running.folder))

    def _adopt(self, spec: ClusterSpec) -> None:
        from capstan.lifecycle.boot import member_environments

        if spec.stores != self._saved.stores:
            self.connected_store = None  # none of the members that it knows may be left
        self.spec = self._saved = self.running.spec = spec
        self.workers = dict.fromkeys(workers(spec))
        self.workers_ever |= self.workers
        if spec.federation is not None:
            _set_members(self, member_environments(self.running.folder, self.running.world))

    async def shape(self) -> ClusterShape:
        shape_of_hosts = await super().shape()
        self.reload()
        # `node add` of an earlier release did not write the file.
        self.workers_ever |= dict.fromkeys(name for name in shape_of_hosts.hosts if name.startswith("worker-"))
        return shape_of_hosts

    async def save(self) -> None:
        """Writes the changes for `up` and for other commands, and passes new members on to the supervisor."""
        before = self._saved
        self.change(self._merged)
        if self.spec.stores != before.stores:
            await self._configure()

    def change(self, change: Callable[[ClusterSpec], ClusterSpec]) -> None:
        """Changes the cluster's file, which no other command writes meanwhile."""
        from capstan.lifecycle.certificates import PKI, make_identities

        where, before = self.running.folder, self._saved
        lock = os.open(where, os.O_RDONLY)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self._adopt(change(load_spec(where)))
            save_spec(where, self.spec)
            note_spec(self.world, where / SPEC)
            # A simulated cluster has certificates only for kubectl, so one in a browser has none.
            has_certificates = not self.running.is_simulated or (where / PKI).exists()
            if has_certificates and set(workers(self.spec)) - set(workers(before)):
                make_identities(where, self.spec)
        finally:
            os.close(lock)

    def keep_backup(self, cluster: str, name: str, data: bytes) -> None:
        from capstan.backups.named_backups import write_named  # it imports the whole store

        write_named(self._folder_of(cluster), name, data)

    def find_backup(self, cluster: str, name: str) -> Backup | None:
        from capstan.backups.named_backups import read_named  # it imports the whole store

        return super().find_backup(cluster, name) or read_named(self._folder_of(cluster), name)

    def _folder_of(self, cluster: str) -> Path:
        return self.running.folder if cluster == self.cluster else self.running.world.layout.members()[cluster].root

    async def boot_anew(self, placed: Placement) -> None:
        from capstan.lifecycle.startup import wait_started

        await self.world.restart(placed.name)  # `_configure` has renewed what it starts with
        await wait_started(self.running, [placed.name])

    def _merged(self, spec: ClusterSpec) -> ClusterSpec:
        """Returns `spec`, which another command may have written meanwhile, with the changes of this context."""
        old, new = store_machines(self._saved), store_machines(self.spec)
        if new != old:
            stores = store_machines(spec) | {name: new[name] for name in new.keys() - old}
            spec = replace(spec, stores={name: on for name, on in stores.items() if name in new or name not in old})
        had, has = set(workers(self._saved)), set(self.workers)
        return _with_workers(spec, set(workers(spec)) - (had - has) | (has - had))

    async def _configure(self) -> None:
        """Renews what members and apiservers start with after a restart. While they run, they ask the store."""
        from capstan.lifecycle.boot import folders

        world = self.running.world
        hosts = await world.host_statuses()
        for placed in placements(self.spec, self.environment.folders and folders(self.running.folder, world)):
            if placed.component in ("store", "apiserver") and placed.name in hosts:
                config = dict(placed.spec.config)
                await world.call("configure", name=placed.name, target=placed.spec.target, config=config)


def _set_members(hub: RunContext, members: dict[str, RunEnvironment]) -> None:
    hub.environment = replace(hub.environment, spec=hub.spec, members=members)


def _with_workers(spec: ClusterSpec, machines: set[str]) -> ClusterSpec:
    numbers = sorted(split_machine(machine)[1] for machine in machines)
    has_gap = numbers != list(range(len(numbers)))
    return replace(spec, workers=len(numbers), worker_numbers=tuple(numbers) if has_gap else ())
