"""Keeps the faults that are no rules: hosts that are down or paused, wrong clocks, and what a client keeps going.

Each has an ID such as h1, and holds the hosts and clocks that it has changed. A host comes back when the last fault
that holds it ends.

A request may name the fault that it belongs to, as `fault: {key, type}`. Then `restart`, `resume`, `poweron` and a true
clock only give up that fault's own hold. Without it they overrule all holds, and `crash`, `pause`, `poweroff` and a
wrong clock make a fault of their own.
"""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, TypeVar

from cluster._base.errors import UsageError
from cluster._world.proc.supervisor.control_protocol import Message
from cluster._world.proc.supervisor.registry import HostRecord
from cluster._world.proc.supervisor.supervisor import Supervisor
from cluster._world.proc.text_log import logger

T = TypeVar("T")
LOOPS = ("crashLoop", "clockStrobe")
"""The faults that a client keeps going. They end with that client."""
THROUGH_THE_API = ("cordon", "drain", "alarm")
"""The faults that only a client of the cluster can undo."""
UNDO_TIMEOUT = 35.0
"""Seconds in which a client has to undo its fault."""
TRUE_TIME = (0.0, 1.0)


@dataclass(slots=True, eq=False)
class _Fault:
    id: str
    key: str
    type: str
    since: float
    down: set[str] = field(default_factory=set)
    paused: set[str] = field(default_factory=set)
    skews: dict[str, tuple[float, float]] = field(default_factory=dict)
    drifts: dict[str, float] = field(default_factory=dict)
    targets: tuple[str, ...] = ()
    parts: tuple[str, ...] = ()
    """The rules by which it reaches containers. They begin and end with it."""
    wipes: bool = False
    holder: str = ""
    """The word under which it keeps nodes cordoned. Any client can end the cordon with it."""
    expires: float = 0.0
    client: object | None = None
    """The connection that waits to undo it."""
    is_wanted: asyncio.Event = field(default_factory=asyncio.Event)
    """Set when that client is to undo it."""
    healers: list[asyncio.Future[str]] = field(default_factory=list)
    """Each gets the client's error, or "" once the fault or its client is gone."""

    @property
    def needs_client(self) -> bool:
        return self.type in (*LOOPS, *THROUGH_THE_API)

    def tell_healers(self, error: str = "") -> None:
        while self.healers:
            if not (healer := self.healers.pop()).done():
                healer.set_result(error)


