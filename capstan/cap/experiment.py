"""The CAP experiment: a partition between two sides of a store, with clients of one register on both (Gilbert and Lynch
2002).

The leader's machine is cut off from the others, or the first member's if the engine has no leader. Clients on both
sides go on reading and writing; then the network heals. An engine that promises consistency must refuse requests on the
minority side. One that promises availability answers on both sides, and the report lists the writes that were lost. The
members of an etcd outside the cluster are not partitioned themselves, only the clients' links to them: each side gets
consistent answers from the member on its side.
"""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from itertools import count
from typing import Any

from capstan.cap.clients import (
    CapSetup,
    Side,
    connect_sides,
    disconnect_sides,
    find_leader,
    run_for,
    wait_target_member,
)
from capstan.checkers.linearizability.check import Budget, check_history
from capstan.history.record import Recorder
from capstan.nemesis.actions.action import ActionResult, join_names
from capstan.nemesis.fault_notes import note_struck
from capstan.report.cap.ledger import ledger, lost_writes
from capstan.report.cap.report import AVAILABLE_ENGINES, CapReport
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.faults.rules import Partition
from cluster.world.host import Address
from cluster.world.interface import World
from store.client.client import MemberStatus
from store.engines import Store

__all__ = [
    "run_cap",
]

REGISTER = "/experiments/cap/register"
MODES = ("linearizable", "serializable")
LETTERS = {"majority": "v", "minority": "x"}
"""First letter of the values: v1, v2, ... are written on the majority side, x1, x2, ... on the minority side."""
ATTEMPTS = 15
"""How often the first write and the last read are tried until one succeeds."""
_EQUAL_WITHIN = 10.0
STEPS = 400_000
"""Limit for the linearizability checker: far more than a linearizable history of this length needs."""


async def run_cap(world: World, setup: CapSetup) -> CapReport:
    """Run the experiment and return its report. The partition is healed in any case. TimeoutError if the store has no
    leader in time."""
    host = await world.join("cap-scout", "client")
    store = setup.client(Rpc(host, keepalive=setup.keepalive))
    report = CapReport(engine=setup.engine, _hosted=setup.etcd is not None and setup.etcd.hosted)
    report.pause_seconds = setup.pause
    try:
        status = await wait_target_member(store, setup, leaderless=setup.engine in AVAILABLE_ENGINES)
        report.leader = status.name
        isolated = setup.machines[report.leader]
        others = tuple(dict.fromkeys(m for m in setup.machines.values() if m != isolated))
        report.minority, report.majority = (isolated,), others
        await _CapExperiment(world, setup, store, report).run(status)
    finally:
        await world.leave("cap-scout")
    _check(report)
    return report


def _check(report: CapReport) -> None:
    """Check linearizability and fill in the report. Serializable reads are left out, since they may return old values.
    Without any answer the outcome stays unknown."""
    checked = [o for o in report.history if o.kind != "read" or o.mode == "linearizable"]
    if any(o.outcome == "ok" for o in checked):
        verdict = check_history(checked, budget=Budget(steps=STEPS))
        report.linearizable, report.message = verdict.outcome, verdict.message
    else:
        report.message = "no operation was answered"
    during = report.partition_operations()
    if report.linearizable != "ok" and report.finals:
        report.lost = lost_writes(during, report.history, report.survivor)
    report.rows = ledger(during, report.values, report.lost)
    answers = [o for o in during if (o.site, o.mode, o.outcome) == ("minority", "serializable", "ok")]
    report.serializable_on_minority = str(answers[-1].result) if answers else ""


