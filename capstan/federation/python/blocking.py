"""The blocking form of a federation. Each method runs that of `AsyncFederation`."""

from collections.abc import Coroutine, Mapping
from typing import Any, Self

from capstan.connection.loops import Caller, ThreadLoop, VirtualLoop
from capstan.connection.running_cluster import PathLike
from capstan.execution.timer_phases import phases_named
from capstan.federation.lifecycle.registration import LIMIT
from capstan.federation.lifecycle.request import Members, read
from capstan.federation.lifecycle.status import MemberStatus
from capstan.federation.lifecycle.worlds import Simulation
from capstan.federation.python.handle import AsyncFederation
from capstan.notebook import clusters
from capstan.python.blocking import Cluster
from capstan.python.handle import AsyncCluster
from cluster.base.errors import UsageError


class _Part(Cluster):
    """The hub or a member of a `Federation`. It runs on the federation's loop, and leaves that open."""

    def __init__(self, cluster: AsyncCluster, caller: Caller) -> None:
        self._async, self._caller = cluster, caller

    def _end(self, work: Coroutine[Any, Any, None]) -> None:
        self._caller.call(work)


class Federation:
    """A hub and its members, made by `up`, `connect` or `simulated` (docs/reference/python.md).

    `hub` and `federation["east"]` are ordinary clusters. The faults and `wait` are the hub's, which reach all."""

    def __init__(self, *args: object, **options: object) -> None:
        raise UsageError("Federation() starts nothing", remedy="use Federation.up(), .connect() or .simulated()")

    @classmethod
    def up(
        cls,
        name: str | None = None,
        directory: PathLike | None = None,
        *,
        members: Members | None = None,
        **options: Any,
    ) -> Federation:
        """Starts a federation of processes with the options of `capstan federation up`, and waits until it is Ready.

        With a name or a directory the hub lives in `DIRECTORY/.capstan/NAME`, and all keep their data."""
        start = AsyncFederation.up(name, directory, members=members, **options)
        return cls._started(ThreadLoop(), start)

    @classmethod
    def connect(cls, name: str = "dev", directory: PathLike = ".") -> Federation:
        """Connects to the federation whose hub is up in `DIRECTORY/.capstan/NAME`."""
        return cls._started(ThreadLoop(), AsyncFederation.connect(name, directory))

    @classmethod
    def simulated(cls, *, members: Members, seed: int = 0, timer_phases: str = "drawn", **options: Any) -> Federation:
        """Starts a federation on virtual time, which passes only during calls. The same seed repeats the same run."""
        phases = phases_named(timer_phases, seed)
        loop = VirtualLoop(seed)

        async def start() -> AsyncFederation:
            return AsyncFederation(await Simulation.start(loop.world, read(members, options), phases))

        return cls._started(loop, start())

    @staticmethod
    def _started(loop: ThreadLoop | VirtualLoop, start: Coroutine[Any, Any, AsyncFederation]) -> Federation:
        self = object.__new__(Federation)  # `__init__` refuses
        return self._begin(loop, start)

    def _begin(self, loop: ThreadLoop | VirtualLoop, start: Coroutine[Any, Any, AsyncFederation]) -> Self:
        self._caller = Caller(loop)
        self._async = self._caller.begin(start)
        self.hub: Cluster = _Part(self._async.hub, self._caller)
        self._parts = {self._async.hub: self.hub}
        hub = self.hub
        self.time, self.sleep, self.wait, self.find = hub.time, hub.sleep, hub.wait, hub.find
        self.fault, self.strike, self.kill, self.pause = hub.fault, hub.strike, hub.kill, hub.pause
        self.poweroff, self.isolate, self.partition = hub.poweroff, hub.isolate, hub.partition
        self.delay, self.loss, self.faults = hub.delay, hub.loss, hub.faults
        return self

    def close(self) -> None:
        """Ends what began this object, as the end of its block does: stops the federation that `up` has started, or
        heals the faults that it has injected into one that it has connected to."""
        if self._caller.is_open:
            self._caller.end(self._async.close())

    def down(self, *, wipe: bool = False) -> None:
        """Ends every process of the hub and the members. `wipe` deletes the files of all of them too."""
        self._caller.end(self._async.down(wipe=wipe))

    def __enter__(self) -> Self:
        self.hub.__enter__()
        return self

    def __exit__(self, *error: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return clusters.line("Federation", self._async._world.hub, self.members)  # noqa: SLF001  (its blocking form)

    def _repr_html_(self) -> str:
        return self._async._repr_html_()

    def __getitem__(self, name: str) -> Cluster:
        cluster = self._async[name]
        return self._parts.setdefault(cluster, _Part(cluster, self._caller))

    @property
    def members(self) -> tuple[str, ...]:
        """The names of the clusters that run beside the hub, with those that have left it and were not stopped."""
        return self._async.members

    @property
    def kubeconfig(self) -> str:
        """The path of a kubeconfig with the context `hub` and one for each member."""
        return self._async.kubeconfig

    def status(self) -> Mapping[str, MemberStatus]:
        """Returns for each member what the hub believes of it, and what is true."""
        return self._caller.call(self._async.status())

    def heal(self, id: str = "") -> None:
        """Heals the fault with this ID, or those that were injected through this object, its hub and its members."""
        self._caller.call(self._async.heal(id))

    def heal_all(self) -> None:
        """Heals all faults in force, whatever has injected them."""
        self._caller.call(self._async.heal_all())

    def join(self, name: str, **options: Any) -> Cluster:
        """Starts a new member, takes in the stopped cluster of that name, or registers again one that has left.

        The options are masters, workers, mode, labels, provider, region and zones."""
        self._caller.call(self._async.join(name, **options))
        return self[name]

    def leave(
        self, name: str, *, force: bool = False, stop: bool = False, wipe: bool = False, within: float | str = LIMIT
    ) -> None:
        """Deletes a member's Cluster as `capstan federation leave` does. The options are those of that command."""
        self._caller.call(self._async.leave(name, force=force, stop=stop, wipe=wipe, within=within))