class HeldFaults:
    """Carries out the requests that stop hosts and change clocks, and keeps the faults that they make."""

    def __init__(self, supervisor: Supervisor, spawn: Callable[[Coroutine[Any, Any, Any]], None]) -> None:
        self._supervisor = supervisor
        self._spawn = spawn
        self._faults: dict[str, _Fault] = {}
        self._numbers = itertools.count(1)
        self._stopping: set[asyncio.Future[Any]] = set()
        supervisor.on_change = self._follow

    # ── beginning ────────────────────────────────────────────────────────────────────────────────────────────

    def _fault_of(self, request: Message, type: str, target: str) -> _Fault:
        named = request.get("fault") or {"key": f"{type} {target}", "type": type}
        if named["key"] not in self._faults:
            id, now = f"h{next(self._numbers)}", self._supervisor.time()
            self._faults[named["key"]] = _Fault(id, named["key"], named["type"], now)
        return self._faults[named["key"]]

    async def _stop(self, work: Awaitable[T]) -> T:
        """Awaits work that stops hosts. A fault that ended meanwhile would find them running, and not boot them."""
        task = asyncio.ensure_future(work)
        self._stopping.add(task)
        task.add_done_callback(self._stopping.discard)
        return await task

    async def crash(self, request: Message) -> None:
        name = self._supervisor.registry.get(request["name"]).name
        self._fault_of(request, "kill", name).down.add(name)
        await self._stop(self._supervisor.crash(name))

    async def pause(self, request: Message) -> None:
        record = self._supervisor.registry.get(request["name"])
        if record.lives:
            self._fault_of(request, "pause", record.name).paused.add(record.name)
        await self._stop(self._supervisor.pause(record.name))

    async def poweroff(self, request: Message) -> list[Message]:
        records = self._supervisor.registry.on_machine(request["machine"])
        self._fault_of(request, "poweroff", request["machine"]).down.update(record.name for record in records)
        return await self._stop(self._supervisor.poweroff(request["machine"], request.get("cut")))

    async def skew(self, request: Message) -> None:
        machine, skew = request["machine"], (float(request["offset"]), float(request["rate"]))
        overruled = [fault for fault in self._released_by(request) if fault.skews.pop(machine, None)]
        if skew != TRUE_TIME:
            self._fault_of(request, "clockJump" if skew[1] == 1 else "clockDrift", machine).skews[machine] = skew
        self._forget_idle(overruled)
        await self._supervisor.faults.skew(machine, *(self._skew_of(machine) if skew == TRUE_TIME else skew))

    async def drift(self, request: Message) -> None:
        machine, rate = request["machine"], float(request["rate"])
        self._supervisor.faults.check_drift(rate)
        overruled = [fault for fault in self._released_by(request) if fault.drifts.pop(machine, None)]
        if rate != 1:
            self._fault_of(request, "clockDrift", machine).drifts[machine] = rate
        self._forget_idle(overruled)
        await self._supervisor.faults.drift(machine, self._drift_of(machine) if rate == 1 else rate)

    def _skew_of(self, machine: str) -> tuple[float, float]:
        return next((f.skews[machine] for f in reversed(self._faults.values()) if machine in f.skews), TRUE_TIME)

    def _drift_of(self, machine: str) -> float:
        return next((f.drifts[machine] for f in reversed(self._faults.values()) if machine in f.drifts), 1.0)

    async def install(self, request: Message) -> Message:
        """Installs rules. Those that a loop installs, one after the other, become a part of its fault."""
        rules = self._supervisor.faults
        answer = await rules.fault(request["rules"], float(request.get("for") or 0.0))
        if (named := request.get("fault")) and named["type"] in LOOPS and (fault := self._faults.get(named["key"])):
            fault.parts = tuple(rule.id for rule in rules.rules.rules if rule.id in (*fault.parts, *answer["ids"]))
        return answer

    async def keep(self, request: Message) -> str:
        """Takes what only the client knows of a fault that is now in force. Returns its ID, or "" if it has none."""
        named = request["fault"]
        if named["key"] not in self._faults and named["type"] not in (*LOOPS, *THROUGH_THE_API):
            return ""
        fault = self._fault_of(request, "", "")
        fault.targets, fault.parts, fault.wipes = tuple(request["targets"]), tuple(request["parts"]), request["wipes"]
        fault.holder = request.get("holder", "")
        if seconds := float(request["lasting"]):
            fault.expires = self._supervisor.time() + seconds
            asyncio.get_running_loop().call_later(seconds, lambda: self._spawn(self._heal_unasked(fault)))
        self._supervisor.event_log.add("held", {"id": fault.id, "type": fault.type})
        return fault.id

    # ── giving up holds ──────────────────────────────────────────────────────────────────────────────────────

    def _released_by(self, request: Message) -> list[_Fault]:
        """Returns the faults whose holds a request gives up."""
        if not (named := request.get("fault")):
            return list(self._faults.values())
        return [self._faults[named["key"]]] if named["key"] in self._faults else []

    async def restart(self, request: Message) -> None:
        name, wipe = request["name"], bool(request.get("wipe"))
        if not request.get("fault"):
            return await self._supervisor.restart(name, wipe=wipe)
        for fault in self._released_by(request):
            fault.down.discard(name)
        return await self.revive(name, wipe=wipe)

    async def resume(self, request: Message) -> None:
        for fault in self._released_by(request) if request.get("fault") else ():
            fault.paused.discard(request["name"])
        await (self._wake if request.get("fault") else self._supervisor.resume)(request["name"])

    async def poweron(self, request: Message) -> None:
        if not request.get("fault"):
            return await self._supervisor.poweron(request["machine"])
        names = [record.name for record in self._supervisor.registry.on_machine(request["machine"])]
        for fault in self._released_by(request):
            fault.down.difference_update(names)
        return await self._boot(names, is_power=True)

    def _is_held_down(self, name: str) -> bool:
        return any(name in fault.down for fault in self._faults.values())

    async def revive(self, name: str, *, wipe: bool = False) -> None:
        """Boots a host that is down, unless a fault holds it."""
        if self._supervisor.registry.get(name).lives:
            return
        if not self._is_held_down(name):
            await self._supervisor.restart(name, wipe=wipe)
        elif wipe:
            await self._supervisor.wipe(name)

    async def _wake(self, name: str) -> None:
        if not any(name in fault.paused for fault in self._faults.values()):
            await self._supervisor.resume(name)

    async def _boot(self, names: Iterable[str], *, is_power: bool, wipe: bool = False) -> None:
        records = [self._supervisor.registry.get(name) for name in sorted(names)]
        free = {record.machine for record in records if not record.lives and not self._is_held_down(record.name)}
        for machine in sorted(free) if is_power else ():
            self._supervisor.event_log.add("poweron", {"machine": machine})
        await asyncio.gather(*(self.revive(record.name, wipe=wipe) for record in records))

    def _follow(self, record: HostRecord, event: str) -> None:
        """Drops the holds on a host that has been booted, resumed, ended or removed, whatever did that."""
        is_new = record.state == "starting" or event == "remove"
        if not is_new and event not in ("resume", "crash", "exited"):
            return
        name = record.name
        holding = [f for f in self._faults.values() if name in f.paused or (is_new and name in f.down)]
        for fault in holding:
            fault.paused.discard(name)
            if is_new:
                fault.down.discard(name)
        self._forget_idle(holding)

    def _forget_idle(self, faults: Iterable[_Fault]) -> None:
        for fault in faults:
            if not (fault.down or fault.paused or fault.skews or fault.drifts or fault.needs_client):
                self._forget(fault)
                self._supervisor.faults.heal_nowait(fault.parts)

    def _forget(self, fault: _Fault) -> None:
        del self._faults[fault.key]
        fault.is_wanted.set()
        fault.tell_healers()
        if fault.targets:
            self._supervisor.event_log.add("heal", {"rule": fault.id})

    # ── ending ───────────────────────────────────────────────────────────────────────────────────────────────

    async def end(self, key: str) -> None:
        """Undoes all that the supervisor can undo of a fault, and forgets it."""
        if self._stopping:
            await asyncio.wait(self._stopping)
        if (fault := self._faults.get(key)) is None:
            return
        self._forget(fault)
        rules = self._supervisor.faults
        # All at once: the fault is no longer listed, so what a failure here left undone could not be healed again.
        await asyncio.gather(
            *(rules.heal(part) for part in fault.parts),
            *(rules.skew(machine, *self._skew_of(machine)) for machine in fault.skews),
            *(rules.drift(machine, self._drift_of(machine)) for machine in fault.drifts),
            *map(self._wake, sorted(fault.paused)),
            self._boot(fault.down, is_power=fault.type == "poweroff", wipe=fault.wipes),
        )

    async def heal(self, id: str | None, *, is_undone: bool = False) -> Message:
        """Ends the fault or the rule with this ID. Without one, it ends all rules that are no part of a fault here.

        `is_undone` says that the caller has undone a fault whose own client is gone."""
        fault = next((each for each in self._faults.values() if each.id == id), None)
        if fault is None:
            parts = {part for each in self._faults.values() for part in each.parts}
            return await self._supervisor.faults.heal(id, spared=() if id else parts)
        if fault.needs_client and fault.client is not None:
            await self._ask_client(fault)
        if fault.key in self._faults and fault.type in THROUGH_THE_API and not is_undone:
            text = f"the program that began this {fault.type} has ended"
            raise UsageError(text, place=fault.id, remedy=f"run `heal {fault.id}`", status=1)
        await self.end(fault.key)
        return {"healed": [fault.id], "silent": []}

    async def _ask_client(self, fault: _Fault) -> None:
        healer: asyncio.Future[str] = asyncio.get_running_loop().create_future()
        fault.healers.append(healer)
        fault.is_wanted.set()
        try:
            async with asyncio.timeout(UNDO_TIMEOUT):
                error = await healer
        except TimeoutError:
            error = f"the program that began it has not undone it within {UNDO_TIMEOUT:g} s"
        if error:
            raise UsageError(error, place=fault.id, remedy="it stays in force; heal other faults first", status=1)

    async def _heal_unasked(self, fault: _Fault) -> None:
        if self._faults.get(fault.key) is fault:
            try:
                await self.heal(fault.id)
            except (UsageError, OSError) as error:
                fault.expires = 0.0
                logger.warning("the fault %s could not be ended: %s", fault.id, error)

    async def attend(self, client: object, key: str, error: str) -> None:
        """Returns when this client is to undo its fault. `error` says why its last attempt has failed."""
        if (fault := self._faults.get(key)) is not None:
            fault.client = client
            if error:
                fault.is_wanted.clear()
                fault.tell_healers(error)
            await fault.is_wanted.wait()

    def leave(self, client: object) -> None:
        """Notes that a connection has ended."""
        for fault in [each for each in self._faults.values() if each.client is client]:
            fault.client = None
            fault.tell_healers()
            if fault.type in LOOPS:
                self._spawn(self._heal_unasked(fault))

    async def heal_all(self) -> None:
        """Ends all that needs no client, for a run or a page that was killed."""
        for fault in [each for each in self._faults.values() if not each.needs_client]:
            self._forget(fault)
        with suppress(UsageError):  # `status` names a host that does not start
            await self._supervisor.heal_all()

    # ── listing ──────────────────────────────────────────────────────────────────────────────────────────────

    def data(self) -> list[Message]:
        """Returns the faults, each with the fields that all rules have. `src` is what a fault still holds."""
        return [self._describe(fault) for fault in self._faults.values()]

    def _describe(self, fault: _Fault) -> Message:
        hosts, records = sorted(fault.down | fault.paused), self._supervisor.registry.records
        held = (
            sorted({records[name].machine for name in hosts if name in records}) if fault.type == "poweroff" else hosts
        )
        src = list(fault.targets) if fault.needs_client else []
        offset, rate = next(iter(fault.skews.values()), (0.0, next(iter(fault.drifts.values()), 1.0)))
        return {
            **{"type": fault.type, "id": fault.id, "since": fault.since, "expires": fault.expires},
            **{"src": src or [*held, *{**fault.skews, **fault.drifts}], "dst": [], "kinds": [], "both": False},
            **{"hosts": hosts, "parts": list(fault.parts), "attended": fault.client is not None},
            **({"offset": offset, "rate": rate} if fault.type in ("clockJump", "clockDrift") else {}),
            **({"holder": fault.holder} if fault.holder else {}),
        }
