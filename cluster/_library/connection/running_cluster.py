"""The state of a running cluster, and the operations on it that are no part of the public API.

`handle.AsyncCluster` holds a `RunningCluster` privately. Commands, federations and the pytest fixture use it directly.
"""

import asyncio
import os
import tempfile
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import AbstractContextManager, asynccontextmanager, nullcontext, suppress
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol, Self

from cluster._base import compiled
from cluster._base.config import ClusterSpec
from cluster._base.errors import StatusError, UsageError
from cluster._experiments.execution.cluster_hosts import Boot, ready_timeout, wait_nodes_ready
from cluster._experiments.execution.context import RunContext
from cluster._experiments.execution.nemesis.action import ActionResult
from cluster._experiments.execution.timer_phases import SHARED, TimerPhases, cluster_periods
from cluster._kubernetes.client.client import Client
from cluster._kubernetes.topology import nodes, placements
from cluster._library.connection.context import LiveContext, SimulatedContext
from cluster._library.connection.host_output import mask_secrets
from cluster._library.connection.session import Session, folder, nearest
from cluster._library.injection.custody import SharedCustody
from cluster._library.lifecycle.subfolders import refuse_from_below
from cluster._library.notices import notice
from cluster._world.interface import World

if TYPE_CHECKING:
    from cluster._experiments.execution.injector import Entry, Injector
    from cluster._experiments.execution.run_log import RunLog
    from cluster._experiments.scenario.model import Scenario
    from cluster._library.injection.strike import OnFault
    from cluster._library.lifecycle import boot
    from cluster._library.lifecycle.keeper import Keeper
    from cluster._world.sim import SimWorld

PathLike = str | os.PathLike[str]
TIMEOUT = 60.0
"""Seconds for which `wait` waits by default."""


class HeldFault(Protocol):
    """A fault that is healed at the latest when its cluster is closed."""

    async def hits(self) -> int: ...

    async def heal(self) -> None: ...


