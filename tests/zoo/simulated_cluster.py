"""A simulated cluster with an observer of its store, on which workloads and faults run side by side.

The result is a `capstan.history.run.Run`, the input of the checks.
"""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from dataclasses import asdict
from random import Random
from typing import Any

from capstan.execution.cluster_hosts import connect_client, wait_nodes_ready
from capstan.history.record import Recorder
from capstan.history.run import Meta, Run
from cluster.api.coordination.holder import holder_of
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.client.client import Client
from cluster.config.spec import PROFILES, ClusterSpec
from cluster.faults.rules import Partition, Rule
from cluster.journal.records import Record
from cluster.sim import SimWorld
from cluster.topology import apiservers, masters, members, placements, workers
from cluster.world.interface import Spec
from store.client.client import StoreClient
from tests.zoo.store_observer import StoreObserver

Object = dict[str, Any]
Activity = Callable[[Any, Random], Coroutine[Any, Any, None]]


class SimulatedCluster:
    """`admin`: a client that no fault concerns. `observer`: knows every version of every object."""

    def __init__(self, world: SimWorld, scenario: str, seed: int, shape: Mapping[str, Any]) -> None:
        self.world = world
        self.spec = ClusterSpec(profile="fast", timing=PROFILES["fast"], runtime="simulated", **shape)
        self.history = Recorder()
        self.events: list[Record] = []
        self.admin: Client
        self.observer: StoreObserver
        self._scenario, self._seed = scenario, seed
        self._phases: dict[str, tuple[float, float]] = {}
        self._tasks: list[asyncio.Task[Any]] = []
        self._record_events()

    def rng(self, name: str) -> Random:
        """A generator for one activity, so that it does not change the random numbers of another."""
        return Random(f"{self._seed}/{self._scenario}/{name}")

    def _record_events(self) -> None:
        """Keep the events of the journal and drop its messages: a minute has a hundred thousand."""
        record = self.world.network.record

        def keep(entry: Record) -> None:
            if len(entry) == 6:
                self.events.append(entry)
            record(entry)

        self.world.network.record = keep

    # ── phases of a run ────────────────────────────────────────────────────────────────────────────────────────

    async def boot(self) -> None:
        for placement in placements(self.spec):
            config = {**placement.spec.config, **({"trace": True} if placement.component == "apiserver" else {})}
            await self.world.start(placement.name, placement.machine, Spec(placement.spec.target, config))
        rpc = Rpc(await self.world.join("observer", "client"), keepalive=self.spec.timing.watch_keepalive)
        store = StoreClient(rpc, members(self.spec))
        self.observer = StoreObserver(store, members(self.spec), self.world.time)
        self._tasks.append(asyncio.create_task(self.observer.run()))
        self.admin = await connect_client(self.world, self.spec, "admin")
        await wait_nodes_ready(self.admin, workers(self.spec))
        self._phases["boot"] = (0.0, self.world.time())

    async def run_activities(self, activities: Mapping[str, Activity], seconds: float, settle: float) -> None:
        """Run all activities for `seconds`, heal everything, and wait `settle` seconds. Activities marked
        `observer_only` go on until the end."""
        began = self.world.time()
        tasks = {name: asyncio.create_task(activity(self, self.rng(name))) for name, activity in activities.items()}
        await asyncio.sleep(seconds)
        await self._cancel(
            [task for name, task in tasks.items() if not getattr(activities[name], "observer_only", False)]
        )
        healed = self.world.time()
        await self.heal()
        await asyncio.sleep(settle)
        await self._cancel([task for task in tasks.values() if not task.done()])
        self._phases |= {"timeline": (began, healed), "settle": (healed, self.world.time())}

    async def _cancel(self, tasks: Sequence[asyncio.Task[Any]]) -> None:
        for task in tasks:
            task.cancel()
        for result in await asyncio.gather(*tasks, return_exceptions=True):
            if isinstance(result, Exception) and not isinstance(result, StatusError):
                raise result

    async def heal(self) -> None:
        await self.world.heal()
        for name, status in (await self.world.host_statuses()).items():
            if status.state == "paused":
                await self.world.resume(name)
            elif status.state == "down":
                await self.world.restart(name)

    def run(self) -> Run:
        """The record of the run, for checks."""
        meta = Meta(
            scenario=self._scenario,
            title=self._scenario,
            world="sim",
            seed=self._seed,
            engine=self.spec.engine,
            seconds=self.world.time(),
            began="2026-01-01T00:00:00Z",
            replay=f"launch.py zoo --scenario {self._scenario} --seeds {self._seed}:{self._seed + 1}",
            machines={p.name: p.machine for p in placements(self.spec)},
            timing=asdict(self.spec.timing),
            phases=self._phases,
        )
        return Run(meta, "", self.history.history(), records=tuple(self.events), events=tuple(self.observer.events))

    # ── for workloads and faults ───────────────────────────────────────────────────────────────────────────────

    async def connect(self, name: str, first: int = 0, machine: str = "client", timeout: float = 1.0) -> Client:
        """A new client that prefers apiserver `first`."""
        rpc = Rpc(await self.world.join(name, machine), keepalive=self.spec.timing.watch_keepalive)
        return Client(rpc, apiservers(self.spec, first), timeout=timeout, user=name)

    async def until(self, holds: Callable[[], bool], within: float) -> bool:
        """Wait until `holds()`, at most `within` seconds. False when it did not become true."""
        end = self.world.time() + within
        while not holds():
            if self.world.time() >= end:
                return False
            await asyncio.sleep(0.05)
        return True

    async def fault(self, rule: Rule, lasting: float) -> None:
        await self.world.fault(rule, duration=lasting)

    async def cut(self, machine: str, lasting: float) -> None:
        """Cut the machine off from all other machines of the cluster."""
        others = tuple(m for m in (*masters(self.spec), *workers(self.spec)) if m != machine)
        await self.fault(Partition(src=(machine,), dst=others), lasting)

    async def crash_and_restart(self, host: str, down: float) -> None:
        """`down`: seconds until it starts again."""
        await self.world.crash(host)
        await asyncio.sleep(down)
        if not self.world.running(host):
            await self.world.restart(host)

    def leader(self, lease: str) -> str:
        """The holder of a Lease in kube-system, as the store has it; "" if there is none."""
        found = self.observer.objects_of("Lease").get(f"kube-system/{lease}") or {}
        return holder_of(found)


def observer_only(activity: Activity) -> Activity:
    """Mark an activity that only reads."""
    activity.observer_only = True  # type: ignore[attr-defined]
    return activity


async def attempt(work: Awaitable[Any]) -> Any:
    """The result of the request, or None if it failed."""
    try:
        return await work
    except StatusError:
        return None
