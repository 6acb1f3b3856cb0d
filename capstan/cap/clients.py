"""The clients on the two sides of the CAP experiment, and the store that they use: members only, without apiservers."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Any

from capstan.history.record import Kind, Recorder, Turns
from capstan.workloads.schedule import settled
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.config.spec import PROFILES, ClusterSpec, Etcd
from cluster.sim import SimWorld
from cluster.topology import store_machines, store_spec
from cluster.world.host import Address
from cluster.world.interface import World
from store.client.client import MemberStatus
from store.engines import Store, engine

TIMEOUT = 0.6
"""Timeout of a client's request, in seconds: longer than an election, shorter than the partition."""
PAUSE = 0.1
"""Seconds between a read's answer and the client's next read. With more, a cut of one second leaves no time for a
second write after one has timed out. With less, the marks of a ten-second cut overlap on the page."""
PROFILE = "fast"
"""The stores of a comparison have this profile, since `TIMEOUT` and the partition are sized for its elections."""
TIMING = PROFILES[PROFILE]
LEADER_TIMEOUT = 60.0
"""Seconds until the store must have a leader: raftos takes up to 29 s (docs/course/cap.md)."""


@dataclass(frozen=True, slots=True)
class CapSetup:
    """`machines`: the machine of each member. `seconds`: how long the partition lasts. `lead`, `trail`: how many
    seconds clients read before it and after healing. `pause`: seconds between two reads of a client. `leader_timeout`:
    seconds until the store must have a leader."""

    members: tuple[Address, ...]
    machines: dict[Address, str]
    seconds: float = 2.5
    pause: float = PAUSE
    keepalive: float = 0.5
    engine: str = "raft"
    etcd: Etcd | None = None
    lead: float = 0.0
    trail: float = 0.0
    leader_timeout: float = 10.0

    def client(self, rpc: Rpc, prefer: Address | None = None, timeout: float = 1.0) -> Store:
        return engine(self.engine, self.etcd).client(rpc, self.members, prefer, timeout)

    def side_client(self, rpc: Rpc, machine: str) -> Store:
        """For a client on that machine: it sends requests to the member on the same machine first."""
        return self.client(rpc, next(m for m in self.members if self.machines[m] == machine), TIMEOUT)


class _Pace:
    """Counts the requests that a client would have sent while it waited for longer than usual.

    The client pauses after each answer. Its usual interval is therefore that pause plus its quickest answer so far."""

    def __init__(self, pause: float) -> None:
        self._pause = pause
        self._quickest: float | None = None
        self._waited = 0.0
        self._answered_at: float | None = None

    def turns(self, start: float) -> Turns:
        """Returns the requests for which an operation stands that begins at `start`."""
        usual = self._quickest or 0.0
        interval = self._pause + usual
        missed = int(max(0.0, self._waited - usual) / interval) if interval else 0
        return Turns(start - missed * interval, 1 + missed, interval)

    def end(self, start: float, now: float, *, answered: bool) -> Turns:
        """Returns the same for an operation that has ended now."""
        turns = self.turns(start)
        if answered:
            turns = settled(turns, self._answered_at, now, TIMEOUT)
            self._answered_at = now
            self._quickest = now - start if self._quickest is None else min(self._quickest, now - start)
        self._waited = now - start
        return turns


