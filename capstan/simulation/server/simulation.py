"""A simulated world that takes its orders as messages, in the supervisor's protocol. Only inputs change it."""

from collections import deque
from collections.abc import Awaitable, Callable, Coroutine, Mapping
from contextlib import suppress
from contextvars import Context
from dataclasses import dataclass, field
from functools import partial
from math import inf
from typing import TYPE_CHECKING, Any

from capstan.simulation.input_log import CHOOSE, PLAY
from capstan.simulation.server.recent import Recent
from capstan.simulation.server.steering import Steering
from cluster.base.errors import UsageError
from cluster.faults.container_rules import any_rule_from_data
from cluster.faults.held.owners import Client
from cluster.faults.rules import to_data
from cluster.journal.reasons import OF_PROCESSES
from cluster.journal.records import Record
from cluster.sim import SimWorld
from cluster.sim.loop import Livelock
from cluster.supervisor.control_protocol import Message, error_body
from cluster.topology import OWN_HOST
from cluster.world.choices import Choice
from cluster.world.host import Address, Envelope, Host, Refusal
from cluster.world.interface import Spec

if TYPE_CHECKING:
    from capstan.simulation.server.playing import Play

EVENTS_KEPT = 1000
SERVER = 0
"""Outputs with this number are for the process itself, and for no connection."""
_CACHE_LAG = 0.1
"""Seconds after which the apiservers' caches have a write, unless a fault keeps it from them."""


@dataclass(slots=True)
class Program:
    """A connection from outside, as far as the simulation knows it."""

    number: int
    client: Client = field(default_factory=Client)
    hosts: dict[Address, Host] = field(default_factory=dict)
    heals: bool = False
    """Whether its faults end with it."""


Operation = Callable[[Program, Message], Awaitable[Any]]


