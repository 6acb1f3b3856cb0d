"""What a scenario, a test or a command may do to a running cluster of processes, or to one member of a federation."""

import asyncio
import os
import time
from collections.abc import Mapping, Sequence
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, Any

from cluster.base.errors import UsageError
from cluster.config.cluster_names import cluster_of
from cluster.faults.held.owners import origin
from cluster.federation.world.member_world import MemberWorld
from cluster.proc import reason_files
from cluster.proc.layout import ON_NODE, Layout
from cluster.proc.platform.sockets import nonblocking_unix_socket
from cluster.proc.process_table import root_processes
from cluster.proc.remote_world import RemoteWorld
from cluster.proc.remove_tree import remove_tree
from cluster.supervisor.control_protocol import (
    ControlClient,
    call_blocking,
    encode_frame,
    error_from,
)
from cluster.supervisor.standstill import StandstillWatch
from cluster.world.host import Address, Disk, Host

if TYPE_CHECKING:
    from cluster.bus.zeromq.curve_auth import CurveAuth
    from cluster.proc.host import HostHandle

PING_TIMEOUT = 60.0
"""Seconds, for a supervisor that hangs although it is not stopped."""
_joined = count()


def unique(name: str) -> Address:
    return f"{name}-{os.getpid()}-{next(_joined)}"


class ProcWorld(RemoteWorld):
    """The world of a cluster of processes, reached through its supervisor's control socket.

    world = await ProcWorld.connect(directory); ...; await world.close()
    """

    def __init__(self, directory: Path | str) -> None:
        super().__init__(directory)
        self._client: ControlClient | None = None
        self._auth: CurveAuth | None = None
        self._joined_hosts: dict[Address, HostHandle] = {}
        self._epoch: float | None = None

    @classmethod
    async def connect(cls, directory: Path | str) -> ProcWorld:
        """UsageError if no cluster is up in `directory`."""
        world = cls(directory)
        if world.layout.member:
            world = MemberProcWorld(world.layout)
        try:
            async with asyncio.timeout(PING_TIMEOUT):
                await world.call("ping")
        except TimeoutError:
            await world.close()
            text = f"the supervisor has not answered for {PING_TIMEOUT:g} s"
            remedy = "the machine may be overloaded or its disk may hang; `down` ends the cluster"
            raise UsageError(text, place=str(world.layout.root), remedy=remedy, status=1) from None
        except BaseException:
            await world.close()
            raise
        return world

    async def close(self) -> None:
        for name in list(self._joined_hosts):
            await self.leave(name)
        if self._client is not None:
            self._client.close()
            self._client = None
        if self._auth is not None:
            self._auth.close()
            self._auth = None

    async def call(self, op: str, **fields: Any) -> Any:
        if self._client is None:
            opened = await self._open()
            self._client = self._client or opened
            if self._client is not opened:  # a call at the same time was first
                opened.close()
        return await self._client.call(op, **(fields | dict(origin())))

    def is_connected(self) -> bool:
        return self._client is not None and not self.has_lost_supervisor()

    def has_lost_supervisor(self) -> bool:
        return self._client is not None and self._client.protocol.transport is None

    def unique(self, name: str) -> Address:
        return unique(name)

    async def _open(self) -> ControlClient:
        try:
            return await ControlClient.open(self.layout.control)
        except UsageError:
            if not (found := root_processes(self.layout.root)):
                raise
        text = f"the cluster runs (pid {found[0].pid}), but its control socket is missing"
        remedy = "unless it is just starting or ending: `down`, then `up`"
        raise UsageError(text, place=str(self.layout.control), remedy=remedy, status=1)

    def disk_of(self, name: Address) -> Disk:
        from cluster.proc.disk.read_only import ReadOnlyDisk  # few commands need this import

        return ReadOnlyDisk(self.layout.data(name))

    async def replace_disks(
        self, names: Sequence[Address], files: Mapping[str, bytes], beside: Mapping[str, bytes]
    ) -> str:
        """The supervisor swaps the disks, so that the end of this process cannot stop that half way."""
        from cluster.proc import disk_swap  # few commands need this import

        folders = [self.layout.data(name) for name in names]
        staged = disk_swap.stage(folders[0].parent.parent, {folder.name: files for folder in folders}, beside)
        try:
            return str(await self.call("swap-disks", names=list(names), staged=staged.name))
        except UsageError:
            remove_tree(staged)
            raise

    async def join(self, name: Address, machine: str) -> Host:
        from cluster.bus.zeromq.curve_auth import CurveAuth
        from cluster.bus.zeromq.network_state import NetworkState
        from cluster.proc.host import build_host

        if ON_NODE in os.environ and os.environ[ON_NODE] == str(self.layout.netns.resolve()):
            text = "this needs the cluster's message bus, which does not reach into a node of the pod network private"
            raise UsageError(text, remedy="use kubectl on the node, or call this outside of `run-on`", status=1)
        sock = nonblocking_unix_socket()
        network = NetworkState(sock, on_end=lambda: self._supervisor_gone(name))
        loop = asyncio.get_running_loop()
        try:
            await loop.sock_connect(sock, str(self.layout.control))
            await loop.sock_sendall(sock, encode_frame({"op": "join", "req": 1, "name": name, "machine": machine}))
            answer = await StandstillWatch(sock).wait(loop.create_task(network.receive_settings_async()))
            if "error" in answer:
                raise error_from(answer["error"])
            if self._auth is None:
                self._auth = CurveAuth()
            handle = build_host(network, answer["ok"], self._auth)
        except BaseException:
            network.close()
            raise
        self._joined_hosts[name] = handle
        return handle.host

    async def leave(self, name: Address) -> None:
        handle = self._joined_hosts.pop(name, None)
        if handle is None:
            raise UsageError(
                f"no host {name!r} has joined from here",
                remedy=f"one of: {', '.join(sorted(self._joined_hosts)) or 'none'}",
            )
        handle.close()
        try:
            await self.call("leave", name=name)
        except UsageError:  # no error if the cluster has ended
            if self.layout.is_up():
                raise

    def _supervisor_gone(self, name: Address) -> None:
        handle = self._joined_hosts.get(name)
        if handle is not None:
            handle.bus.close()

    def note_fault(self, event: str, data: Mapping[str, Any]) -> None:
        reason_files.note_fault(self.layout.reasons, self.time(), event, data)

    def time(self) -> float:
        if self._epoch is None:
            self._epoch = float(call_blocking(self.layout.control, "ping")["epoch"])
        return time.monotonic() + self._epoch


