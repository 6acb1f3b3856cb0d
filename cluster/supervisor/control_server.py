"""The supervisor's server on run/control.sock.

Operations, each {op, req, ...} -> ok:

    configure {name, target, config} -> {}, for its next boot        daemon {name, target, config} -> {}
    start {name, machine, target, config} -> {pid, boot}     crash | restart | remove | pause | resume {name} -> {}
    (restart {wipe}: with an empty disk)                     ended {name} -> {}, once it does not run
    poweroff {machine, cut} -> [VolumeLoss]                  crash-points {} -> {rule: CrashProgress}
    sync-volumes {}                                          swap-disks {names, staged} -> path (`disk_swap.py`)
    poweron {machine} -> {}                                  skew {machine, offset, rate, holds} -> {}
    disable {mechanisms} -> {}
    drift {machine, rate, holds} -> {}                       evidence {} -> {rule: [[src, dst, hit, passed], ...]}
    fault {rules: [data], for: seconds} -> {ids, silent}     heal {id: str | None} -> {healed, silent}
    rules {} -> [data], those in force                       revive {name} -> {}: boot it, unless a fault holds it
    keep {fault, targets, parts, wipes, lasting, loop, stored, holder, unfinished} -> id    (`cluster/faults/held`)
    end {key} -> {}
    own {borrows} -> {}: the caller's faults end with its connection          release {} -> [error]: they end now
    (A request with `run: key` is that run's, and the run is an owner apart from the connection.)
    unite {id, parts} -> {}: these rules are one fault, and `status` gives each of them this id as `partOf`
    attend {key, error} -> {}, once the caller is to undo that fault
    join {name, machine} -> settings (this connection is the new host's control socket from now on)   leave {name} -> {}
    leash {end} -> {}: when this connection ends, do "down", or "heal" its faults; "": nothing
    tap {number, hosts, peers, kinds} -> {}: while this connection lasts, `Layout.tap` gets copies of these messages
    hosts {} -> {name: {machine, ip, port, state, boot, reached, reason}}     address {machine} -> {ip}
    guest {machine, pid} -> {}: the descendants of pid pause and end with the machine; then event: {event: off}
    attach {folder, config} -> {}: its cluster becomes a member       detach {member} -> bool: it ends, its disks stay
    clear {limits} -> {}: remove old journals now (`retention.py`), unless a run needs them
    status {} -> {hosts: {...}, daemons, seats, rules, held, off, started, now, config, ...}
    ping {} -> {pid, time, epoch}
    wait-events {after: n, timeout} -> {events: [...], last: n}                          down {} -> {}
"""

import asyncio
import itertools
import os
import socket
import traceback
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import asdict
from typing import Any, NoReturn

from cluster.base.errors import UsageError
from cluster.bus.message_filter import MessageFilter
from cluster.bus.wire import pack
from cluster.faults.held.owners import Client
from cluster.journal.reasons import DOWN
from cluster.proc import disk_swap
from cluster.proc.child import run_event_loop
from cluster.proc.retention import Retention
from cluster.proc.text_log import logger
from cluster.supervisor.control_protocol import STATES, FrameProtocol, Message, error_body
from cluster.supervisor.held_faults import SupervisedFaults
from cluster.supervisor.members import Members
from cluster.supervisor.os_process import resident_bytes, set_process_name
from cluster.supervisor.registry import HostRecord, ProcessChannel
from cluster.supervisor.supervisor import Supervisor, SupervisorContext
from cluster.world.interface import require_down

Handler = Callable[["Connection", Message], Awaitable[Any]]
HOUSEKEEPING = 2.0
"""Seconds between two looks at the cluster's folder."""


class Connection(Client):
    """One client of the control socket. With `join` it becomes a host."""

    def __init__(self, service: ControlServer) -> None:
        super().__init__()
        self.service = service
        self.channel: ProcessChannel | None = None
        self.leash = ""
        self.has_ended = False
        self.protocol = FrameProtocol(self._receive, self._ended)

    def _receive(self, message: Message) -> None:
        if "req" in message:
            self.service.spawn(self._answer(message))
        elif self.channel is not None:
            self.service.supervisor.on_message(self.channel, message)

    async def _answer(self, message: Message) -> None:
        try:
            handler = self.service.verbs.get(message.get("op", ""))
            if handler is None:
                raise UsageError(f"unknown operation {message.get('op')!r}")
            answer: Message = {"ok": await handler(self, message)}
            pack(answer)
        except UsageError as error:
            answer = {"error": error_body(error)}
        except (KeyError, TypeError, ValueError, OSError) as error:
            answer = {"error": error_body(error)}
        self.protocol.send({"req": message["req"], **answer})

    def _ended(self) -> None:
        self.has_ended = True
        self.service.runs.discard(self)
        if self.leash != "down":
            # The requests that arrived last have not begun yet, and what they change has to be undone too.
            asyncio.get_running_loop().call_soon(self._leave_faults)
        self.service.supervisor.taps.remove(self)
        self.service.supervisor.guests.remove(self.protocol)
        if self.channel is not None:
            self.service.spawn(self.service.supervisor.leave(self.channel.record.name))
        if self.leash == "down":
            self.service.spawn(self.service.end())

    def _leave_faults(self) -> None:
        self.service.held.leave(self, heals=self.leash == "heal")


