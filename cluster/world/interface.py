"""Everything that a scenario may do to hosts and machines: the `World` interface. Components come by name, as a
`Spec`."""

import asyncio
import importlib
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol

from cluster.base.errors import UsageError
from cluster.config.spec import parse
from cluster.faults.power import CrashProgress, PowerCut, VolumeLoss
from cluster.faults.rules import Rule
from cluster.faults.ruleset import Count
from cluster.federation.world.member_host import as_member
from cluster.journal.records import Record
from cluster.world.host import Address, Component, Disk, Host


@dataclass(frozen=True, slots=True)
class Spec:
    """What runs on a host. `target`: "package.module:function" of an `async def function(host: Host, config: Config)`.

    `config` is parsed into the dataclass `Config` of that module; unknown keys are errors."""

    target: str
    config: Mapping[str, Any] = field(default_factory=dict)


def resolve(spec: Spec) -> Component:
    """The component that `spec` names, bound to its parsed config. UsageError if the config is wrong."""
    module_name, _, function_name = spec.target.partition(":")
    module = importlib.import_module(module_name)
    function = getattr(module, function_name)
    config = parse(module.Config, spec.config, place=spec.target)

    async def component(host: Host) -> None:
        await function(as_member(host), config)

    return component


@dataclass(frozen=True, slots=True)
class HostStatus:
    """One host as it is now."""

    machine: str
    state: Literal["running", "paused", "down"]
    boot: int


class World(Protocol):
    """Implemented by `cluster.sim.SimWorld` and `cluster.proc.remote_world.RemoteWorld`.

    Both keep the same record of the faults in force. `cluster.faults.held` says what the methods that bring a
    host back do when they are called for a named fault."""

    async def start(self, name: Address, machine: str, spec: Spec) -> None:
        """First boot of a host, on `machine`."""

    async def crash(self, name: Address, *, lose_unsynced: bool = False, keep_unsynced: bool = False) -> None:
        """SIGKILL. What was not synced may be lost, and certainly is with `lose_unsynced`. With `keep_unsynced`
        all that has left the process stays."""

    async def restart(self, name: Address, *, wipe: bool = False) -> None:
        """Crash it if it runs, then boot it again with its disk, or with an empty one (`wipe`)."""

    def disk_of(self, name: Address) -> Disk:
        """Returns a host's disk for a look from outside, which changes nothing."""

    async def replace_disks(
        self, names: Sequence[Address], files: Mapping[str, bytes], beside: Mapping[str, bytes]
    ) -> str:
        """Gives each of these hosts a disk with just these `files`, or else raises UsageError and changes no disk.

        The hosts have to be down. A cluster with a folder keeps the old disks there, with the files `beside`, and the
        result is their path. Without a folder it is ""."""

    async def remove(self, name: Address) -> None:
        """Crash it and forget it; its name is free again."""

    async def pause(self, name: Address) -> None:
        """SIGSTOP."""

    async def resume(self, name: Address) -> None: ...

    async def skew(self, machine: str, *, offset: float = 0.0, rate: float = 1.0, holds: bool = False) -> None:
        """The machine's wall clock is off by `offset` seconds and runs `rate` times as fast.

        True time ends a fault's setting, so that an earlier fault shows again, unless this fault `holds` the clock."""

    async def drift(self, machine: str, rate: float, *, holds: bool = False) -> None:
        """The monotonic clock and all timers of the machine's hosts run `rate` times as fast from now on (`skew`
        changes the wall clock only). UsageError in a world that cannot do this."""

    async def poweroff(self, machine: str, cut: PowerCut | None = None) -> Sequence[VolumeLoss]:
        """Crash all hosts of the machine at once. What they kept under `cluster.world.host.VOLATILE` is lost.

        Returns what `cut` has done to each volume that a real container has mounted there since the last power cut."""

    async def disable(self, mechanisms: Sequence[str]) -> None:
        """Switches mechanisms off for good, on all present and later hosts (`Host.is_disabled`)."""

    async def sync_volumes(self) -> None:
        """Lets all that has been written to tracked volumes count as durable."""

    async def crash_points(self) -> Mapping[str, CrashProgress]:
        """Returns how far each `CrashPoint` has counted, by its id, healed rules included."""

    async def poweron(self, machine: str) -> None:
        """Boot all hosts of the machine that are down, with their disks."""

    async def fault(self, rule: Rule, *, duration: float = 0.0) -> str:
        """Install a rule; on return it is in force on every host that runs. Ends by itself after `duration` seconds, or
        not (0). Returns its id, a new one if the rule has none."""

    async def faults(self, rules: Sequence[Rule], *, duration: float = 0.0) -> list[str]:
        """Install several at once. Returns their ids."""

    async def heal(self, rule_id: str | None = None) -> None:
        """End the rule or the held fault with this ID, or else all rules that are no part of a held fault."""

    async def rules_in_force(self) -> Sequence[Rule]: ...

    async def call(self, op: str, **fields: Any) -> Any:
        """Carries out `ping`, `status`, or one of the operations on the record of faults (`HeldFaults.operations`)."""

    def is_connected(self) -> bool:
        """Returns False once the world has ended, or this object was closed."""

    async def join(self, name: Address, machine: str) -> Host:
        """A host of the scenario's own, on `machine`: with it a scenario sends requests, and partitions apply to it."""

    async def leave(self, name: Address) -> None:
        """End what `join` began."""

    async def host_statuses(self) -> Mapping[Address, HostStatus]:
        """All hosts that were started and not removed, by name."""

    async def wait_ended(self, name: Address) -> None:
        """Wait until the host does not run."""

    async def fault_counts(self) -> Mapping[str, Sequence[Count]]:
        """How many messages each rule changed and did not change on each link, healed rules included."""

    async def latest_peer(self, name: Address, pattern: str) -> Address:
        """The host matching `pattern` (fnmatch) to which its latest request went, by its journal; "" if there is none.
        Pings of streams count only if there are no requests. UsageError if the journal has no messages."""

    async def journal(self) -> Sequence[Record]:
        """Everything that was recorded so far, causes before effects."""

    def note_fault(self, event: str, data: Mapping[str, Any]) -> None:
        """Keeps a note about a fault as its user has stated it. It is no part of the journal."""

    def hosts(self) -> Sequence[Address]:
        """Sorted names of all hosts that were started and not removed."""

    def running(self, name: Address) -> bool: ...

    def time(self) -> float:
        """True time in seconds, without the skew of any host."""


async def eventually(
    holds: Callable[[], bool | Awaitable[bool]], *, within: float, every: float = 0.05, what: str = ""
) -> None:
    """Wait until `holds()`; AssertionError naming `what` after `within` seconds of the running loop's time."""
    loop = asyncio.get_running_loop()
    end = loop.time() + within
    while True:
        result = holds()
        if not isinstance(result, bool):
            result = await result
        if result:
            return
        if loop.time() >= end:
            raise AssertionError(f"not within {within} s: {what or holds}")
        await asyncio.sleep(every)


def require_down(statuses: Mapping[Address, str]) -> None:
    """Raises UsageError if one of the hosts whose disks are to be replaced has another state than "down"."""
    for name, state in statuses.items():
        if state != "down":
            text = f"another command has started {name} while its disk was being replaced, so no disk has changed"
            raise UsageError(text, remedy="try again", status=1)