class RunningCluster:
    """A cluster of processes or a simulated one, with the faults that its user holds and the way in which it ends."""

    def __init__(self, context: RunContext, *, attends: bool = True) -> None:
        self.context = context
        context.custody = SharedCustody(context.world, attends=attends)
        self.faults: list[HeldFault] = []
        self._started_here = self._closed = False
        self._keeper: Keeper | None = None
        self._found_from: Path | None = None

    # ── beginning and end ────────────────────────────────────────────────────────────────────────────────────

    @classmethod
    async def start(cls, where: Path, keeper: Keeper | None, plan: Callable[[Path], Awaitable[boot.Boot]]) -> Self:
        """Starts a cluster of processes, which `close` stops again."""
        from cluster._library.lifecycle import boot

        try:
            await boot.up(where, await plan(where), stop_on_failure=True)
            cluster = await cls.connect(where.name, where.parent.parent)
        except BaseException:
            if keeper is not None:
                keeper.remove_now()
            raise
        cluster.own(keeper)
        return cluster

    @classmethod
    async def connect(cls, name: str, directory: PathLike) -> Self:
        start = Path.cwd() / directory
        cluster = cls(await _connected(nearest(name, start)))
        cluster._found_from = start
        await cluster._try_client()
        return cluster

    async def _try_client(self) -> None:
        with suppress(UsageError), self.in_cluster_time():  # no apiserver runs, but faults can still be injected
            await self.prepare_client()

    async def reconnect(self) -> None:
        """Goes on with a simulated cluster that has gone back."""
        earlier = self.session
        self.context = await _connected(earlier.folder)
        self.context.custody = SharedCustody(self.context.world)
        vars(self).pop("injector", None)
        await earlier.__aexit__(None, None, None)
        if self.spec.masters == 1:  # else it would ask the members, and so add to what was just repeated
            await self._try_client()

    def in_cluster_time(self) -> AbstractContextManager[None]:
        """Each call of the Python API is such a block, for which a stopped cluster moves."""
        return self.session.world.in_cluster_time() if isinstance(self.context, LiveContext) else nullcontext()

    @classmethod
    async def simulated(cls, world: SimWorld, spec: ClusterSpec, phases: TimerPhases = SHARED) -> Self:
        """Starts a cluster in a simulated world, and waits until it serves."""
        mask_secrets(world, spec)
        cluster = cls(SimulatedContext(world, spec, world.seed))
        cluster.context.timer_phases = phases
        await Boot(cluster.context, [*map(cluster.context.for_this_run, placements(spec))], phases).start_all()
        if spec.only:
            return cluster
        client = await cluster.prepare_client()
        await wait_nodes_ready(client, nodes(cluster.spec), ready_timeout(cluster.spec, TIMEOUT))
        await client.with_timeout(TIMEOUT).list("Node")  # without workers, only this shows that the store serves
        await phases.wait("cluster", cluster_periods(spec, {}))
        return cluster

    def own(self, keeper: Keeper | None) -> None:
        """Makes `close` stop the cluster. `keeper` removes a temporary one."""
        self._started_here, self._keeper = True, keeper

    async def prepare_client(self) -> Client:
        client = await self.context.client()
        if self.spec.masters == 1:  # there is no apiserver to fail over to, so a slow one is waited for
            client.timeout = TIMEOUT / 2
        return client

    async def close(self) -> None:
        """Stops a cluster that it owns. In any other, it only heals its own faults."""
        if self._started_here:
            await self.down()
        elif not self._closed:
            try:
                if self._is_up():
                    await self.heal()
            finally:
                await self._disconnect()

    def check_may_delete(self, *words: str) -> None:
        """Raises UsageError if `connect` has found the cluster above its folder. `words` are the command that may."""
        if self._found_from is not None:
            refuse_from_below(self.folder, *words, start=self._found_from)

    async def down(self, *, wipe: bool = False) -> None:
        from cluster._library.lifecycle import boot

        try:
            if wipe:
                self.check_may_delete("down", "--wipe")
        except UsageError:
            await self.close()  # the caller takes the handle for ended
            raise
        try:
            if not self._closed and self._is_up():
                with suppress(UsageError, StatusError, OSError):
                    await self.heal()  # a cordon would outlast the processes, and a crash loop would start new ones
            await self._disconnect()
        finally:
            keeper, self._keeper, self._started_here = self._keeper, None, False
            if keeper is not None:
                await asyncio.to_thread(keeper.remove_now)
            elif self._is_up() or (wipe and isinstance(self.context, LiveContext) and self.folder.exists()):
                await asyncio.to_thread(boot.stop, self.folder, wipe=wipe)

    def _is_up(self) -> bool:
        return isinstance(self.context, LiveContext) and self.session.world.layout.is_up()

    def was_stopped(self) -> bool:
        """Returns whether the processes that it has connected to have ended, and with them all their faults."""
        return isinstance(self.context, LiveContext) and self.session.world.has_lost_supervisor()

    def is_usable(self) -> bool:
        return not self._closed and not self.was_stopped()

    async def _disconnect(self) -> None:
        if not self._closed:
            with suppress(UsageError, StatusError, OSError):  # the cluster may have been stopped from outside
                for fault in self.faults:
                    await fault.hits()
            self._closed = True
            if isinstance(self.context, LiveContext):
                await self.session.__aexit__(None, None, None)

    # ── what it is ───────────────────────────────────────────────────────────────────────────────────────────

    @cached_property
    def injector(self) -> Injector:
        """The injector is made late, since it imports every action and the reader of scenarios."""
        from cluster._experiments.execution.injector import Injector

        return Injector(self.context)

    @property
    def live(self) -> RunContext:
        """The context of a cluster that can still be used. Raises UsageError for one that was closed or stopped."""
        if self._closed:
            raise UsageError("the cluster was closed", remedy="use it inside of its `with` block", status=1)
        if self.was_stopped():
            what = "stopped or set back" if self.session.is_simulated else "stopped"
            raise UsageError(f"the cluster was {what} from outside", remedy="once it is up, connect anew", status=1)
        return self.context

    @property
    def session(self) -> Session:
        if not isinstance(self.context, LiveContext):
            remedy = 'start one with `Cluster.up()`, or with `Cluster.up(world="sim")` to keep virtual time'
            raise UsageError("a simulated cluster has no files and no address", remedy=remedy)
        return self.context.session

    @property
    def session_or_world(self) -> Session | World:
        """What lists and heals the faults of a cluster that can still be used. A simulated one has no session."""
        return self.session if isinstance(self.live, LiveContext) else self.live.world

    @property
    def spec(self) -> ClusterSpec:
        return self.context.spec

    @property
    def folder(self) -> Path:
        return self.session.folder

    @property
    def directory(self) -> Path:
        return self.folder.parent.parent

    # ── faults ───────────────────────────────────────────────────────────────────────────────────────────────

    async def inject(self, entry: Entry, place: str) -> ActionResult:
        """Carries out an entry, and leaves its fault in force even when this object is closed."""
        from cluster._experiments.execution.injector import out_of_reach

        self.live  # noqa: B018  (UsageError if it is closed)
        result = await self.injector.inject(entry, place)
        if isinstance(self.context, SimulatedContext):
            self.context.injected.append(result)
        warn_of(result, out_of_reach(result.hits))
        return result

    async def heal(self) -> None:
        """Heals all of `faults`, the latest first, and then raises the first error if there was one."""
        errors = []
        for fault in reversed(self.faults):
            try:
                await fault.heal()
            except (StatusError, UsageError, OSError) as error:
                errors.append(error)
        if errors:
            raise errors[0]

    async def read(self, entry: Entry, lasting: float | str, option: str) -> Scenario:
        """Returns the scenario that `strike` plays for one entry. Errors about `lasting` call it `option`."""
        from cluster._library.injection.strike import with_duration

        self.live  # noqa: B018  (UsageError if it is closed)
        return with_duration(await self.injector.read(entry), lasting, option)

    async def strike(self, scenario: Scenario, seed: int, on_fault: OnFault | None = None) -> RunLog:
        from cluster._library.injection.strike import strike

        return await strike(self.live, scenario, seed, on_fault)


