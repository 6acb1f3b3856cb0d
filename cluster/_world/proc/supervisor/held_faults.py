"""Keeps the faults that are no rules: hosts that are down or paused, wrong clocks, and what a client keeps going.

Each has an ID such as h1, and holds the hosts and clocks that it has changed. A host comes back when the last fault
that holds it ends.

A request may name the fault that it belongs to, as `fault: {key, type}`. Then `restart`, `resume`, `poweron` and a true
clock only give up that fault's own hold. Without it they overrule all holds, and `crash`, `pause`, `poweroff` and a
wrong clock make a fault of their own.

Every fault and rule has an owner (`owners.py`), and `release` ends all of one owner. What a fault has to replace, as a
kill does the pause of another owner, is only *lent* to it, and is in force again at its end. So is all that a run
overrules, if the run `borrows`.
"""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from dataclasses import dataclass, field
from typing import Any, Literal, TypeVar

from cluster._base.errors import UsageError
from cluster._world.proc.supervisor.control_protocol import Message
from cluster._world.proc.supervisor.owners import Borrower, Owner, Sender
from cluster._world.proc.supervisor.registry import HostRecord
from cluster._world.proc.supervisor.stored_faults import StoredFault, StoredFaults
from cluster._world.proc.supervisor.supervisor import Supervisor
from cluster._world.proc.text_log import logger

T = TypeVar("T")
UNDO_TIMEOUT = 35.0
"""Seconds in which a client has to undo its fault."""
TRUE_TIME = (0.0, 1.0)
_State = Literal["down", "paused"]


@dataclass(slots=True)
class _Loan:
    """A hold on a host that is out of force until the borrower ends."""

    state: _State
    borrower: Borrower