class Simulation:
    """A simulated world that programs reach through inputs.

    `outputs` are the messages for programs, and `records` the new ones of the journal. The caller empties both."""

    def __init__(self, seed: int, plays: bool = False) -> None:
        """One that `plays` a scenario keeps its journal in memory too, since the scenario's runner reads it."""
        world = self.world = SimWorld(seed, keep_records=plays, tolerate_exits=True)
        self.input_trace = world.trace_inputs()
        self.steering = Steering(world, self._is_own, lambda: self._add_event(self.now, "", "choice", {}))
        self.recent = Recent()
        self.play: Play | None = None
        self.records: list[Record] = []
        self.outputs: list[tuple[int, Message]] = []
        self.programs: dict[int, Program] = {}
        self.last_program = SERVER
        self.last_command = ""
        """The ID of the latest command that has had an action noted."""
        self.targets: dict[Address, str] = {}
        self.changed_at: dict[Address, float] = {}
        """Since when each host has been in its present state."""
        self.events: deque[Message] = deque(maxlen=EVENTS_KEPT)
        """What has happened to hosts and faults, as `wait-events` gives it."""
        self.failure = ""
        """Why the simulation cannot go on."""
        self._user_write = (-inf, "")
        """When a user's write was last answered, and its resourceVersion if that is known."""
        self._fault_notes_seen = 0
        self._requests: Any = None
        world.network.record = partial(self._record_twice, world.network.record) if plays else self.records.append
        world.network.is_forkable = plays
        world.network.on_note = self._take_note
        world.held.heal_stored = self._ask_for_healer
        held = {name: partial(_for_client, operation) for name, operation in world.held.operations.items()}
        self._operations: Mapping[str, Operation] = {
            **held,
            "start": self._start,
            "configure": self._configure,
            "remove": self._remove,
            "replace-disks": lambda program, message: world.replace_disks(message["names"], message["files"], {}),
            "ended": lambda program, message: world.wait_ended(message["name"]),
            "disable": lambda program, message: world.disable(message["mechanisms"]),
            "fault": self._install,
            "skew": partial(self._set_clock, held["skew"]),
            "drift": partial(self._set_clock, self._drift),
            "join": self._join,
            "leave": self._leave,
            "leash": self._leash,
            PLAY: self._play,
        }
        self._directives: Mapping[str, Callable[[Program, Message], None]] = {
            "send": self._send,
            "note": lambda program, message: program.hosts[message["host"]].note(message["event"], message["data"]),
            "note-fault": lambda program, message: world.note_fault(message["event"], message["data"]),
            "action": self._note_action,
            "spec": lambda program, message: self.emit(SERVER, message),
            "http": self._pass_on,
            "http-input": self._pass_on,
            "closed": self._close,
        }

    @property
    def now(self) -> float:
        return self.world.loop.now

    def next_event(self) -> float:
        heap = self.world.loop.heap
        return heap[0][0] if heap else inf

    def takes(self, op: object) -> bool:
        return op in self._operations or op in self._directives

    def cache_version(self) -> str:
        """Returns the least resourceVersion for a read of a cache. Just after a user's write, it has to show that.

        Returns "" if only a read of the store is sure to."""
        time, version = self._user_write
        return version if self.now < time + _CACHE_LAG else "0"

    def apply(self, sender: int, message: Message) -> None:
        """Carries out an input, and all that follows from it in this instant."""
        program = self.programs.setdefault(sender, Program(sender))
        self.last_program = max(self.last_program, sender)
        if message["op"] == CHOOSE:
            return self._choose(message)
        self.spawn(self._carry_out(program, message))
        self.advance(self.now)

    def advance(self, until: float) -> None:
        """Lets time pass until then, or only to the end of the first instant that has an output."""
        loop = self.world.loop
        try:
            loop.run_until(until)
        except Livelock as error:
            loop.fail(error)
        if loop.failure is not None:
            self.failure = f"{type(loop.failure).__name__}: {loop.failure}"
        for times in self.world.marks.times.values():
            times.clear()  # only hunts ask for them, and they would grow for ever
        for time, _, _, _, event, data in self.world.fault_notes[self._fault_notes_seen :]:
            self._add_event(time, "", event, data)
        self._fault_notes_seen = len(self.world.fault_notes)

    def end_programs(self) -> None:
        """Cuts all programs off, and leaves their faults in force."""
        for program in list(self.programs.values()):
            self.apply(program.number, {"op": "closed", "cut_off": True})

    def take_fault_notes(self) -> list[Record]:
        notes, self.world.fault_notes, self._fault_notes_seen = self.world.fault_notes, [], 0
        return notes

    def spawn(self, work: Coroutine[Any, Any, None]) -> Any:
        """Starts a task that belongs to no host."""
        return self.world.loop.create_task(work, context=Context())

    def emit(self, number: int, message: Message) -> None:
        self.outputs.append((number, message))
        self.world.loop.horizon = self.now

    async def _carry_out(self, program: Program, message: Message) -> None:
        if directive := self._directives.get(message["op"]):
            with suppress(Exception):  # a malformed one is dropped, as a datagram is
                directive(program, message)
            return
        try:
            answer = {"ok": await self._operations[message["op"]](program, message)}
        except Exception as error:  # no mistake of a program may end the cluster
            answer = {"error": error_body(error)}
        self.emit(program.number, {"req": message.get("req"), **answer})

    # ── choices and scenarios ────────────────────────────────────────────────────────────────────────────────

    def _is_own(self, host: Address) -> bool:
        if self.play is not None:
            return host.rpartition("-")[0] in self.play.scenario.shape.add
        return self.targets.get(host) == OWN_HOST

    def possible(self, choice: Choice) -> Choice:
        """Returns the choice with the moment at which it would be made. Raises UsageError."""
        if self.play is not None and self.play.has_halted:
            remedy = "go back to an earlier moment, and choose there"
            raise UsageError("a broken invariant has halted the hosts", remedy=remedy, status=1)
        self.steering.check(choice)
        return choice._replace(at=self.steering.chooser.next_moment())

    def _choose(self, message: Message) -> None:
        """Unlike other inputs it takes time, which is a microsecond at most."""
        self.last_command = message["command"]
        if self.play is not None:
            self.play.leave_path()
        made_at = self.steering.chooser.add(Choice.from_row(message["choice"]))
        while self.now < made_at and not self.failure:
            self.advance(made_at)

    async def _play(self, program: Program, message: Message) -> None:
        from capstan.simulation.server.playing import Play  # it imports all of the experiments

        self.play = Play(self.steering, message, lambda: self.emit(SERVER, {"op": "said"}))
        self.spawn(self.play.run())

    def _record_twice(self, keep: Callable[[Record], None], record: Record) -> None:
        self.records.append(record)
        if self.play is None or not self.play.is_over:
            keep(record)

    # ── events ───────────────────────────────────────────────────────────────────────────────────────────────

    def _take_note(self, note: Record) -> None:
        time, _, host, _, event, data = note
        self.recent.take_note(note)
        if event == "boot":
            self.targets.setdefault(host, "")  # a scenario has started it
        if event in OF_PROCESSES:
            self.changed_at[host] = time
            self._add_event(time, host, event, data)

    def _add_event(self, time: float, host: Address, event: str, data: Mapping[str, Any]) -> None:
        number = self.events[-1]["n"] + 1 if self.events else 1
        self.events.append({"n": number, "time": time, "host": host, "boot": 0, "event": event, "data": data})

    def _note_action(self, program: Program, message: Message) -> None:
        self.last_command = message.get("command", "")
        if self.play is not None:
            self.play.leave_path()
        if message["action"]["writes"]:
            self._user_write = self.now, message["action"].get("version", "")

    async def _ask_for_healer(self) -> None:
        self.emit(SERVER, {"op": "heal-stored"})

    # ── hosts and faults ─────────────────────────────────────────────────────────────────────────────────────

    async def _start(self, program: Program, message: Message) -> None:
        await self.world.start(message["name"], message["machine"], Spec(message["target"], message["config"]))
        self.targets[message["name"]] = message["target"]

    async def _configure(self, program: Program, message: Message) -> None:
        self.world.configure(message["name"], Spec(message["target"], message["config"]))
        self.targets[message["name"]] = message["target"]

    async def _remove(self, program: Program, message: Message) -> None:
        await self.world.remove(message["name"])
        self._add_event(self.now, message["name"], "remove", {})

    async def _install(self, program: Program, message: Message) -> Message:
        rules = await self.world.install(program.client.sender(message), [*map(any_rule_from_data, message["rules"])])
        for rule in rules:
            self._add_event(self.now, "", "fault", {"rule": to_data(rule)})
        return {"ids": [rule.id for rule in rules], "silent": []}

    async def _set_clock(self, operation: Operation, program: Program, message: Message) -> None:
        await operation(program, message)
        self._add_event(self.now, "", message["op"], {"machine": message["machine"]})

    async def _drift(self, program: Program, message: Message) -> None:
        sender, holds = program.client.sender(message), bool(message.get("holds"))
        await self.world.held.drift(sender, message["machine"], float(message["rate"]), holds=holds)

    async def _leash(self, program: Program, message: Message) -> None:
        program.heals = message["end"] == "heal"

    # ── the hosts of programs ────────────────────────────────────────────────────────────────────────────────

    async def _join(self, program: Program, message: Message) -> Message:
        name = message["name"]
        if name in self.world.network.hosts:
            raise UsageError(f"there is a host {name!r} already")
        host = program.hosts[name] = await self.world.join(name, message["machine"])
        host.bus.listen(partial(self._deliver, program.number))
        host.ports.on_refusal(partial(self._refuse, program.number, name))
        return {"boot": host.boot}

    async def _leave(self, program: Program, message: Message) -> None:
        del program.hosts[message["name"]]
        await self.world.leave(message["name"])

    def _send(self, program: Program, message: Message) -> None:
        host, dst, kind = program.hosts[message["host"]], message["dst"], message["kind"]
        if not (message["dials"] and host.ports.refuse(dst, kind)):
            host.bus.send(dst, kind, message["body"], corr=message["corr"], timeout=message["timeout"])

    def _deliver(self, number: int, envelope: Envelope) -> None:
        self.emit(number, {"deliver": tuple(envelope)})

    def _refuse(self, number: int, host: Address, refusal: Refusal) -> None:
        self.emit(number, {"refusal": tuple(refusal), "host": host})

    def _pass_on(self, program: Program, message: Message) -> None:
        if self._requests is None:
            from capstan.simulation.server.balancer import Balancer  # many clusters never see kubectl

            self._requests = Balancer(self.world, self.spawn, self.emit, lambda number: self.programs.pop(number, None))
        self._requests.take(program.number, message)

    def _close(self, program: Program, message: Message) -> None:
        """A program that going back has `cut_off` has not ended, so its faults stay."""
        del self.programs[program.number]
        if self._requests is not None:
            self._requests.cancel(program.number)
        for name in program.hosts:
            self.spawn(self.world.leave(name))
        if message.get("cut_off"):
            self.world.held.disown(program.client)
        else:
            self.world.held.leave(program.client, heals=program.heals)


def _for_client(operation: Callable[[Client, Message], Awaitable[Any]], program: Program, message: Message) -> Any:
    return operation(program.client, message)