async def _connected(where: Path) -> LiveContext:
    return LiveContext(await Session.at(where, observer=True, time="real").__aenter__())


async def run_until(session: Session, condition: str, within: float) -> None:
    """Stops a simulated cluster, and moves it until a condition holds. Raises UsageError with what was seen instead."""
    from cluster._experiments.execution.injector import Injector
    from cluster._library.connection.waiting import wait_for
    from cluster._library.simulation.client.world import SimulatedWorld
    from cluster._library.simulation.files import seconds_text

    injector = Injector(LiveContext(session))
    await injector.read({"await": condition}, "until")  # a mistake must not stop the cluster
    await session.world.call("stop")
    world = session.world
    assert isinstance(world, SimulatedWorld)
    halted = asyncio.get_running_loop().create_future()
    world.on_halt = lambda: None if halted.done() else halted.set_result(None)
    with world.in_cluster_time():
        waiting = asyncio.create_task(wait_for(injector, condition, within))
        try:
            await asyncio.wait((waiting, halted, world.link.ended), return_when=asyncio.FIRST_COMPLETED)
        finally:
            waiting.cancel()
            await asyncio.wait([waiting])
    error = None if waiting.cancelled() else waiting.exception()
    if world.link.is_lost:
        raise world.link.why_lost()
    if waiting.cancelled():
        text = f"another command has stopped the time at {seconds_text(world.time())}, before the condition held"
        raise UsageError(text, place="until", remedy="give this command again to go on", status=1)
    if isinstance(error, AssertionError):
        raise UsageError(str(error), status=1)
    waiting.result()


@asynccontextmanager
async def opened(name: str, seed: int = 0, typed: str = "") -> AsyncIterator[RunningCluster]:
    """Gives a command the nearest cluster of that name. What the command injects stays in force."""
    async with Session(name, observer=True) as session:
        context = LiveContext(session, seed)
        context.typed = typed
        yield RunningCluster(context, attends=False)


def warn_of(result: ActionResult, missed: Mapping[str, str]) -> None:
    from cluster._experiments.execution.injector import describe_missed

    for line in describe_missed(missed):
        notice(f"warning: {result.name}: {line}")


def place(name: str | None, directory: PathLike | None) -> tuple[Path, Keeper | None]:
    """Returns the folder of a new cluster, and its keeper if the cluster is temporary."""
    from cluster._library.lifecycle.keeper import Keeper

    if not isinstance(name, str | None) or not isinstance(directory, str | os.PathLike | None):
        raise UsageError(
            "the first arguments are a name and a directory", place="up", remedy="up(masters=3, workers=2)"
        )
    if name is not None or directory is not None:
        return folder("dev" if name is None else name, Path(directory or ".")), None
    top = Path(tempfile.mkdtemp(prefix="capstan-"))
    return folder("dev", top), Keeper(folder("dev", top), top)


async def plan_boot(where: Path, flags: Mapping[str, Any]) -> boot.Boot:
    from cluster._library.lifecycle import boot

    try:
        return boot.plan(where, flags)
    except compiled.PlainCoresNeeded:
        remedy = f"run this program without {compiled.VARIABLE}={compiled.COMPILED}"
        raise UsageError("your own components need plain cores", place="replace", remedy=remedy) from None
