"""Tests a store under random faults: clients read and write a few registers while a nemesis crashes, pauses and
partitions members; then the history is checked for linearizability. In the sim, the same seed gives the same run."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from random import Random
from typing import Any

from capstan.checkers.linearizability.check import check_history
from capstan.history.record import Operation, Recorder
from cluster.base.errors import StatusError, UsageError
from cluster.bus.rpc import Rpc
from cluster.faults.rules import Delay, Loss, Partition, Rule
from cluster.world.host import Address
from cluster.world.interface import Spec, World
from store.client.client import Compare, Put, StoreClient

FAULTS = ("crash", "crash-leader", "pause", "isolate", "halves", "one-way", "loss", "delay", "power")


@dataclass(frozen=True, slots=True)
class Plan:
    """`faults`: the kinds to choose from. One begins about every `every` seconds and lasts up to `lasting` seconds.
    `seconds`: how long the nemesis is active."""

    members: int = 3
    clients: int = 3
    seconds: float = 10.0
    keys: int = 2
    pause: float = 0.6
    """Seconds that a client waits at most between two operations. With 0.6, about 110 are acknowledged in 10 s."""
    faults: tuple[str, ...] = FAULTS
    every: float = 1.5
    lasting: float = 1.5
    snapshot_entries: int = 30
    wal_segment_bytes: int = 4096
    settle: float = 20.0
    """Seconds until the healed store must take a write and have equal replicas."""


@dataclass(slots=True)
class Outcome:
    """`problems`: guarantees that the store violated. `acknowledged`: the number of successful operations.
    `faults`: one line for each."""

    history: tuple[Operation, ...] = ()
    acknowledged: int = 0
    faults: list[str] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)


def member_spec(plan: Plan) -> Spec:
    """A member of the store. Small snapshots and log segments make rare code paths frequent."""
    names = [f"store-{i}" for i in range(plan.members)]
    config = {
        "members": names,
        "heartbeat": 0.1,
        "election": 0.25,
        "snapshot_entries": plan.snapshot_entries,
        "retain_entries": 10,
        "wal_segment_bytes": plan.wal_segment_bytes,
    }
    return Spec("store.member:run", config)


class RegisterRun:
    def __init__(self, world: World, plan: Plan, seed: int) -> None:
        if unknown := [fault for fault in plan.faults if fault not in FAULTS]:
            raise UsageError(f"unknown fault {unknown[0]!r}", place="faults", remedy=f"one of {', '.join(FAULTS)}")
        self.world = world
        self.plan = plan
        self.members = tuple(f"store-{i}" for i in range(plan.members))
        self.machines = {m: f"master-{i}" for i, m in enumerate(self.members)}
        self.recorder = Recorder()
        self.outcome = Outcome()
        self._nemesis_rng = Random(f"{seed}/nemesis")
        self._workload_rng = Random(f"{seed}/workload")
        self._observer: StoreClient | None = None

    async def run(self) -> Outcome:
        """Start the store, run clients and nemesis, heal, and check. All members are running at the end. An error of
        the nemesis or of a client is raised after healing: such a run has tested nothing."""
        spec = member_spec(self.plan)
        for name, machine in self.machines.items():
            await self.world.start(name, machine, spec)
        self._observer = StoreClient(Rpc(await self.world.join("scout", "client")), self.members)
        clients = [asyncio.ensure_future(self._client(i)) for i in range(self.plan.clients)]
        nemesis = asyncio.ensure_future(self._run_nemesis())
        await asyncio.sleep(self.plan.seconds)
        nemesis.cancel()
        await asyncio.gather(nemesis, return_exceptions=True)
        await self._heal()
        for client in clients:
            client.cancel()
        await asyncio.gather(*clients, return_exceptions=True)
        for task in (nemesis, *clients):
            if not task.cancelled():
                task.result()
        await self._converge()
        self.outcome.history = self.recorder.history()
        self.outcome.acknowledged = sum(o.outcome == "ok" for o in self.outcome.history)
        self._check()
        return self.outcome

    # ── clients ──────────────────────────────────────────────────────────────────────────────────────────────

    async def _client(self, number: int) -> None:
        rpc = Rpc(await self.world.join(f"client-{number}", "client"))
        store = StoreClient(rpc, self.members, prefer=self.members[number % len(self.members)], timeout=0.8)
        rng = Random(f"{self._workload_rng.random()}/{number}")
        count = 0
        while True:
            key, kind = f"r{rng.randrange(self.plan.keys)}", rng.choice(("read", "read", "write", "cas"))
            count += 1
            value = f"{number}.{count}"
            if kind == "read":
                await self._record(number, "read", key, None, partial(_read, store, key))
            elif kind == "write":
                await self._record(number, "write", key, value, partial(_write, store, key, value))
            else:
                seen = await self._record(number, "read", key, None, partial(_read, store, key))
                pair = (seen, value)
                await self._record(number, "cas", key, pair, partial(_swap, store, key, pair))
            await asyncio.sleep(rng.random() * self.plan.pause)

    async def _record(self, number: int, kind: Any, key: str, value: Any, operation: Callable[[], Any]) -> Any:
        """Carry out one operation and record it. Returns its result, or None if it failed."""
        mode = "linearizable" if kind == "read" else ""
        invocation = self.recorder.invoke(f"client-{number}", kind, key, value, self.world.time(), mode=mode)
        try:
            result = await operation()
        except StatusError as error:
            self.recorder.failed(invocation, self.world.time(), definite=error.definite, error=error.reason)
            return None
        self.recorder.ok(invocation, self.world.time(), result)
        return result

    # ── the nemesis ──────────────────────────────────────────────────────────────────────────────────────────

    async def _run_nemesis(self) -> None:
        rng = self._nemesis_rng
        while self.plan.faults:
            await asyncio.sleep(rng.uniform(0.3, 1.0) * self.plan.every)
            fault = rng.choice(self.plan.faults)
            duration = rng.uniform(0.1, 1.0) * self.plan.lasting
            self.outcome.faults.append(f"{self.world.time():.2f} {fault} for {duration:.2f} s")
            await self._inject(fault, duration)

    async def _inject(self, fault: str, duration: float) -> None:
        rng, world = self._nemesis_rng, self.world
        target = rng.choice(self.members)
        if fault == "crash-leader":
            target = await self._leader() or target
        if fault in ("crash", "crash-leader"):
            await world.crash(target)
            await asyncio.sleep(duration)
            await world.restart(target)
        elif fault == "pause":
            await world.pause(target)
            await asyncio.sleep(duration)
            await world.resume(target)
        elif fault == "power":
            for member in self.members:
                await world.crash(member)
            await asyncio.sleep(duration / 4)
            for member in self.members:
                await world.restart(member)
        else:
            await world.fault(self._rule(fault, target), duration=duration)
            await asyncio.sleep(duration * rng.random())

    def _rule(self, fault: str, target: Address) -> Rule:
        machine = (self.machines[target],)
        others = tuple(m for m in self.machines.values() if m not in machine)
        if fault == "isolate":
            return Partition(src=machine, dst=others)
        if fault == "one-way":
            return Partition(src=machine, dst=others, both=False)
        if fault == "halves":
            half = tuple(self._nemesis_rng.sample(list(self.machines.values()), len(self.members) // 2))
            return Partition(src=half, dst=tuple(m for m in self.machines.values() if m not in half))
        if fault == "loss":
            return Loss(probability=0.3)
        return Delay(seconds=0.05, distribution="exponential")

    async def _leader(self) -> Address:
        assert self._observer is not None
        for member in self.members:
            try:
                if (await self._observer.status(member, timeout=0.05)).role == "leader":
                    return member
            except StatusError:
                continue
        return ""

    async def _heal(self) -> None:
        await self.world.heal()
        for member in self.members:
            await self.world.resume(member)
            if not self.world.running(member):
                await self.world.restart(member)

    # ── checks ───────────────────────────────────────────────────────────────────────────────────────────────

    async def _converge(self) -> None:
        """Liveness: the healed store must take a write, and its replicas must become equal."""
        assert self._observer is not None
        loop = asyncio.get_running_loop()
        end = loop.time() + self.plan.settle
        last, revision = "no write was acknowledged", 0
        while loop.time() < end:
            try:
                revision = revision or (await self._observer.put(b"end", b"", timeout=2.0)).revision
                digests = {(await self._observer.hash(m, revision, timeout=1.0))[1] for m in self.members}
                if len(digests) == 1:
                    return
                self.outcome.problems.append(f"replicas differ at revision {revision}: {sorted(digests)}")
                return
            except StatusError as error:
                last = str(error)
            await asyncio.sleep(0.1)
        self.outcome.problems.append(f"the healed store did not agree within {self.plan.settle:g} s: {last}")

    def _check(self) -> None:
        if not self.outcome.acknowledged:
            self.outcome.problems.append("no operation was acknowledged: nothing was checked")
        verdict = check_history(self.outcome.history)
        if verdict.outcome != "ok":
            self.outcome.problems.append(f"linearizability: {verdict.outcome}: {verdict.message}")


async def _read(store: StoreClient, key: str) -> str | None:
    found = await store.range(key.encode())
    return found.kvs[0].value.decode() if found.kvs else None


async def _write(store: StoreClient, key: str, value: str) -> None:
    await store.put(key.encode(), value.encode())


async def _swap(store: StoreClient, key: str, pair: tuple[str | None, str]) -> bool:
    expected, new = pair
    name = key.encode()
    compare = Compare(name, "version", "=", 0) if expected is None else Compare(name, "value", "=", expected.encode())
    return (await store.txn([compare], [Put(name, new.encode())])).succeeded


async def run_register(world: World, plan: Plan, seed: int) -> Outcome:
    """Start a store in `world`, test it as `plan` says, and return the outcome."""
    return await RegisterRun(world, plan, seed).run()
