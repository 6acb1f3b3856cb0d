"""The client of a world that another process runs: each operation is a call to that process.

`ProcWorld` calls the supervisor of real processes, and `SimulatedWorld` the process that runs a simulated cluster.
"""

import asyncio
import time
from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

from cluster.base.errors import UsageError
from cluster.faults.container_rules import any_rule_from_data
from cluster.faults.power import CrashProgress, PowerCut, VolumeLoss
from cluster.faults.rules import Rule, to_data
from cluster.faults.ruleset import Count
from cluster.journal.records import Record, latest_peer
from cluster.proc.journal import GATHER, read_all, read_one
from cluster.proc.layout import Layout
from cluster.supervisor.control_protocol import STATES, call_blocking
from cluster.world.host import Address, Disk, Host
from cluster.world.interface import HostStatus, Spec


class RemoteWorld(ABC):
    """`cluster.world.interface.World` for a cluster that is up in a folder. Use it on one event loop."""

    time_origin = 0.0
    """The wall time at which `time` was 0."""

    def __init__(self, directory: Path | str) -> None:
        self.layout = Layout.of(directory)
        self._since = time.monotonic()

    # ── what differs between processes and a simulation ──────────────────────────────────────────────────────

    @abstractmethod
    async def call(self, op: str, **fields: Any) -> Any:
        """Carries out any operation of `supervisor/control_server.py`, and returns its result."""

    @abstractmethod
    async def close(self) -> None:
        """Leaves with all hosts that have joined, and closes the connection. The cluster goes on."""

    @abstractmethod
    def is_connected(self) -> bool: ...

    @abstractmethod
    def has_lost_supervisor(self) -> bool: ...

    @abstractmethod
    def unique(self, name: str) -> Address:
        """Returns a host name that no other client of the bus has: several may use one cluster at a time."""

    @abstractmethod
    async def join(self, name: Address, machine: str) -> Host: ...

    @abstractmethod
    async def leave(self, name: Address) -> None: ...

    @abstractmethod
    def disk_of(self, name: Address) -> Disk: ...

    @abstractmethod
    async def replace_disks(
        self, names: Sequence[Address], files: Mapping[str, bytes], beside: Mapping[str, bytes]
    ) -> str: ...

    @abstractmethod
    def note_fault(self, event: str, data: Mapping[str, Any]) -> None: ...

    @abstractmethod
    def time(self) -> float: ...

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

    # ── World ────────────────────────────────────────────────────────────────────────────────────────────────

    async def start(self, name: Address, machine: str, spec: Spec) -> None:
        """Returns once its bus is bound. Start many at once with asyncio.gather."""
        await self.call("start", name=name, machine=machine, target=spec.target, config=dict(spec.config))

    async def crash(self, name: Address, *, lose_unsynced: bool = False, keep_unsynced: bool = False) -> None:
        """What was not synced is lost in any case, because it never left the process."""
        await self.call("crash", name=name)

    async def restart(self, name: Address, *, wipe: bool = False) -> None:
        await self.call("restart", name=name, wipe=wipe)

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

    def hosts(self) -> Sequence[Address]:
        return sorted(call_blocking(self.layout.control, "hosts"))

    def running(self, name: Address) -> bool:
        hosts = call_blocking(self.layout.control, "hosts")
        if name not in hosts:
            raise UsageError(f"no host {name!r}", remedy=f"one of: {', '.join(sorted(hosts))}")
        return hosts[name]["state"] in ("starting", "running", "stopped")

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
