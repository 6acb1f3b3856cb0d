"""Serves a simulation on the cluster's control socket, and lets its time pass in turns of a few milliseconds.

It has the supervisor's operations (`cluster/supervisor/control_server.py`), and these:

    follow {token} -> state: time now waits for this connection after each message, until it reports
    hold {token} -> state: time waits for that connection     report {turns, timer, drive}: its turns are over
    time {} -> state          stop {} -> state          run {speed} -> state
    step {to, seconds, hosts, kinds} -> [record], or None if another command has ended it
    choose {choice, command} -> the choice with its moment    choices {follow, made} -> `prospect.py`
    play {text, place, folder, sentences}: begins a scenario  time-before {to} -> where a step back leads, or None
    back {to, position, undoes, token} | redo {token}: ends all connections, and answers only to refuse
    trace {} -> the seed, the time, the trace of inputs and the bursts, for a replay
    files {name} -> {file: size}                              read {name, file, offset, size} -> bytes
    send, note, note-fault, action, spec: inputs without an answer (`simulation.py`)
"""

import asyncio
import itertools
import os
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from math import inf
from typing import Any, ClassVar

from capstan.simulation.files import NEEDS_PROCESSES
from capstan.simulation.input_log import CHOOSE
from capstan.simulation.server import status
from capstan.simulation.server.pacing import Follower, Pace
from capstan.simulation.server.simulation import SERVER
from capstan.simulation.server.steps import REACTION, SECONDS, Step
from capstan.simulation.server.taps import Taps
from capstan.simulation.server.timeline import Timeline
from cluster.base.errors import UsageError
from cluster.bus.message_filter import MessageFilter
from cluster.journal.records import Record
from cluster.proc.layout import Layout
from cluster.proc.retention import Retention
from cluster.sim.host import EPOCH
from cluster.sim.under_way import is_arrival_next
from cluster.supervisor.control_protocol import FrameProtocol, Message, error_body
from cluster.supervisor.stored_faults import StoredFaults
from cluster.world.choices import Choice

TURN = 0.005
"""Real seconds for which time passes without a look at the sockets."""
WATCHED_FLUSH, UNWATCHED_FLUSH = 0.05, 1.0
"""Real seconds for which records may be unwritten."""
HOUSEKEEPING = 2.0
_LATER = object()
"""Stands for an answer that is sent when it is known."""


class Connection:
    def __init__(self, server: ControlServer, number: int) -> None:
        self.number = number
        self.token = ""
        self.seat = -1
        """A small number that no other follower has, for the names of its hosts."""
        self.is_run = False
        self.protocol = FrameProtocol(lambda message: server.receive(self, message), lambda: server.closed(self))


@dataclass(frozen=True, slots=True)
class _Waiting:
    """A request whose answer comes later."""

    connection: Connection
    req: Any


@dataclass(frozen=True, slots=True)
class Owner:
    """The process, as the server needs it. `facts` are added to the state. `go_back` gets the request `back` or
    `redo`, and raises UsageError or ends the server. `after_turn` is called whenever time may have passed."""

    facts: Callable[[], Message]
    go_back: Callable[[Message], None]
    end: Callable[[], None]
    after_turn: Callable[[], None]


