"""One random test: start a cluster, its clients and its faults, heal it, and run the checks.

`run_seed(seed)` raises a `Violation`, or returns what happened.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field

import store.member
from cluster.config import parse
from cluster.errors import InvariantViolation, StatusError
from cluster.rpc import Rpc
from cluster.world.sim import SimWorld
from cluster.world.sim.loop import Deadlock, Livelock
from store.client.client import StoreClient
from tests.store.proof.checks import check_run
from tests.store.proof.clients import ClientRecords, Watcher, Worker
from tests.store.proof.observer import ObservedMember, Observer, Violation, observed_member
from tests.store.proof.plan import Plan, draw
from tests.store.proof.timed_faults import TimedFaults

WRITABLE = 6.0
"""Seconds within which a healed cluster has to accept a write."""
SETTLED = 20.0
"""Seconds within which all members and watchers have to catch up."""


@dataclass(slots=True)
class Outcome:
    """`counts`: number of events by name. `revision`: the last one."""

    plan: Plan
    counts: Counter[str] = field(default_factory=Counter)
    seconds: float = 0.0
    revision: int = 0


def run_seed(seed: int) -> Outcome:
    """Run one test. The text of a Violation has the seed."""
    plan = draw(seed)
    with SimWorld(seed, keep_records=False, tolerate_exits=True) as world:
        random_run = RandomRun(world, plan)
        try:
            world.run(random_run.run())
        except Exception as error:
            raise _as_violation(_first(error), f"[seed {seed}, {plan.theme}]") from error
        return Outcome(plan, random_run.observer.counts, world.time(), random_run.observer.revision)


def _first(error: Exception) -> Exception:
    """The first exception of nested groups."""
    while isinstance(error, ExceptionGroup):
        error = error.exceptions[0]
    return error


def _as_violation(error: Exception, where: str) -> Exception:
    if isinstance(error, Violation):
        return Violation(error.check, f"{str(error).removeprefix(error.check + ': ')} {where}")
    if isinstance(error, InvariantViolation):
        return Violation("no invariant is violated", f"{error} {where}")
    if isinstance(error, Deadlock | Livelock):
        return Violation("time goes on", f"{error} {where}")
    error.add_note(where)
    return error


class RandomRun:
    def __init__(self, world: SimWorld, plan: Plan) -> None:
        self.world = world
        self.plan = plan
        self.records = ClientRecords()
        self.observer = Observer(world.time)
        self.observer.stop = self._stop
        self._joining: dict[str, None] = {}
        self._clients: list[StoreClient] = []

    def _stop(self, violation: Violation) -> None:
        self.world.loop.fail(violation)

    async def _start(self, name: str, joins: bool) -> None:
        number = int(name.removeprefix("store-"))
        if joins:
            self._joining[name] = None
        members = list(self.plan.names)
        if name not in members:
            members.append(name)
        await self.world.drift(f"master-{number}", self.plan.rates[number])
        config = parse(store.member.Config, {**self.plan.options, "members": members})
        kind = observed_member(self.observer, self._joining)
        self.world.add(name, f"master-{number}", lambda host: store.member.run(host, config, kind))
        for client in self._clients:
            roster = client.router
            roster.members = tuple(dict.fromkeys((*roster.members, name)))

    async def _connect_client(self, name: str, near: int, timeout: float = 0.6) -> StoreClient:
        host = await self.world.join(name, "desk")
        names = self.plan.names
        client = StoreClient(Rpc(host, keepalive=0.5), names, prefer=names[near % len(names)], timeout=timeout)
        self._clients.append(client)
        return client

    # ── phases of a run ────────────────────────────────────────────────────────────────────────────────────────────

    async def run(self) -> None:
        plan, observer, records = self.plan, self.observer, self.records
        for name in plan.names:
            await self._start(name, False)
        admin = await self._connect_client("admin", 0, timeout=2.0)
        nemesis = TimedFaults(self.world, plan, observer, admin)
        nemesis.start = self._start
        workers = [
            Worker(i, plan, await self._connect_client(f"client-{i}", i), observer, records)
            for i in range(plan.clients)
        ]
        watchers = [
            Watcher(i, plan, await self._connect_client(f"watcher-{i}", i), observer, records)
            for i in range(plan.watchers)
        ]
        async with asyncio.TaskGroup() as group:
            watching = [group.create_task(watcher.work()) for watcher in watchers]
            guard = group.create_task(self._restart_stopped_members(nemesis))
            async with asyncio.TaskGroup() as work:
                for worker in workers:
                    work.create_task(worker.work())
                for _ in range(plan.lanes):
                    work.create_task(nemesis.work())
            await self._heal(nemesis)
            final = await self._writable(nemesis)
            for worker in workers:
                await worker.held()
            await nemesis.clear_alarm()
            await self._leases_are_over(admin)
            check_run(plan, records, observer)
            await self._check_convergence(nemesis, final)
            await self._check_watches(watchers, final)
            for task in (*watching, guard):
                task.cancel()
        self._check_coverage()

    async def _restart_stopped_members(self, nemesis: TimedFaults) -> None:
        """Restart members that stopped because of an injected disk fault. Any other stop is a violation."""
        while True:
            await asyncio.sleep(0.2)
            exits = dict(self.world.exits)
            self.world.exits.clear()
            for name, error in exits.items():
                if name not in nemesis.excused:
                    self.observer.broken("members run on", f"{name} has stopped: {type(error).__name__}: {error}")
                self.observer.counts["members stopped by a disk"] += 1
                await nemesis.revive(name)

    async def _heal(self, nemesis: TimedFaults) -> None:
        world = self.world
        await world.heal()
        for name in world.hosts():
            await world.resume(name)
            if not world.running(name):
                await world.restart(name)
        await self._writable(nemesis, alarmed=True)
        for _ in range(100):
            if await nemesis.sweep():
                break
            await asyncio.sleep(0.05)
        for name in list(nemesis.lost):
            await nemesis.take_in(name, tries=100)
        for client in self._clients:
            await self._update_members(nemesis, client)
        if nemesis.lost:
            self.observer.broken("writable", f"{[*nemesis.lost]} could not be taken in again with another disk")

    async def _update_members(self, nemesis: TimedFaults, client: StoreClient) -> None:
        """Update the client's list of members, in case all that it knew were replaced."""
        leader = nemesis.leader()
        if leader is not None:
            await client.status(leader.host.name, timeout=0.5)

    async def _writable(self, nemesis: TimedFaults, *, alarmed: bool = False) -> int:
        """Wait until the healed cluster accepts a write, and return its revision."""
        end, admin = self.world.time() + WRITABLE, nemesis.admin
        last = ""
        while self.world.time() < end:
            try:
                await self._update_members(nemesis, admin)
                if alarmed:
                    await admin.alarm("clear", timeout=0.5)
                    return 0
                return (await admin.put(b"end", b"", timeout=0.5)).revision
            except StatusError as error:
                last = str(error)
            await asyncio.sleep(0.05)
        raise Violation("writable", f"the healed cluster took no write within {WRITABLE} s: {last}")

    async def _within(self, holds: Callable[[], bool], check: str, text: Callable[[], str]) -> None:
        end = self.world.time() + SETTLED
        while not holds():
            if self.world.time() >= end:
                raise Violation(check, f"not within {SETTLED} s: {text()}")
            await asyncio.sleep(0.1)

    async def _leases_are_over(self, admin: StoreClient) -> None:
        keys = [lease_record.key for lease_record in self.records.leases if lease_record.put_at]

        def left() -> list[bytes]:
            return [key for key in keys if self.observer.at(key, self.observer.revision) is not None]

        await self._within(lambda: not left(), "lease ends", lambda: f"the keys of leases that are over go: {left()}")

    async def _check_convergence(self, nemesis: TimedFaults, final: int) -> None:
        """Wait until all members have applied everything, and compare their states."""
        observer = self.observer

        def members() -> list[ObservedMember]:
            leader = nemesis.leader()
            names = leader.node.status().configuration.members if leader is not None else ()
            return [observer.members[name] for name in names]

        def same() -> bool:
            found = members()
            return bool(found) and all(m.applied == observer.last and m.machine.space.revision >= final for m in found)

        await self._within(
            same, "all catch up", lambda: f"{[(m.host.name, m.applied) for m in members()]}, {observer.last}"
        )
        digests = {m.host.name: m.machine.digest() for m in members()}
        if len(set(digests.values())) != 1:
            raise Violation("equal states", f"members at the same index hold different keys: {digests}")
        leases = {m.host.name: m.machine.leases.rows() for m in members()}
        if len({tuple(rows) for rows in leases.values()}) != 1:
            raise Violation("equal states", f"members at the same index hold different leases: {leases}")

    async def _check_watches(self, watchers: list[Watcher], final: int) -> None:
        def behind() -> list[str]:
            return [f"{w.name} at {w.next}" for w in watchers if w.next <= final]

        await self._within(lambda: not behind(), "watch completeness", lambda: f"{behind()} of {final}")

    def _check_coverage(self) -> None:
        counts = self.observer.counts
        if not counts["calls ok"] or not counts["elections"] or not counts["batches watched"]:
            raise Violation("something happened", f"only this: {dict(counts)}")