@dataclass(slots=True, eq=False)
class _Fault:
    id: str
    key: str
    type: str
    since: float
    owner: Owner | None
    """The owner is None for a fault that an earlier supervisor has left."""
    down: set[str] = field(default_factory=set)
    paused: set[str] = field(default_factory=set)
    lent: dict[str, _Loan] = field(default_factory=dict)
    skews: dict[str, tuple[float, float]] = field(default_factory=dict)
    drifts: dict[str, float] = field(default_factory=dict)
    targets: tuple[str, ...] = ()
    parts: tuple[str, ...] = ()
    """The rules by which it reaches containers. They begin and end with it."""
    wipes: bool = False
    is_loop: bool = False
    """Whether a client keeps the fault going, so that it ends with that client."""
    is_stored: bool = False
    """Whether the fault is in the cluster's store, so that only a client of the cluster can undo it."""
    is_due: bool = False
    """Whether the healer is to undo this stored fault once it has no client. Any other stays until it is healed."""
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
        return self.is_loop or self.is_stored

    @property
    def is_idle(self) -> bool:
        return not (self.down or self.paused or self.lent or self.skews or self.drifts or self.needs_client)

    def hosts_in(self, state: _State) -> set[str]:
        return self.down if state == "down" else self.paused

    def lend(self, name: str, state: _State, borrower: Borrower) -> None:
        if name in self.hosts_in(state):
            self.hosts_in(state).remove(name)
            self.lent[name] = _Loan(state, borrower)

    def give_up(self, name: str, state: _State) -> None:
        self.hosts_in(state).discard(name)
        if name in self.lent and self.lent[name].state == state:
            del self.lent[name]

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
        self._reviving: dict[str, asyncio.Task[None]] = {}
        self.stored = StoredFaults(supervisor.layout)
        supervisor.on_change = self._follow
        for left in self.stored.load():
            fault = self._add(left.key, left.type, None)
            fault.targets, fault.holder, fault.is_stored = left.targets, left.holder, True
            fault.is_due = True
        if self._faults:
            spawn(self.stored.heal())

    # ── beginning ────────────────────────────────────────────────────────────────────────────────────────────

    def _add(self, key: str, type: str, owner: Owner | None) -> _Fault:
        fault = self._faults[key] = _Fault(f"h{next(self._numbers)}", key, type, self._supervisor.time(), owner)
        return fault

    def _fault_of(self, sender: Sender, type: str, target: str) -> _Fault:
        key = sender.key or f"{type} {target}"
        return self._faults.get(key) or self._add(key, sender.type or type, sender.owner)

    async def _stop(self, work: Awaitable[T]) -> T:
        """Awaits work that stops hosts. A fault that ended meanwhile would find them running, and not boot them."""
        task = asyncio.ensure_future(work)
        self._stopping.add(task)
        task.add_done_callback(self._stopping.discard)
        return await task

    async def crash(self, sender: Sender, request: Message) -> None:
        name = self._supervisor.registry.get(request["name"]).name
        self._hold_down(self._fault_of(sender, "kill", name), [name])
        await self._stop(self._supervisor.crash(name))

    async def pause(self, sender: Sender, request: Message) -> None:
        record = self._supervisor.registry.get(request["name"])
        if record.lives:
            self._fault_of(sender, "pause", record.name).paused.add(record.name)
        await self._stop(self._supervisor.pause(record.name))

    async def poweroff(self, sender: Sender, request: Message) -> list[Message]:
        machine = request["machine"]
        names = self._hosts_on(machine)
        self._hold_down(self._fault_of(sender, "poweroff", machine), names)
        return await self._stop(self._supervisor.poweroff(machine, request.get("cut")))

    def _hosts_on(self, machine: str) -> list[str]:
        return [record.name for record in self._supervisor.registry.on_machine(machine)]

    def _hold_down(self, fault: _Fault, names: list[str]) -> None:
        fault.down.update(names)
        for other in self._faults.values():
            if other.owner is not fault.owner:
                for name in other.paused.intersection(names):
                    other.lend(name, "paused", fault.key)

    async def skew(self, sender: Sender, request: Message) -> None:
        machine, skew = request["machine"], (float(request["offset"]), float(request["rate"]))
        overruled = [fault for fault in self._released_by(sender) if fault.skews.pop(machine, None)]
        if skew != TRUE_TIME:
            self._fault_of(sender, "clockJump" if skew[1] == 1 else "clockDrift", machine).skews[machine] = skew
        self._forget_idle(overruled)
        await self._supervisor.faults.skew(machine, *(self._skew_of(machine) if skew == TRUE_TIME else skew))

    async def drift(self, sender: Sender, request: Message) -> None:
        machine, rate = request["machine"], float(request["rate"])
        self._supervisor.faults.check_drift(rate)
        overruled = [fault for fault in self._released_by(sender) if fault.drifts.pop(machine, None)]
        if rate != 1:
            self._fault_of(sender, "clockDrift", machine).drifts[machine] = rate
        self._forget_idle(overruled)
        await self._supervisor.faults.drift(machine, self._drift_of(machine) if rate == 1 else rate)

    def _skew_of(self, machine: str) -> tuple[float, float]:
        return next((f.skews[machine] for f in reversed(self._faults.values()) if machine in f.skews), TRUE_TIME)

    def _drift_of(self, machine: str) -> float:
        return next((f.drifts[machine] for f in reversed(self._faults.values()) if machine in f.drifts), 1.0)

    async def install(self, sender: Sender, request: Message) -> Message:
        """Installs rules. Those that a loop installs, one after the other, become a part of its fault."""
        rules = self._supervisor.faults
        if sender.key:
            sources = {name for rule in request["rules"] for name in rule.get("src", ())}
            named = (each.name for each in self._living() if each.name in sources or each.machine in sources)
            sender.owner.exposed.setdefault(sender.key, set()).update(named)
        answer = await rules.fault(request["rules"], float(request.get("for") or 0.0), sender)
        if (fault := self._faults.get(sender.key)) and fault.is_loop:
            fault.parts = tuple(self._rules_of(fault.key))
        return answer

    def _living(self) -> list[HostRecord]:
        return [record for record in self._supervisor.registry.sorted() if record.lives]

    def _rules_of(self, key: str) -> list[str]:
        return [id for id, sender in self._supervisor.faults.senders.items() if sender.key == key]

    async def keep(self, sender: Sender, request: Message) -> str:
        """Takes what only the client knows of a fault. Returns its ID, or "" if it has none.

        A client says so before it writes a fault into the store, and again when the fault is in force."""
        is_loop, is_stored = bool(request.get("loop")), bool(request.get("stored"))
        if sender.key not in self._faults and not is_loop and not is_stored:
            return ""
        fault = self._fault_of(sender, "", "")
        is_new = not fault.targets
        fault.targets, fault.parts, fault.wipes = tuple(request["targets"]), tuple(request["parts"]), request["wipes"]
        fault.holder, fault.is_loop, fault.is_stored = request.get("holder", ""), is_loop, is_stored
        fault.is_due = bool(request.get("unfinished"))  # a fault that is half done must not outlast its client
        if fault.needs_client:
            fault.client = sender.owner.client
        if seconds := float(request["lasting"]):
            fault.expires = self._supervisor.time() + seconds
            asyncio.get_running_loop().call_later(seconds, lambda: self._spawn(self._heal_unasked(fault)))
        if is_new:
            self._supervisor.event_log.add("held", {"id": fault.id, "type": fault.type})
        if is_stored:
            self._save()
        return fault.id

    def _save(self) -> None:
        stored = (fault for fault in self._faults.values() if fault.is_stored)
        self.stored.save([StoredFault(fault.key, fault.type, fault.targets, fault.holder) for fault in stored])

    async def own(self, owner: Owner, *, borrows: bool) -> None:
        """Ties the faults of an owner to its connection. One that `borrows` answers for every host that runs now."""
        owner.is_tied, owner.borrows = True, borrows
        if borrows:
            owner.exposed[""] = {record.name for record in self._living()}

    # ── giving up holds ──────────────────────────────────────────────────────────────────────────────────────

    def _released_by(self, sender: Sender) -> list[_Fault]:
        """Returns the faults whose holds a request gives up."""
        if not sender.key:
            return list(self._faults.values())
        return [self._faults[sender.key]] if sender.key in self._faults else []

    def _give_up(self, sender: Sender, names: Iterable[str], state: _State) -> None:
        for fault in self._released_by(sender):
            for name in names:
                fault.give_up(name, state)

    def _overrule(self, owner: Owner, names: list[str], *states: _State) -> None:
        """Prepares for hosts to leave these states in spite of all faults. `_follow` then drops the holds left."""
        for fault in list(self._faults.values()):
            lent = [name for name in names if name in fault.lent and fault.lent[name].state in states]
            if owner.borrows and fault.owner is not owner:
                for name in lent:
                    fault.lent[name].borrower = owner
                for name, state in itertools.product(names, states):
                    fault.lend(name, state, owner)
            elif lent:
                for name in lent:
                    del fault.lent[name]
                self._forget_idle([fault])

    async def restart(self, sender: Sender, request: Message) -> None:
        name, wipe = request["name"], bool(request.get("wipe"))
        if not sender.key:
            self._overrule(sender.owner, [name], "down", "paused")
            return await self._supervisor.restart(name, wipe=wipe)
        self._give_up(sender, [name], "down")
        return await self.revive(name, wipe=wipe)

    async def resume(self, sender: Sender, request: Message) -> None:
        name = request["name"]
        if not sender.key:
            self._overrule(sender.owner, [name], "paused")
            return await self._supervisor.resume(name)
        self._give_up(sender, [name], "paused")
        return await self._wake(name)

    async def poweron(self, sender: Sender, request: Message) -> None:
        records = self._supervisor.registry.on_machine(request["machine"])
        if not sender.key:
            self._overrule(sender.owner, [record.name for record in records if not record.lives], "down", "paused")
            return await self._supervisor.poweron(request["machine"])
        names = [record.name for record in records]
        self._give_up(sender, names, "down")
        return await self._boot(names, is_power=True)

    def _is_held_down(self, name: str) -> bool:
        return any(name in fault.down for fault in self._faults.values())

    async def revive(self, name: str, *, wipe: bool = False) -> None:
        """Boots a host that is down, unless a fault holds it."""
        if name in self._reviving or self._supervisor.registry.get(name).lives:
            return
        if not self._is_held_down(name):
            boot = self._reviving[name] = asyncio.create_task(self._supervisor.restart(name, wipe=wipe))
            boot.add_done_callback(lambda _: self._reviving.pop(name))
            await boot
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
        if event == "remove":
            holding += [f for f in self._faults.values() if f.lent.pop(name, None) and f not in holding]
        self._forget_idle(holding)

    def _forget_idle(self, faults: Iterable[_Fault]) -> None:
        for fault in faults:
            if fault.is_idle:
                self._forget(fault)
                self._supervisor.faults.heal_nowait(fault.parts)
                self._spawn(self._give_back(fault.key))

    def _forget(self, fault: _Fault) -> None:
        del self._faults[fault.key]
        fault.is_wanted.set()
        fault.tell_healers()
        if fault.is_stored:
            self._save()
        if fault.targets:
            self._supervisor.event_log.add("heal", {"rule": fault.id})

    # ── ending ───────────────────────────────────────────────────────────────────────────────────────────────

    async def end(self, key: str) -> None:
        """Undoes all that the supervisor can undo of a fault, forgets it, and brings back what it had replaced."""
        if self._stopping:
            await asyncio.wait(self._stopping)
        try:
            if fault := self._faults.get(key):
                await self._undo(fault)
        finally:
            await self._give_back(key)

    async def _undo(self, fault: _Fault) -> None:
        self._forget(fault)
        rules = self._supervisor.faults
        # All at once: the fault is no longer listed, so what a failure here left undone could not be healed again.
        await asyncio.gather(
            rules.heal_each([*fault.parts, *self._rules_of(fault.key)]),
            *(rules.skew(machine, *self._skew_of(machine)) for machine in fault.skews),
            *(rules.drift(machine, self._drift_of(machine)) for machine in fault.drifts),
            *map(self._wake, sorted(fault.paused)),
            self._boot(fault.down, is_power=fault.type == "poweroff", wipe=fault.wipes),
        )

    async def _give_back(self, borrower: Borrower) -> None:
        """Puts the holds and rules in force again that were lent to a fault or an owner."""
        for fault in list(self._faults.values()):
            lent = [name for name, loan in fault.lent.items() if loan.borrower == borrower]
            for name in lent:
                # A fault's time can be over here while its client is still booting the host. A pause now would either
                # find no process yet, or stop one that the client then waits for in vain.
                if boot := self._reviving.get(name):
                    await asyncio.wait([boot])
                # Meanwhile this fault or this hold may have ended.
                if self._faults.get(fault.key) is fault and name in fault.lent:
                    await self._hold_again(fault, name)
        await self._supervisor.faults.give_back(borrower)

    async def _hold_again(self, fault: _Fault, name: str) -> None:
        record, state = self._supervisor.registry.get(name), fault.lent.pop(name).state
        if state == "down":
            self._hold_down(fault, [name])
            if fault.type == "poweroff" and fault.down.issuperset(self._hosts_on(record.machine)):
                await self._stop(self._supervisor.poweroff(record.machine, {"unsynced": "kept"}))
            else:
                await self._stop(self._supervisor.crash(name))
        elif record.lives:
            fault.paused.add(name)
            await self._stop(self._supervisor.pause(name))
        elif killer := next((other for other in self._faults.values() if name in other.down), None):
            fault.lent[name] = _Loan(state, killer.key)
        else:
            self._forget_idle([fault])

    async def release(self, owner: Owner) -> list[str]:
        """Ends the faults of an owner, and brings back what it had replaced. Returns what could not be done.

        Its faults in the store stay, for their client or for the healer."""
        rules, errors = self._supervisor.faults, list[str]()

        async def attempt(work: Awaitable[object]) -> None:
            try:
                await work
            except (UsageError, OSError) as error:
                errors.append(str(error))

        own = [fault.key for fault in self._faults.values() if fault.owner is owner and not fault.is_stored]
        await attempt(rules.heal_each([id for id, sender in rules.senders.items() if sender.owner is owner]))
        exposed, owner.exposed = owner.exposed, {}
        for key in dict.fromkeys([*reversed(own), *exposed]):
            if key not in self._faults or key in own:
                await attempt(self.end(key))
        for name in sorted(set[str]().union(*exposed.values()) & self._supervisor.registry.records.keys()):
            await attempt(self.revive(name))
        await attempt(self._give_back(owner))
        return errors

    async def heal(self, sender: Sender, id: str | None, *, is_undone: bool = False) -> Message:
        """Ends the fault or the rule with this ID. Without one, it ends all rules that are no part of a fault here.

        `is_undone` says that the caller has undone a fault whose own client is gone."""
        rules = self._supervisor.faults
        if fault := next((each for each in self._faults.values() if each.id == id), None):
            await self._heal(fault, is_undone=is_undone)
            return {"healed": [fault.id], "silent": []}
        if id and (borrower := self._borrower_of_rule(sender, id)):
            return await rules.set_aside(id, borrower)
        parts = {part for each in self._faults.values() for part in each.parts}
        return await rules.heal(id, spared=() if id else parts)

    def _borrower_of_rule(self, sender: Sender, id: str) -> Borrower | None:
        """Returns the borrower of a rule if this sender heals it, or None if that ends it for good."""
        installer = self._supervisor.faults.senders.get(id)
        if installer is None:
            return None
        if sender.key:
            return sender.key if installer.key != sender.key else None
        return sender.owner if sender.owner.borrows and installer.owner is not sender.owner else None

    async def _heal(self, fault: _Fault, *, is_undone: bool = False) -> None:
        if fault.needs_client and fault.client is not None:
            await self._ask_client(fault)
        if fault.key in self._faults and fault.is_stored and not is_undone:
            text = f"the program that began this {fault.type} has ended"
            raise UsageError(text, place=fault.id, remedy=f"run `heal {fault.id}`", status=1)
        await self.end(fault.key)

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
        if self._faults.get(fault.key) is not fault:
            return
        fault.is_due = True
        try:
            await (self.stored.heal() if fault.is_stored and fault.client is None else self._heal(fault))
        except (UsageError, OSError) as error:
            logger.warning("the fault %s could not be ended: %s", fault.id, error)
        fault.expires = 0.0  # if it is still listed, it stays until it is healed

    async def attend(self, client: object, key: str, error: str) -> None:
        """Returns when this client is to undo its fault. `error` says why its last attempt has failed."""
        if (fault := self._faults.get(key)) is not None:
            fault.client = client
            if error:
                fault.is_wanted.clear()
                fault.tell_healers(error)
            await fault.is_wanted.wait()

    def leave(self, client: object, tied: list[Owner]) -> None:
        """Notes that a connection has ended, and undoes the faults of those of its owners that end with it."""
        orphans = [each for each in self._faults.values() if each.client is client]
        for fault in orphans:
            fault.client = None
            # A strike that could not undo its fault has been released, and is no longer among `tied`.
            if fault.owner is not None and (fault.owner.is_tied or fault.owner in tied):
                fault.is_due = True
            fault.tell_healers()
        if tied or orphans:
            self._spawn(self._clear_up(tied, orphans))

    async def _clear_up(self, owners: list[Owner], orphans: list[_Fault]) -> None:
        for owner in owners:
            for error in await self.release(owner):
                logger.warning("a fault of a program that has ended could not be undone: %s", error)
        for fault in orphans:
            if fault.is_loop:
                await self._heal_unasked(fault)
        left = [fault for fault in orphans if fault.is_stored and fault.key in self._faults]
        if any(fault.is_due for fault in left):  # last, because it needs the API
            await self.stored.heal()

    # ── listing ──────────────────────────────────────────────────────────────────────────────────────────────

    def data(self) -> list[Message]:
        """Returns the faults, each with the fields that all rules have. `src` is what a fault still holds."""
        return [self._describe(fault) for fault in self._faults.values() if not fault.is_idle]

    def _describe(self, fault: _Fault) -> Message:
        hosts, records = sorted({*fault.down, *fault.paused, *fault.lent}), self._supervisor.registry.records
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
            **({"due": fault.is_due} if fault.is_stored else {}),
            **({"holder": fault.holder} if fault.holder else {}),
        }
