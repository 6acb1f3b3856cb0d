"""What a scenario, a test or a command may do to a running cluster of processes, or to one member of a federation."""

import asyncio
import os
import time
from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import asdict, replace
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, Any

from cluster._base.cluster_names import cluster_of
from cluster._base.errors import UsageError
from cluster._world.container_rules import any_rule_from_data
from cluster._world.faults import Rule, to_data
from cluster._world.held_faults.owners import origin
from cluster._world.host import Address, Disk, Host
from cluster._world.interface import HostStatus, Spec
from cluster._world.journal import Record, latest_peer
from cluster._world.member_world import MemberWorld
from cluster._world.power import CrashProgress, PowerCut, VolumeLoss
from cluster._world.proc import reason_files
from cluster._world.proc.journal import GATHER, read_all, read_one
from cluster._world.proc.layout import ON_NODE, Layout
from cluster._world.proc.platform.sockets import nonblocking_unix_socket
from cluster._world.proc.process_table import root_processes
from cluster._world.proc.remove_tree import remove_tree
from cluster._world.proc.supervisor.control_protocol import (
    STATES,
    ControlClient,
    call_blocking,
    encode_frame,
    error_from,
)
from cluster._world.proc.supervisor.standstill import StandstillWatch
from cluster._world.ruleset import Count

if TYPE_CHECKING:
    from cluster._world.proc.host import HostHandle
    from cluster._world.proc.transport.curve_auth import CurveAuth

PING_TIMEOUT = 60.0
"""Seconds, for a supervisor that hangs although it is not stopped."""
_joined = count()


def unique(name: str) -> Address:
    return f"{name}-{os.getpid()}-{next(_joined)}"