class ControlServer:
    def __init__(self, supervisor: Supervisor) -> None:
        self.supervisor = supervisor
        self.over = asyncio.Event()
        self.runs: set[Connection] = set()
        """Connections with a leash: runs, whose checks need every record of the journals."""
        self._tasks: set[asyncio.Task[Any]] = set()
        s = supervisor
        held = self.held = SupervisedFaults(supervisor, self.spawn)
        members = Members(supervisor, held)
        self.verbs: dict[str, Handler] = {
            **held.operations,
            "attach": lambda c, m: members.attach(m["folder"], m["config"]),
            "detach": lambda c, m: members.detach(m["member"]),
            "start": self._start,
            "daemon": lambda c, m: s.daemon(m["name"], m["target"], m["config"]),
            "configure": self._configure,
            "ended": lambda c, m: s.wait_ended(m["name"]),
            "evidence": self._evidence,
            "drift": self._drift,
            "leash": self._leash,
            "tap": self._tap,
            "guest": self._guest,
            "clear": self._clear,
            "remove": lambda c, m: s.remove(m["name"]),
            "swap-disks": self._swap_disks,
            "sync-volumes": lambda c, m: s.fork.call("sync-volumes"),
            "crash-points": lambda c, m: s.crash_points(),
            "disable": lambda c, m: s.faults.disable([str(name) for name in m["mechanisms"]]),
            "fault": self._fault,
            "rules": self._rules,
            "join": self._join,
            "leave": lambda c, m: s.leave(m["name"]),
            "hosts": self._hosts,
            "address": self._address,
            "status": self._status,
            "ping": self._ping,
            "wait-events": self._wait_events,
            "down": self._down,
        }

    def spawn(self, work: Any) -> None:
        task = asyncio.get_running_loop().create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _start(self, connection: Connection, message: Message) -> Message:
        record = await self.supervisor.start(
            message["name"], message["machine"], message["target"], message.get("config") or {}
        )
        return {"pid": record.pid, "boot": record.boot}

    async def _configure(self, connection: Connection, message: Message) -> Message:
        record = self.supervisor.registry.get(message["name"])
        record.target, record.config = message["target"], message["config"]
        return {}

    async def _swap_disks(self, connection: Connection, message: Message) -> str:
        s, names = self.supervisor, message["names"]
        require_down({name: STATES.get(s.registry.get(name).state, "down") for name in names})
        root = s.layout.data(names[0]).parent.parent
        return str(disk_swap.commit(root / os.path.basename(message["staged"])))

    async def _join(self, connection: Connection, message: Message) -> Message:
        if connection.channel is not None:
            raise UsageError("this connection has joined already")
        record, channel = await self.supervisor.join(message["name"], message["machine"], connection.protocol)
        connection.channel = channel
        return self.supervisor.host_settings(record)

    async def _leash(self, connection: Connection, message: Message) -> Message:
        if message["end"] not in ("", "down", "heal"):
            raise UsageError(f"unknown end {message['end']!r}")
        connection.leash = message["end"]
        (self.runs.add if connection.leash else self.runs.discard)(connection)
        return {}

    async def _tap(self, connection: Connection, message: Message) -> None:
        s = self.supervisor
        wanted = MessageFilter(*(list(map(str, message[field])) for field in MessageFilter._fields))
        if not connection.has_ended:
            s.taps.add(connection, s.layout.tap(message["number"]), wanted)

    async def _fault(self, connection: Connection, message: Message) -> Message:
        rules = self.supervisor.faults.build(message["rules"], float(message.get("for") or 0.0))
        silent = await self.held.install(connection.sender(message), rules)
        return {"ids": [rule.id for rule in rules], "silent": silent}

    async def _drift(self, connection: Connection, message: Message) -> None:
        sender, rate = connection.sender(message), float(message["rate"])
        self.supervisor.faults.check_drift(rate)
        await self.held.drift(sender, message["machine"], rate, holds=bool(message.get("holds")))

    async def _guest(self, connection: Connection, message: Message) -> Message:
        self.supervisor.guests.add(connection.protocol, message["machine"], int(message["pid"]))
        return {}

    async def _clear(self, connection: Connection, message: Message) -> Message:
        if not self.runs:
            self.supervisor.clear_old(Retention(**message["limits"]))
        return {}

    async def keep_house(self) -> None:
        """A cluster whose folder was deleted or moved ends: no command finds it, and its processes, which know their
        files by name, would write into those of the next cluster."""
        s = self.supervisor
        for turn in itertools.count():
            await asyncio.sleep(HOUSEKEEPING)
            s.note_standstills()
            with suppress(OSError):
                if not s.layout.is_working_directory() or s.layout.is_emptied():
                    break
            # It looks at the files of every host, so a cluster with thousands does it less often.
            if s.config.retention and not self.runs and turn % (1 + len(s.registry.records) // 500) == 0:
                s.clear_old(Retention())
        logger.error("%s was deleted or moved: the cluster ends", s.layout.root)
        await self.end()

    async def _evidence(self, connection: Connection, message: Message) -> Any:
        """The counts as of now: every process that runs reports them first."""
        await self.supervisor.broadcaster.send({"op": "poll"})
        return self.supervisor.broadcaster.counts()

    async def _rules(self, connection: Connection, message: Message) -> list[Message]:
        return self.supervisor.faults.data()

    async def _hosts(self, connection: Connection, message: Message) -> Message:
        return {
            r.name: {
                "machine": r.machine,
                "ip": r.ip,
                "port": r.port,
                "state": r.state,
                "boot": r.boot,
                "reached": r.reached,
                "reason": r.reason or r.failure or r.ending,
                **({} if r.restart_after is None else {"restarts": True}),
            }
            for r in self.supervisor.registry.sorted()
        }

    async def _address(self, connection: Connection, message: Message) -> Message:
        return {"ip": self.supervisor.registry.address(message["machine"])}

    async def _ping(self, connection: Connection, message: Message) -> Message:
        s = self.supervisor
        facts = {"pid": os.getpid(), "fork_server": os.getppid(), "time": s.time(), "epoch": s.time.epoch}
        return {**facts, "journal_error": s.journal_error}

    async def _status(self, connection: Connection, message: Message) -> Message:
        s = self.supervisor
        s.note_standstills()
        silent = await s.broadcaster.send({"op": "poll"})
        faults = self.held.status()
        return {
            **await self._ping(connection, message),
            "started": s.started,
            "now": s.time(),
            "directory": str(s.layout.root),
            "hosts": {r.name: describe(r) for r in s.registry.sorted()},
            "daemons": {r.name: {**describe(r), "ended": s.last_ends.get(r.name)} for r in s.daemons()},
            "seats": {
                r.name: {"machine": r.machine, "ip": r.ip, "port": r.port} for r in s.registry.sorted(client=True)
            },
            "machines": {r.machine: r.ip for r in s.registry.sorted()},
            "skews": {machine: list(skew) for machine, skew in s.faults.skews.items()},
            "rules": [rule | s.broadcaster.rule_totals(rule["id"]) for rule in faults["rules"]],
            "held": faults["held"],
            "off": sorted(s.off),
            "silent": silent,
            "last_starved": s.starvation.last_starved,
            "config": asdict(s.config),
        }

    async def _wait_events(self, connection: Connection, message: Message) -> Message:
        return await self.supervisor.event_log.after(
            int(message.get("after") or 0), float(message.get("timeout") or 0.0)
        )

    async def _down(self, connection: Connection, message: Message) -> Message:
        await self.end()
        return {}

    async def end(self) -> None:
        """End every process of the cluster."""
        s = self.supervisor
        s.event_log.add(DOWN, {})
        self.held.stored.stop()
        for record in s.registry.records.values():
            record.killed = True
        await s.fork.call("shutdown")
        s.event_log.close()
        if s.config.retention and s.layout.is_working_directory():
            s.clear_old(Retention())
        s.layout.clear_own()
        asyncio.get_running_loop().call_later(0.01, self.over.set)


def describe(record: HostRecord) -> Message:
    """One host in `status`; `state` is running | starting | stopped | dead | "exit 1" | "signal 11"."""
    return {
        "name": record.name,
        "machine": record.machine,
        "pid": record.pid if record.lives else 0,
        "boot": record.boot,
        "state": record.ending if record.state == "exited" else record.state,
        "reason": record.reason or record.failure,
        "since": record.since,
        "rss": sum(map(resident_bytes, record.pids())) if record.lives and not record.pack else 0,
        **({"program": record.program} if record.program else {}),
        **({"lab": record.lab} if record.lab else {}),
        **({"pack": record.pack.name} if record.pack else {}),
        "ip": record.ip,
        "port": record.port,
        "target": record.target,
        "unheard": dict(record.rejected_peers),
    }


async def serve(context: SupervisorContext, ready: Callable[[], None]) -> None:
    """Listen, call `ready`, and serve until `down`."""
    set_process_name("supervisor")
    if context.config.pack:
        from cluster.supervisor.packs import PackSupervisor
    service = ControlServer(PackSupervisor(context) if context.config.pack else Supervisor(context))
    listener = socket.socket(socket.AF_UNIX)
    mask = os.umask(0o177)
    try:
        listener.bind(str(context.layout.control))
    finally:
        os.umask(mask)
    loop = asyncio.get_running_loop()
    server = await loop.create_unix_server(lambda: Connection(service).protocol, sock=listener, backlog=256)
    ready()
    service.spawn(service.keep_house())
    service.spawn(service.supervisor.starvation.run())
    await service.over.wait()
    server.close()


def supervise(context: SupervisorContext, ready: int) -> NoReturn:
    """Runs the supervisor's process, which outlives the fork server to clean up when their socket closes."""

    def report_ready() -> None:
        os.write(ready, b"up")
        os.close(ready)

    status = 1
    try:
        run_event_loop(serve(context, report_ready))
        status = 0
    except BaseException:
        traceback.print_exc()
    finally:
        os._exit(status)