class MemberProcWorld(MemberWorld, ProcWorld):
    """The `ProcWorld` of a member of a federation. It adds the supervisor's other operations to what `MemberWorld`
    renames. Its status has only the member's hosts."""

    whole: ProcWorld

    def __init__(self, layout: Layout) -> None:
        MemberWorld.__init__(self, ProcWorld(layout.world.root), layout.member)
        self.layout = layout

    async def close(self) -> None:
        await self.whole.close()

    def has_lost_supervisor(self) -> bool:
        return self.whole.has_lost_supervisor()

    async def call(self, op: str, **fields: Any) -> Any:
        answer = await super().call(op, **fields)
        match op:
            case "hosts":
                return {self._inward(name): self._renamed(host) for name, host in answer.items()}
            case "rules":
                return self._own_rules(answer)
            case "status":
                own = {key: self._own(answer[key]) for key in ("hosts", "seats", "machines", "skews")}
                return {**answer, **own, "directory": str(self.layout.root)}
            case "wait-events":
                events = [{**self._renamed(each), "data": self._renamed(each["data"])} for each in answer["events"]]
                return {**answer, "events": events}
        return answer

    def _own(self, by_name: Mapping[str, Any]) -> dict[str, Any]:
        own = ((name, value) for name, value in by_name.items() if cluster_of(name) == self.cluster)
        return {self._inward(name): self._renamed(value) if isinstance(value, dict) else value for name, value in own}

    def _renamed(self, data: Mapping[str, Any]) -> dict[str, Any]:
        return {**data, **{key: self._inward(data[key]) for key in ("name", "host", "machine") if key in data}}