class ControlServer:
    _ANNOUNCES_STOPS: ClassVar[bool] = True
    """Whether a program that was moving a stopped cluster gets the message {halted} when another one stops it."""

    def __init__(self, layout: Layout, timeline: Timeline, pace: Pace, owner: Owner) -> None:
        self.layout = layout
        self.pace = pace
        self.simulation = timeline.simulation
        self.readers: dict[int, Callable[[Message], None]] = {}
        """Takes the outputs for each request of kubectl."""
        self._timeline = timeline
        self._owner = owner
        self._loop = asyncio.get_running_loop()
        self._numbers = itertools.count(self.simulation.last_program + 1)
        self._connections: dict[int, Connection] = {}
        self._taps = Taps(self.simulation.world.network, layout)
        self._healer = StoredFaults(layout)
        self._tasks: set[asyncio.Task[None]] = set()
        self._step: tuple[Step, _Waiting] | None = None
        self._event_waits: dict[_Waiting, int] = {}
        self._timer: asyncio.Handle | None = None
        self._flush_timer: asyncio.Handle | None = None
        self._stride = 0.01
        """Simulated seconds that take about a millisecond."""
        self.is_over = False
        self._operations: Mapping[str, Callable[[Connection, Message], Any]] = {
            "ping": self._ping,
            "status": self._status,
            "time": self._time,
            "trace": self._trace,
            "follow": self._follow,
            "hold": self._hold,
            "stop": self._stop,
            "run": self._run,
            "step": self._begin_step,
            CHOOSE: self._choose,
            "back": self._go_back,
            "redo": self._go_back,
            "down": lambda connection, message: owner.end(),
            "tap": lambda connection, message: self._taps.add(connection.number, message),
            "clear": lambda connection, message: self._clear_old(Retention(**message["limits"])),
            "wait-events": self._wait_events,
        }
        self._loop.call_later(HOUSEKEEPING, self._keep_house)

    def new_number(self) -> int:
        return next(self._numbers)

    def accept(self) -> FrameProtocol:
        connection = Connection(self, self.new_number())
        self._connections[connection.number] = connection
        return connection.protocol

    def close(self) -> None:
        """Stops serving. Nothing reaches the simulation afterwards, not even the end of a connection."""
        self.is_over = True
        self._healer.stop()

    def disconnect_all(self) -> None:
        for connection in list(self._connections.values()):
            if transport := connection.protocol.transport:
                transport.close()
        self._taps.close()

    def state(self) -> Message:
        return {"now": self.simulation.now, "stopped": self.pace.is_stopped, "version": self.simulation.cache_version()}

    # ── requests ─────────────────────────────────────────────────────────────────────────────────────────────

    def receive(self, connection: Connection, message: Message) -> None:
        if self.is_over:
            return
        try:
            answer = self._dispatch(connection, message)
            if answer is not _LATER and "req" in message:
                self._send(connection, {"req": message["req"], "ok": answer})
        except (UsageError, KeyError, TypeError, ValueError, OSError) as error:
            self._send(connection, {"req": message.get("req"), "error": error_body(error)})
        self.wake()

    def _dispatch(self, connection: Connection, message: Message) -> Any:
        op = message.get("op", "")
        if op == "report":
            timer = inf if message["timer"] is None else float(message["timer"])
            return self.pace.followers[connection.number].report(message["turns"], timer, int(message["drive"]))
        self.catch_up()
        if self.simulation.takes(op):
            if op == "leash":
                connection.is_run = bool(message["end"])
            self.submit(connection.number, message)
            return _LATER
        if question := status.QUESTIONS.get(op):
            return question(self.simulation, message)
        if op not in self._operations:
            raise UsageError(f"a simulated cluster cannot carry out {op!r}", remedy=NEEDS_PROCESSES, status=1)
        return self._operations[op](connection, message)

    def submit(self, sender: int, message: Message) -> None:
        """Raises UsageError if the simulation has failed."""
        if not self.is_over:
            self._refuse_if_failed()
            self._timeline.submit(sender, message)
            self._deliver()
            self.wake()

    def _refuse_if_failed(self) -> None:
        if failure := self.simulation.failure:
            remedy = "`time back 1s` returns to the moment before"
            raise UsageError(f"the simulation cannot go on: {failure}", remedy=remedy, status=1)

    def closed(self, connection: Connection) -> None:
        del self._connections[connection.number]
        self.pace.followers.pop(connection.number, None)
        self._taps.remove(connection.number)
        if self._step is not None and self._step[1].connection is connection:
            self._step = None
        if connection.number in self.simulation.programs:
            with suppress(UsageError):
                self.submit(connection.number, {"op": "closed"})
        self.wake()

    def _send(self, connection: Connection, message: Message) -> None:
        if follower := self.pace.followers.get(connection.number):
            follower.begin_turn(time.monotonic())
            message["state"] = self.state()
        connection.protocol.send(message)

    def _answer(self, waiting: _Waiting, answer: Any) -> None:
        self._send(waiting.connection, {"req": waiting.req, "ok": answer})

    def _deliver(self) -> None:
        outputs, self.simulation.outputs = self.simulation.outputs, []
        for number, message in outputs:
            if connection := self._connections.get(number):
                self._send(connection, message)
            elif reader := self.readers.get(number):
                reader(message)
            elif number == SERVER and message["op"] == "heal-stored":
                self._tasks.add(task := self._loop.create_task(self._healer.heal()))
                task.add_done_callback(self._tasks.discard)
            elif number == SERVER and message["op"] == "said":
                self._stop_for_sentence()
        for waiting, after in list(self._event_waits.items()):
            if self.simulation.events and self.simulation.events[-1]["n"] > after:
                self._answer_events(waiting)

    def _ping(self, connection: Connection, message: Message) -> Message:
        facts = {"begun": self.simulation.world.held.record.begun, "journal_error": self._journal_error()}
        return {**self.state(), **facts}

    def _journal_error(self) -> Message | None:
        lost = self._timeline.recorder.error
        return {"time": self.simulation.now, "error": lost} if lost else None

    def _status(self, connection: Connection, message: Message) -> Message:
        self._timeline.flush()
        return {
            **status.status(self.simulation),
            "simulation": self._time(connection, message),
            "pid": os.getpid(),
            "started": self._owner.facts()["started"],
            "epoch": -inf,
            "directory": str(self.layout.root),
            "journal_error": self._journal_error(),
        }

    def _trace(self, connection: Connection, message: Message) -> Message:
        if self.simulation.play is not None:
            remedy = "`run` that scenario, and ask with --run"
            raise UsageError("a cluster that plays a scenario cannot be replayed", remedy=remedy, status=1)
        self._timeline.flush()
        facts = {"seed": self.simulation.world.seed, "now": self.simulation.now, "bursts": self._timeline.bursts.all}
        return {**facts, "trace": self.simulation.input_trace.data()}

    def _wait_events(self, connection: Connection, message: Message) -> Any:
        waiting = _Waiting(connection, message["req"])
        self._event_waits[waiting] = int(message.get("after") or 0)
        self._loop.call_later(float(message.get("timeout") or 0.0), self._answer_events, waiting)
        self._deliver()
        return _LATER

    def _answer_events(self, waiting: _Waiting) -> None:
        if (after := self._event_waits.pop(waiting, None)) is not None:
            found = [event for event in self.simulation.events if event["n"] > after]
            self._answer(waiting, {"events": found, "last": found[-1]["n"] if found else after})

    # ── the user's control of time ───────────────────────────────────────────────────────────────────────────

    def _time(self, connection: Connection, message: Message) -> Message:
        if message.get("flush"):
            self._timeline.flush()
        facts = {"speed": self.pace.speed, "digest": self._timeline.recorder.digest(), "epoch": EPOCH}
        problems = {"failure": self.simulation.failure, "differs_since": self._timeline.differs_since}
        problems["has_unwritten_inputs"] = self._timeline.has_unwritten_inputs
        return {**self.state(), **facts, **problems, **self._owner.facts()}

    def _follow(self, connection: Connection, message: Message) -> Message:
        taken = {each.seat for each in self._connections.values()}
        connection.token, connection.seat = message["token"], next(n for n in itertools.count() if n not in taken)
        self.pace.followers[connection.number] = Follower()
        return {"seat": connection.seat, **self._time(connection, message)}

    def _hold(self, connection: Connection, message: Message) -> Message:
        for each in self._connections.values():
            if each.token == message["token"]:
                self.pace.followers[each.number].begin_turn(time.monotonic())
                return self.state()
        raise UsageError("this connection has ended", status=1)

    def _stop(self, connection: Connection, message: Message) -> Message:
        halted = [number for number, each in self.pace.followers.items() if each.drive > each.revoked]
        was_stopped = self.pace.is_stopped
        self.pace.stop()
        self._end_step(None)
        for number in halted:
            if was_stopped and number != connection.number and self._ANNOUNCES_STOPS:
                self._send(self._connections[number], {"halted": True})
        return self._time(connection, {"flush": True})

    def _stop_for_sentence(self) -> None:
        """A program that moves a stopped cluster goes on, since it may be waiting for an answer."""
        self.pace.is_stopped = True
        self._end_step([])

    def _choose(self, connection: Connection, message: Message) -> Choice:
        self._refuse_if_failed()
        choice = self.simulation.possible(Choice.from_row(message["choice"]))
        self.submit(SERVER, {"op": CHOOSE, "choice": choice, "command": message.get("command") or str(choice.at)})
        self._timeline.flush()
        return choice

    def _run(self, connection: Connection, message: Message) -> Message:
        self._refuse_if_failed()
        speed = self.pace.speed if message["speed"] is None else float(message["speed"])
        if not speed > 0:
            raise UsageError(f"{speed} is no speed")
        self._end_step(None)
        self.pace.run(time.monotonic(), self.simulation.now, speed)
        return self._time(connection, message)

    def _go_back(self, connection: Connection, message: Message) -> Any:
        self._owner.go_back(message)
        return _LATER

    def _begin_step(self, connection: Connection, message: Message) -> Any:
        self._refuse_if_failed()
        self._stop(connection, message)
        wanted = MessageFilter(message["hosts"], (), message["kinds"])
        step = Step(message["to"], self.simulation.now + float(message["seconds"]), wanted)
        self._step = step, _Waiting(connection, message["req"])
        return _LATER

    def _end_step(self, found: Sequence[Record] | None) -> None:
        if self._step is not None:
            waiting, self._step = self._step[1], None
            self._timeline.flush()
            self._answer(waiting, found)

    # ── the passing of time ──────────────────────────────────────────────────────────────────────────────────

    def wake(self, delay: float = 0.0) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer = None if delay == inf else self._loop.call_later(delay, self._turn)

    def catch_up(self) -> None:
        """Brings a cluster that runs at a set speed to the present, since it is not woken for every event."""
        is_paced = not self.pace.is_stopped and not self.pace.is_hurried()
        if is_paced and self.pace.waits_until(time.monotonic()) is None:
            self._pass_time()

    def _turn(self) -> None:
        if self.is_over:
            return
        is_behind = self.pace.waits_until(time.monotonic()) is None and self._pass_time()
        if self._flush_timer is None:
            pause = WATCHED_FLUSH if self.pace.followers else UNWATCHED_FLUSH
            self._flush_timer = self._loop.call_later(pause, self._flush)
        real = time.monotonic()
        if (held_until := self.pace.waits_until(real)) is not None:
            self.wake(held_until - real)
        else:
            self.wake(0.0 if is_behind else self.pace.sleep(real, self.simulation.next_event()))
        self._owner.after_turn()

    def _flush(self) -> None:
        self._flush_timer = None
        if not self.is_over:
            self._timeline.flush()

    def _pass_time(self) -> bool:
        """Lets time pass for one turn. Returns whether more is due."""
        simulation, real = self.simulation, time.monotonic()
        due = self.pace.due(real, simulation.now)
        while not self._call_timers() and not simulation.failure:
            goal = min(due if self._step is None else self._step[0].until, self.pace.next_timer())
            if goal == simulation.next_event() == inf or (simulation.now >= goal and self._step is None):
                return False
            has_output = self._advance(goal)
            # Before the next turn, a timer of real time could wake one of these programs ahead of the others.
            if self._call_timers():
                break
            is_held = self.pace.waits_until(real) is not None  # as by the answer to `wait-events`
            if has_output or is_held or time.monotonic() > real + TURN:
                return True
        if simulation.failure and not self.is_over:
            self._fail()
        return not simulation.failure

    def _call_timers(self) -> bool:
        followers = self.pace.followers.items()
        due = [number for number, each in followers if each.is_idle and each.next_timer <= self.simulation.now]
        for number in due:
            self._send(self._connections[number], {})
        return bool(due)

    def _advance(self, goal: float) -> bool:
        """Goes one stride towards the goal. Returns whether a program or a user has got something."""
        simulation, began = self.simulation, time.monotonic()
        step = self._step[0] if self._step else None
        if step is not None and step.to == REACTION and self._has_reacted(step):
            self._end_step([])
            return True
        stride = 0.0 if step is not None and step.to != SECONDS else self._stride
        records = self._timeline.advance(min(goal, max(simulation.next_event(), simulation.now + stride)))
        self._stride = min(1.0, max(1e-4, self._stride * (1.25 if time.monotonic() - began < 0.001 else 0.5)))
        has_output = bool(simulation.outputs)
        self._deliver()
        if step is None or self._step is None:
            return has_output
        found = step.found_in(records, simulation.targets) if step.to != SECONDS else []
        if found or simulation.now >= step.until:
            self._end_step(found)
            return True
        return has_output

    def _has_reacted(self, step: Step) -> bool:
        return self.simulation.next_event() > step.until or is_arrival_next(self.simulation.world.loop)

    def _fail(self) -> None:
        """Ends the connections of the programs that wait for the simulation, which would never answer them."""
        self.pace.stop()
        self._end_step([])
        for number in self.simulation.programs:
            if connection := self._connections.get(number):
                connection.protocol.close()
            elif reader := self.readers.get(number):
                reader({"end": {"reason": "InternalError", "message": self.simulation.failure}})

    # ── the folder ───────────────────────────────────────────────────────────────────────────────────────────

    def _keep_house(self) -> None:
        """A cluster whose folder was deleted or moved ends, since no command would find it."""
        if self.is_over:
            return
        with suppress(OSError):
            if not self.layout.is_working_directory() or self.layout.is_emptied():
                return self._owner.end()
        self._clear_old(Retention())
        self._loop.call_later(HOUSEKEEPING, self._keep_house)

    def _clear_old(self, limits: Retention) -> None:
        """The checks of a run need every record, so nothing is removed during one."""
        if not any(each.is_run for each in self._connections.values()):
            hosts = self.simulation.world.network.hosts.values()
            self._timeline.recorder.clear_old({host.name: host.boots for host in hosts}, limits)