class ProcWorld:
    """`cluster._world.interface.World` for a cluster that is up. Use it on one event loop.

    world = await ProcWorld.connect(directory); ...; await world.close()
    """

    time_origin = 0.0
    """The wall time at which `time` was 0."""

    def __init__(self, directory: Path | str) -> None:
        self.layout = Layout.of(directory)
        self._client: ControlClient | None = None
        self._auth: CurveAuth | None = None
        self._joined_hosts: dict[Address, HostHandle] = {}
        self._epoch: float | None = None
        self._since = time.monotonic()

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
        """Leave with all hosts that joined, and close the connection. The cluster goes on."""
        for name in list(self._joined_hosts):
            await self.leave(name)
        if self._client is not None:
            self._client.close()
            self._client = None
        if self._auth is not None:
            self._auth.close()
            self._auth = None

    async def call(self, op: str, **fields: Any) -> Any:
        """Any operation of `supervisor/control_server.py`."""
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
        """Returns a host name that no other client of the bus has: several may use one cluster at a time."""
        return unique(name)

    def in_cluster_time(self, *, drives: bool = True) -> AbstractContextManager[None]:
        """Puts the timers of a block on the cluster's clock. If it `drives`, a stopped cluster moves for them.

        Processes keep real time, so only a simulated cluster has anything to do."""
        return nullcontext()

    def following(self) -> AbstractContextManager[None]:
        """Marks a block that has no end of its own, as a watch has none. A stopped cluster does not move for it."""
        return nullcontext()

    def wall_time(self) -> float:
        """Returns the time by which the cluster's objects have their ages."""
        return self.time_origin + self.time()

    async def _open(self) -> ControlClient:
        try:
            return await ControlClient.open(self.layout.control)
        except UsageError:
            if not (found := root_processes(self.layout.root)):
                raise
        text = f"the cluster runs (pid {found[0].pid}), but its control socket is missing"
        remedy = "unless it is just starting or ending: `down`, then `up`"
        raise UsageError(text, place=str(self.layout.control), remedy=remedy, status=1)

    # ── World ────────────────────────────────────────────────────────────────────────────────────────────────

    async def start(self, name: Address, machine: str, spec: Spec) -> None:
        """Returns once its bus is bound. Start many at once with asyncio.gather."""
        await self.call("start", name=name, machine=machine, target=spec.target, config=dict(spec.config))

    async def crash(self, name: Address, *, lose_unsynced: bool = False, keep_unsynced: bool = False) -> None:
        """What was not synced is lost in any case, because it never left the process."""
        await self.call("crash", name=name)

    async def restart(self, name: Address, *, wipe: bool = False) -> None:
        await self.call("restart", name=name, wipe=wipe)

    def disk_of(self, name: Address) -> Disk:
        from cluster._world.proc.disk.read_only import ReadOnlyDisk  # few commands need this import

        return ReadOnlyDisk(self.layout.data(name))

    async def replace_disks(
        self, names: Sequence[Address], files: Mapping[str, bytes], beside: Mapping[str, bytes]
    ) -> str:
        """The supervisor swaps the disks, so that the end of this process cannot stop that half way."""
        from cluster._world.proc import disk_swap  # few commands need this import

        folders = [self.layout.data(name) for name in names]
        staged = disk_swap.stage(folders[0].parent.parent, {folder.name: files for folder in folders}, beside)
        try:
            return str(await self.call("swap-disks", names=list(names), staged=staged.name))
        except UsageError:
            remove_tree(staged)
            raise

    async def remove(self, name: Address) -> None:
        await self.call("remove", name=name)

    async def pause(self, name: Address) -> None:
        await self.call("pause", name=name)

    async def resume(self, name: Address) -> None:
        await self.call("resume", name=name)

    async def poweroff(self, machine: str, cut: PowerCut | None = None) -> Sequence[VolumeLoss]:
        """Crash all hosts of a machine, and end its containers."""
        losses = await self.call("poweroff", machine=machine, cut=asdict(cut or PowerCut()))
        return [VolumeLoss.from_data(each) for each in losses or ()]

    async def disable(self, mechanisms: Sequence[str]) -> None:
        await self.call("disable", mechanisms=list(mechanisms))

    async def sync_volumes(self) -> None:
        await self.call("sync-volumes")

    async def crash_points(self) -> Mapping[str, CrashProgress]:
        return {id: CrashProgress(**each) for id, each in (await self.call("crash-points")).items()}

    async def poweron(self, machine: str) -> None:
        await self.call("poweron", machine=machine)

    async def skew(self, machine: str, *, offset: float = 0.0, rate: float = 1.0, holds: bool = False) -> None:
        await self.call("skew", machine=machine, offset=offset, rate=rate, holds=holds)

    async def drift(self, machine: str, rate: float, *, holds: bool = False) -> None:
        """Needs a cluster started with `ProcConfig.drifting`."""
        await self.call("drift", machine=machine, rate=rate, holds=holds)

    async def fault(self, rule: Rule, *, duration: float = 0.0) -> str:
        return (await self.faults([rule], duration=duration))[0]

    async def faults(self, rules: Sequence[Rule], *, duration: float = 0.0) -> list[str]:
        """Install several at once, in one round. Returns their ids."""
        if duration:
            rules = [replace(rule, expires=self.time() + duration) for rule in rules]
        answer = await self.call("fault", rules=[to_data(rule) for rule in rules])
        ids: list[str] = answer["ids"]
        return ids

    async def heal(self, rule_id: str | None = None) -> None:
        await self.call("heal", id=rule_id)

    async def rules_in_force(self) -> Sequence[Rule]:
        return [any_rule_from_data(data) for data in await self.call("rules")]

    async def join(self, name: Address, machine: str) -> Host:
        from cluster._world.proc.host import build_host
        from cluster._world.proc.transport.curve_auth import CurveAuth
        from cluster._world.proc.transport.network_state import NetworkState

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

    async def host_statuses(self) -> Mapping[Address, HostStatus]:
        hosts = await self.call("hosts")
        return {
            n: HostStatus(h["machine"], STATES.get(h["state"], "down"), h["boot"]) for n, h in sorted(hosts.items())
        }

    async def wait_ended(self, name: Address) -> None:
        await self.call("ended", name=name)

    async def fault_counts(self) -> Mapping[str, Sequence[Count]]:
        found = await self.call("evidence")
        return {rule: [(row[0], row[1], row[2], row[3]) for row in rows] for rule, rows in found.items()}

    async def latest_peer(self, name: Address, pattern: str) -> Address:
        status = await self.call("status")
        if status["config"]["journal"] != "messages":
            raise UsageError(f"the journal of {name} has no messages", remedy="use a cluster with journal: messages")
        await asyncio.sleep(2 * GATHER)
        boot = (await self.host_statuses())[name].boot
        return latest_peer(read_one(self.layout.journal(name, boot)), pattern)

    async def journal(self) -> Sequence[Record]:
        """Every process writes first what it still holds. UsageError if records were lost during this connection."""
        status = await self.call("status")
        lost = status.get("journal_error")
        if lost and lost["time"] >= self._since + status["epoch"]:
            raise UsageError(f"the journal is incomplete: {lost['error']}", status=1)
        await asyncio.sleep(2 * GATHER)
        return list(read_all(self.layout))

    def note_fault(self, event: str, data: Mapping[str, Any]) -> None:
        reason_files.note_fault(self.layout.reasons, self.time(), event, data)

    def hosts(self) -> Sequence[Address]:
        return sorted(call_blocking(self.layout.control, "hosts"))

    def running(self, name: Address) -> bool:
        hosts = call_blocking(self.layout.control, "hosts")
        if name not in hosts:
            raise UsageError(f"no host {name!r}", remedy=f"one of: {', '.join(sorted(hosts))}")
        return hosts[name]["state"] in ("starting", "running", "stopped")

    def time(self) -> float:
        if self._epoch is None:
            self._epoch = float(call_blocking(self.layout.control, "ping")["epoch"])
        return time.monotonic() + self._epoch

    # ── more than a scenario needs ───────────────────────────────────────────────────────────────────────────

    async def status(self) -> Mapping[str, Any]:
        """As in `ControlServer._status`: hosts by name with pid, boot, state, since, rss; rules with their evidence."""
        answer: Mapping[str, Any] = await self.call("status")
        return answer

    async def address(self, machine: str) -> str:
        """The IP address of a machine; a new machine gets one."""
        return str((await self.call("address", machine=machine))["ip"])

    async def events(self, after: int = 0, timeout: float = 0.0) -> tuple[list[Mapping[str, Any]], int]:
        """The events of hosts after number `after`, waiting up to `timeout` seconds for the first, and the number of
        the last."""
        answer = await self.call("wait-events", after=after, timeout=timeout)
        return answer["events"], answer["last"]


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