class _CapExperiment:
    """The steps of one experiment, which fill in `report`. `observer`: a client that no partition cuts off."""

    def __init__(self, world: World, setup: CapSetup, observer: Store, report: CapReport) -> None:
        self.world = world
        self.setup = setup
        self.observer = observer
        self.report = report
        self.sides: dict[str, Side] = {}

    async def run(self, before: MemberStatus) -> None:
        recorder = Recorder()
        machines = {"minority": self.report.minority[0], "majority": self.report.majority[0]}
        self.sides = await connect_sides(self.world, self.setup, machines, recorder)
        readers: list[asyncio.Task[None]] = []
        try:
            await self._write_v0()
            readers = [asyncio.ensure_future(reader) for reader in self._readers()]
            # The writers begin with the cut. Half a pause after a read, no write falls on the same instant as a read.
            reads_before = self.setup.lead // self.setup.pause
            await asyncio.sleep((reads_before + 0.5) * self.setup.pause)
            await self._partition(before)
            await self._observe_healing(readers)
        finally:
            await _cancel(readers)
            await disconnect_sides(self.world, tuple(self.sides))
            self.report.history = recorder.history()

    async def _write_v0(self) -> None:
        """Write v0, read it on both sides, and wait until all replicas have it."""
        self.report.values.append("v0")
        for _ in range(ATTEMPTS):
            if await self.sides["majority"].write(REGISTER, "v0"):
                break
            await asyncio.sleep(self.setup.pause)
        else:
            self.report.problem = "the store did not acknowledge the first write, before any fault"
        for side in self.sides.values():
            await side.read(REGISTER, "linearizable")
        await self._wait_equal_replicas()

    def _readers(self) -> list[Any]:
        pause = self.setup.pause
        return [side.keep_reading(REGISTER, pause, mode) for side in self.sides.values() for mode in MODES]

    def _writers(self) -> list[Any]:
        """The sides write in turn. If they wrote at the same instant, microseconds would decide whose write is the
        later one, and with that which side's reads are all stale."""
        turn = self.setup.pause

        async def write(side: str, after: float) -> None:
            await asyncio.sleep(after)
            await self.sides[side].keep_writing(REGISTER, 2 * turn, _value_source(LETTERS[side], self.report.values))

        return [write("majority", 0.0), write("minority", turn)]

    async def _partition(self, before: MemberStatus) -> None:
        """Cut the sides off from each other while clients on both write. `before`: the status of the old leader."""
        report = self.report
        start = self.world.time()
        cut = Partition(src=report.minority, dst=report.majority)
        rule = await self.world.fault(cut)
        report.partition_seconds = self.world.time() - start
        report.cut_from = self.world.time()
        self._note_cut(rule, cut, start)
        self.sides["majority"].first_ack = None
        try:
            tasks = [asyncio.ensure_future(writer) for writer in self._writers()]
            if not report.leaderless:
                tasks.append(asyncio.ensure_future(self._find_new_leader(before)))
            await run_for(tasks, self.setup.seconds)
            report.cut_until = self.world.time()
        finally:
            await self.world.heal(rule)
        ack = self.sides["majority"].first_ack
        report.first_write_seconds = None if ack is None else ack - report.cut_from

    def _note_cut(self, rule: str, cut: Partition, since: float) -> None:
        """Records the cut as a fault, or `why` would take the election for one that a busy machine has caused."""
        name = f"partition {join_names(cut.src)} | {join_names(cut.dst)}"
        result = ActionResult(name, (*cut.src, *cut.dst), rules=(rule,), undo=partial(self.world.heal, rule))
        result.installed = {rule: cut}
        note_struck(self.world, "partition", result, since, planned=self.setup.seconds, text="cap")

    async def _observe_healing(self, readers: Sequence[asyncio.Task[None]]) -> None:
        """Measure how long the replicas take to become equal, then read the final value on each side."""
        report = self.report
        healed = self.world.time()
        trail = asyncio.ensure_future(run_for(readers, self.setup.trail))
        # With the store's option `retransmit`, the cut can stall a member for as long again.
        report.replicas = await self._wait_equal_replicas(_EQUAL_WITHIN + self.setup.seconds)
        if len(set(report.replicas.values())) == 1 and len(report.replicas) == len(self.setup.members):
            report.heal_seconds = self.world.time() - healed
        await trail
        if self.setup.engine in AVAILABLE_ENGINES:
            report.conflicts = await self._conflicts()
        for side in self.sides.values():
            for _ in range(ATTEMPTS):
                answered, value = await side.read(REGISTER, "linearizable")
                if answered:
                    report.finals[side.name] = value
                    break
                await asyncio.sleep(self.setup.pause)

    async def _find_new_leader(self, before: MemberStatus) -> None:
        while True:
            status = await find_leader(self.observer, self.setup.members, above=before.term)
            if status is not None:
                self.report.new_leader = status.name
                self.report.new_leader_seconds = self.world.time() - self.report.cut_from
                return
            await asyncio.sleep(0.01)

    async def _wait_equal_replicas(self, within: float = _EQUAL_WITHIN) -> dict[Address, str]:
        """The hashes of all replicas at one revision as soon as they are equal, or as they are after `within`
        seconds."""
        loop = asyncio.get_running_loop()
        end = loop.time() + within
        digests: dict[Address, str] = {}
        while loop.time() < end:
            try:
                revision = await self.observer.revision(timeout=1.0)
                found = {m: (await self.observer.hash(m, revision, timeout=0.5))[1] for m in self.setup.members}
                digests = found
            except StatusError:
                digests = {}
            if digests and len(set(digests.values())) == 1:
                return digests
            await asyncio.sleep(0.02)
        return digests

    async def _conflicts(self) -> list[dict[str, Any]]:
        """The lost writes of the register. Each is listed once, although several replicas may report it."""
        found: dict[Any, dict[str, Any]] = {}
        for member in self.setup.members:
            for lost in (await self.observer.conflicts(member, timeout=2.0)).lost:
                if lost.key == REGISTER.encode():
                    row = {"key": REGISTER, "stamp": lost.stamp, "lost_to": lost.lost_to, "writes": lost.writes}
                    found[lost.stamp] = max(row, found.get(lost.stamp, row), key=lambda r: int(r["writes"]))
        return [found[stamp] for stamp in sorted(found)]


async def _cancel(tasks: Sequence[asyncio.Task[None]]) -> None:
    for task in tasks:
        task.cancel()
    with suppress(asyncio.CancelledError):
        await asyncio.gather(*tasks, return_exceptions=True)


def _value_source(letter: str, values: list[str]) -> Callable[[], str]:
    """A function that returns v1, v2, ... for the letter v, and adds each to `values`."""
    numbers = count(1)

    def next_value() -> str:
        values.append(f"{letter}{next(numbers)}")
        return values[-1]

    return next_value