class Side:
    """The clients on one side. `name` is recorded as the site of their operations."""

    def __init__(self, name: str, store: Store, recorder: Recorder, now: Callable[[], float]) -> None:
        self.name = name
        self.store = store
        self.recorder = recorder
        self.now = now
        self.first_ack: float | None = None
        self._paces: dict[str, _Pace] = {}
        """The pace of each client that repeats its requests, by read mode. The writer has the key ""."""

    async def write(self, key: str, value: str) -> bool:
        """Returns whether the write was acknowledged."""

        async def put() -> None:
            await self.store.put(key.encode(), value.encode(), timeout=TIMEOUT)
            self.first_ack = self.first_ack or self.now()

        return (await self._record("write", key, value, "", put))[0]

    async def read(self, key: str, mode: str) -> tuple[bool, str | None]:
        """Returns whether the read was answered, and its value."""

        async def get() -> str | None:
            found = await self.store.range(key.encode(), read=mode, timeout=TIMEOUT)
            return found.kvs[0].value.decode() if found.kvs else None

        return await self._record("read", key, None, mode, get)

    async def _record(
        self, kind: Kind, key: str, value: str | None, mode: str, operation: Callable[[], Awaitable[Any]]
    ) -> tuple[bool, Any]:
        client = f"{self.name}-{mode or 'writer'}"
        start, pace = self.now(), self._paces.get(mode) or _Pace(TIMEOUT)
        number = self.recorder.invoke(client, kind, key, value, start, mode=mode, site=self.name)
        self.recorder.stands_for(number, pace.turns(start))
        try:
            result = await operation()
        except StatusError as error:
            self.recorder.stands_for(number, pace.end(start, self.now(), answered=False))
            self.recorder.failed(number, self.now(), definite=error.definite, error=error.reason)
            return False, None
        self.recorder.stands_for(number, pace.end(start, self.now(), answered=True))
        self.recorder.ok(number, self.now(), result)
        return True, result

    async def keep_writing(self, key: str, pause: float, values: Callable[[], str]) -> None:
        self._paces[""] = _Pace(pause)
        while True:
            await self.write(key, values())
            await asyncio.sleep(pause)

    async def keep_reading(self, key: str, pause: float, mode: str) -> None:
        self._paces[mode] = _Pace(pause)
        try:
            while True:
                await self.read(key, mode)
                await asyncio.sleep(pause)
        finally:
            del self._paces[mode]


async def run_for(tasks: Sequence[asyncio.Task[None]], seconds: float) -> None:
    """Wait for `seconds`, then cancel the tasks. An error that a task raised before is raised here."""
    try:
        await asyncio.sleep(seconds)
    finally:
        for task in tasks:
            task.cancel()
        ended = await asyncio.gather(*tasks, return_exceptions=True)
    for error in ended:
        if isinstance(error, Exception):
            raise error


async def find_leader(store: Store, members: Sequence[Address], above: int = -1) -> MemberStatus | None:
    """The leader with the highest term above `above`, among the members that answer."""
    best: MemberStatus | None = None
    for member in members:
        try:
            status = await store.status(member, timeout=0.2)
        except StatusError:
            continue
        if status.role == "leader" and status.term > max(above, best.term if best else -1):
            best = status
    return best


async def wait_target_member(store: Store, setup: CapSetup, *, leaderless: bool) -> MemberStatus:
    """The member to isolate: the leader, or the first member if the engine has no leader (`leaderless`). TimeoutError
    if there is none within `leader_timeout`."""
    async with asyncio.timeout(setup.leader_timeout):
        while True:
            status = await (_first_member(store, setup) if leaderless else find_leader(store, setup.members))
            if status is not None:
                return status
            await asyncio.sleep(setup.pause)


async def _first_member(store: Store, setup: CapSetup) -> MemberStatus | None:
    try:
        return await store.status(setup.members[0], timeout=0.2)
    except StatusError:
        return None


async def connect_sides(world: World, setup: CapSetup, machines: dict[str, str], recorder: Recorder) -> dict[str, Side]:
    """Connect a `Side` for each name in `machines`, on its machine. End with `disconnect_sides`."""
    sides = {}
    for name, machine in machines.items():
        rpc = Rpc(await world.join(f"cap-{name}", machine), keepalive=setup.keepalive)
        sides[name] = Side(name, setup.side_client(rpc, machine), recorder, world.time)
    return sides


async def disconnect_sides(world: World, names: Sequence[str]) -> None:
    for name in names:
        await world.leave(f"cap-{name}")


def spec_of(engine: str, members: int = 3, subnet: int = 77) -> ClusterSpec:
    return ClusterSpec(masters=members, workers=0, engine=engine, profile=PROFILE, timing=TIMING, subnet=subnet)


async def start_store(world: World, spec: ClusterSpec, seconds: float) -> CapSetup:
    """Start all members. Returns the setup of an experiment on them with a partition of `seconds` seconds."""
    machines = store_machines(spec)
    await asyncio.gather(*(world.start(name, machine, store_spec(spec)) for name, machine in machines.items()))
    if isinstance(world, SimWorld):
        for name in machines:
            world.disk_state(name).immediate = 0.0  # or the seed would let some disks sync in no time
    return CapSetup(
        tuple(machines),
        machines,
        seconds,
        keepalive=spec.timing.watch_keepalive,
        engine=spec.engine,
        lead=0.5,
        trail=1.0,
        leader_timeout=LEADER_TIMEOUT,
    )
