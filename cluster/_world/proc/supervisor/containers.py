"""The containers of kubelets: started, signalled, listed and reaped by the fork server.

Containers survive their kubelet. They end with their machine's power-off and with the cluster.

The protocol: AF_UNIX stream DIR/run/containers.sock (0600), frames of `control_protocol.py`. An answer repeats the
`req` of its request, if there is one. Requests and answers:

    {op: attach, machine}                               -> {machine}; from now on this connection gets the events
    {op: start, id, machine, argv: [...], env: {}, cwd, log, ...}    -> {id, pid, started}; see `StartRequest`
    {op: exec, id, argv, env, cwd, terminal}            -> {id, pid}      with stdin, stdout and stderr as SCM_RIGHTS
    {op: client, id or origin, argv, env, cwd}          -> {id, pid}      the same for a workload; see `_client`
    {op: signal, id, signal: number}                    -> {id}           see `ContainerProcess.signal`
    {op: limit, id, memory: bytes}                      -> {id}
    {op: list, machine, processes: bool}                -> {containers: [{id, machine, pid, started, exit}, ...]}
    {op: forget, id}                                    -> {id}           only what has ended
    {op: flush, id}                                     -> {id}           what it has written is in its log now
    event                                                  {event: "exited", id, machine, code, signal, at, oom}
    event on the connection of an `exec`                   {event: "command-exited", code}

`exit` is None or {code, signal, at, oom}. `code` is 128 + signal for a container that a signal ended, as in a shell,
and `signal` 0 for one that ended by itself; `started` and `at` are wall seconds. A request that fails is answered by
{id, error: "ENOENT: ..."} with the name of the errno: EEXIST for an id that is in use, ESRCH for an unknown one, EINVAL
for a malformed request. The command of an `exec` is killed if its connection ends first.

Each container leads a session and a process group of its own. When the leader ends, the rest of the group is killed,
and so are processes that have left it: by the kernel in a PID namespace, and elsewhere by `strays.py`.
"""

from __future__ import annotations

import errno
import os
import re
import resource
import signal
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from cluster._world.proc.network.interceptor import Interceptor, Origin
from cluster._world.proc.sandbox.identity import Identities
from cluster._world.proc.sandbox.launch import Keeper, Launch, Place, Program, describe
from cluster._world.proc.sandbox.spec import Sandbox
from cluster._world.proc.supervisor.container_faults import ContainerFaults
from cluster._world.proc.supervisor.container_logs import ContainerLog
from cluster._world.proc.supervisor.container_memory import GLANCE, MemoryWatch
from cluster._world.proc.supervisor.control_protocol import Message, SelectorConnection
from cluster._world.proc.supervisor.log_timestamps import LogTimestamps
from cluster._world.proc.supervisor.os_process import descendants
from cluster._world.proc.supervisor.strays import MARK, end_strays_of_container

_HANDLED_SIGNALS = re.compile(rb"^Sig(?:Blk|Ign|Cgt):\s+(\w+)", re.MULTILINE)


@dataclass(frozen=True, slots=True)
class StartRequest:
    """A start request, checked.

    `builtin` ("module:function") runs instead of a command. rlimits are named as in `resource` ("RLIMIT_AS", or "as");
    -1 is none. `origin` is its place in the network, and `memory` the bytes above which it is killed. With a `sandbox`
    it gets namespaces; then `pids_of` is the id of a container whose processes it sees, `keeper` stays outside of it,
    and with `terminal` its input is one. `room` is the part of `memory` that is for an interpreter, and not for stress.
    """

    id: str
    machine: str
    argv: list[str]
    builtin: str
    env: dict[str, str]
    cwd: str
    log: str
    rlimits: dict[int, tuple[int, int]]
    origin: Origin | None = None
    memory: int = 0
    room: int = 0
    sandbox: Sandbox | None = None
    pids_of: str = ""
    keeper: Keeper | None = None
    terminal: bool = False
    mounts: Mapping[str, str] = field(default_factory=dict)
    """For each mountPath, the path by which its processes reach it."""
    transient: bool = False
    """Whether the fork server forgets the container as soon as it has ended."""

    @property
    def names(self) -> tuple[str, str]:
        """The container's pod as "namespace/name", and its name there. A kubelet's ids are UID/NAME/ATTEMPT."""
        return self.origin.pod if self.origin else "", self.id.partition("/")[2].partition("/")[0]

    @classmethod
    def parse(cls, message: Mapping[str, Any]) -> StartRequest:
        """KeyError, TypeError or ValueError if it is malformed."""
        argv = [str(word) for word in message.get("argv") or []]
        builtin = str(message.get("builtin") or "")
        if not argv and not builtin:
            raise ValueError("argv is empty")
        limits = {
            limit_number(name): (int(pair[0]), int(pair[1])) for name, pair in (message.get("rlimits") or {}).items()
        }
        env = {str(k): str(v) for k, v in (message.get("env") or {}).items()}
        cwd, log = str(message.get("cwd") or "/"), str(message.get("log") or os.devnull)
        return cls(
            *(str(message["id"]), str(message["machine"]), argv, builtin, env, cwd, log, limits),
            origin=Origin(**message["origin"]) if message.get("origin") else None,
            memory=int(message.get("memory") or 0),
            room=int(message.get("room") or 0),
            sandbox=Sandbox.from_data(message["sandbox"]) if message.get("sandbox") else None,
            pids_of=str(message.get("pids_of") or ""),
            keeper=Keeper(**message["keeper"]) if message.get("keeper") else None,
            terminal=bool(message.get("terminal")),
            transient=bool(message.get("transient")),
            mounts=dict(message.get("mounts") or {}),
        )


@dataclass(slots=True)
class ContainerProcess:
    """A container. `pid` is the child whose end is the container's, and `init` its program: the same, unless it has a
    keeper. `commands` are the processes that were started in it later."""

    id: str
    machine: str
    pid: int
    started: float
    exit: dict[str, Any] | None = None
    mark: str = ""
    init: int = 0
    pod: str = ""
    name: str = ""
    mounts: Mapping[str, str] = field(default_factory=dict)
    memory_limit: int = 0
    commands: set[int] = field(default_factory=set)
    request: StartRequest | None = None
    oom: bool = False
    ended_by: int = 0
    """The signal that counts as the cause of its end, when it had to be carried out by SIGKILL."""
    before_boot: bool = False
    """Whether the container's machine has been switched off since the container was started."""

    @property
    def contained(self) -> bool:
        return self.sandbox is not None

    @property
    def sandbox(self) -> Sandbox | None:
        return self.request.sandbox if self.request else None

    def processes(self) -> list[int]:
        """Returns the pids of all its processes. Without a PID namespace, those whose parents have ended are
        missing."""
        firsts = (self.init or self.pid, *self.commands) if self.exit is None else ()
        return [pid for first in firsts for pid in (first, *descendants(first))]

    def signal(self, number: int) -> None:
        """Signals the first process of a real image, as Kubernetes does, and otherwise the whole process group.

        The kernel drops a signal for which PID 1 has no handler. The shells and tools of built-in images have none, and
        would take their whole grace period to end: for them the signal has its usual effect."""
        if self.sandbox is not None and self.sandbox.layers:
            return os.kill(self.init, number)
        if self.sandbox is not None and number in (signal.SIGTERM, signal.SIGINT, signal.SIGQUIT, signal.SIGHUP):
            masks = _HANDLED_SIGNALS.findall(Path(f"/proc/{self.init}/status").read_bytes())
            if not any(int(mask, 16) >> number - 1 & 1 for mask in masks):
                self.ended_by, number = number, signal.SIGKILL
        return os.killpg(self.init, number)

    def to_data(self) -> Message:
        return {
            "id": self.id,
            "machine": self.machine,
            "pid": self.init or self.pid,
            "started": self.started,
            "exit": self.exit,
            **({"before_boot": True} if self.before_boot else {}),
            # A built-in program that only delays another one has that one's name among its arguments.
            **({"builtin": [start.builtin, *start.argv]} if (start := self.request) and start.builtin else {}),
        }


@dataclass(slots=True)
class _Starting:
    """A container that has been forked. `then` has the requests that wait until its program has begun."""

    request: StartRequest
    peer: SelectorConnection
    launch: Launch
    log: ContainerLog
    container: ContainerProcess | None = None
    then: list[tuple[SelectorConnection, Message]] = field(default_factory=list)


@dataclass(slots=True)
class _Command:
    """A command in a container, or without one on a machine. With a `mark`, all that it has started ends with it."""

    container: ContainerProcess | None
    peer: SelectorConnection
    launch: Launch
    mark: str = ""


def limit_number(name: str) -> int:
    full = name.upper() if name.upper().startswith("RLIMIT_") else f"RLIMIT_{name.upper()}"
    number = getattr(resource, full, None)
    if number is None:
        raise ValueError(f"there is no limit {name!r}")
    return int(number)


class Containers:
    """`in_child` closes the fork server's own descriptors in a forked child. `changed` takes events for the
    supervisor. Without an `interceptor` containers connect to each other directly."""

    def __init__(
        self,
        in_child: Callable[[], None],
        changed: Callable[[Message], None],
        timestamps: LogTimestamps,
        interceptor: Interceptor | None = None,
    ) -> None:
        self._in_child = in_child
        self._timestamps = timestamps
        self._changed = changed
        self._interceptor = interceptor
        self._identities = Identities()
        self._by_id: dict[str, ContainerProcess] = {}
        self._by_pid: dict[int, ContainerProcess] = {}
        self._limited: dict[int, ContainerProcess] = {}
        self._starting: dict[str, _Starting] = {}
        self._commands: dict[int, _Command] = {}
        self._launches: set[Launch] = set()
        self._peers: list[SelectorConnection] = []
        self._logs: dict[int, ContainerLog] = {}
        self.faults = ContainerFaults(timestamps.selector, self._by_pid.values)
        self._memory = MemoryWatch(self._counted, self._stress)

    def close(self) -> None:
        """Close only the descriptors: for a forked child."""
        for log in (*self._logs.values(), *(each.log for each in self._starting.values())):
            log.close()
        for launch in self._launches:
            launch.close()

    def owns(self, pid: int) -> bool:
        return pid in self._by_pid

    def handle(self, peer: SelectorConnection, message: Message) -> None:
        """Carry out one request and answer it, now or when its program has begun."""
        verbs: dict[str, Callable[[SelectorConnection, Message], Message | None]] = {
            "attach": self._attach,
            "start": self._start,
            "exec": self._exec,
            "client": self._client,
            "signal": self._signal,
            "limit": self._limit,
            "list": self._list,
            "forget": self._forget,
            "flush": self._flush,
        }
        try:
            answer = verbs[message["op"]](peer, message)
        except OSError as error:
            answer = {"id": message.get("id", ""), "error": describe(error)}
        except (KeyError, TypeError, ValueError, IndexError) as error:
            answer = {"id": message.get("id", ""), "error": f"EINVAL: {type(error).__name__}: {error}"}
        if answer is not None:
            _answer(peer, message, answer)

    def ended(self, peer: SelectorConnection) -> None:
        if peer in self._peers:
            self._peers.remove(peer)
        for pid, command in self._commands.items():
            if command.peer is peer:
                kill_group(pid)

    def _attach(self, peer: SelectorConnection, message: Message) -> Message:
        peer.machine = str(message["machine"])
        if peer not in self._peers:
            self._peers.append(peer)
        return {"machine": peer.machine}

    # ── starting programs ────────────────────────────────────────────────────────────────────────────────────

    def _start(self, peer: SelectorConnection, message: Message) -> Message | None:
        start = StartRequest.parse(message)
        if start.id in self._starting:
            self._starting[start.id].then.append((peer, message))
            return None
        if start.id in self._by_id:
            raise OSError(errno.EEXIST, "there is a container with this id", start.id)
        if refusal := self.faults.refuses_start(*start.names):
            return {"id": start.id, "error": refusal}
        place = self._place(start)
        launch = Launch(
            self._timestamps.selector,
            lambda pid, listener, unreached: self._register(start, pid, listener, unreached),
            lambda error: self._started(start, message, error),
        )
        log = ContainerLog(start.log, self._timestamps)
        self._starting[start.id] = _Starting(start, peer, launch, log)
        program = Program(
            start.argv, start.env, start.cwd, start.builtin, start.rlimits, start.terminal, self._intercepts(start)
        )
        try:
            with open(os.devnull, "rb") as nothing:
                launch.start(program, (nothing.fileno(), log.output, log.output), place, start.keeper, self._in_child)
        except OSError:
            self._starting.pop(start.id).log.finish()
            raise
        finally:
            os.close(log.output)
        self._launches.add(launch)
        return None

    def _place(self, start: StartRequest) -> Place | None:
        if start.sandbox is None:
            return None
        if start.pids_of:
            return Place(start.sandbox, neighbour=self._running({"id": start.pids_of}).init, share_pids=True)
        pod = f"{start.id.partition('/')[0]}/"
        others = (c.init for c in self._by_pid.values() if c.id.startswith(pod) and c.sandbox is not None)
        return Place(start.sandbox, neighbour=next(others, 0))

    def _intercepts(self, start: StartRequest) -> bool:
        return self._interceptor is not None and start.origin is not None

    def _intercept(self, start: StartRequest, listener: int | None, unreached: str) -> None:
        if self._interceptor is not None and start.origin is not None:
            self._interceptor.add(replace(start.origin, unreached=unreached), listener, self._identities.answer)

    def _register(self, start: StartRequest, init: int, listener: int | None, unreached: str) -> bool:
        """Takes note of a container whose program is about to begin. Returns True if a tracer opens its gate."""
        starting = self._starting[start.id]
        pid = starting.launch.child if start.keeper else init
        mark = "" if start.sandbox else start.env.get(MARK, "")
        container = ContainerProcess(start.id, start.machine, pid, time.time(), None, mark, init, *start.names)
        container.mounts, container.request = start.mounts, start
        starting.container = self._by_pid[pid] = container
        self._intercept(start, listener, unreached)
        self.faults.started(container)
        return self.faults.hands_over(container, init, starting.launch.gate)

    def _started(self, start: StartRequest, message: Message, error: str) -> None:
        starting = self._starting.pop(start.id)
        self._launches.discard(starting.launch)
        container = starting.container
        if error or container is None:
            starting.log.finish()
            if container is not None:
                del self._by_pid[container.pid]
                self.faults.ended(container)
                kill_group(container.pid)
            _answer(starting.peer, message, {"id": start.id, "error": error})
        else:
            self._by_id[start.id], self._logs[container.pid] = container, starting.log
            self._set_limit(container, start.memory)
            self._changed({"event": "container", "id": start.id, "machine": start.machine, "pid": container.init})
            _answer(starting.peer, message, {"id": start.id, "pid": container.init, "started": container.started})
        for peer, waiting in starting.then:
            self.handle(peer, waiting)

    def _exec(self, peer: SelectorConnection, message: Message) -> None:
        with _descriptors(peer) as stdio:
            container = self._running(message)
            asked = StartRequest.parse({**message, "machine": container.machine})
            self.run_command(peer, message, asked, container, stdio)

    def _client(self, peer: SelectorConnection, message: Message) -> None:
        """Starts a workload's client: in the container `id`, with its environment and folder, or else on the machine
        at `origin`. The client's processes all end with its first one, and are known by the variable MARK."""
        with _descriptors(peer) as stdio:
            container = self._running(message) if message.get("id") else None
            asked = StartRequest.parse({"id": "", **message, "machine": ""})
            if container is not None and container.request is not None:
                asked = replace(asked, env={**container.request.env, **asked.env}, cwd=container.request.cwd)
            self.run_command(peer, message, asked, container, stdio, str(message["env"][MARK]))

    def run_command(
        self,
        peer: SelectorConnection,
        message: Message,
        asked: StartRequest,
        container: ContainerProcess | None,
        stdio: list[int],
        mark: str = "",
    ) -> None:
        start = asked if container is None else container.request
        if start is None or len(stdio) != 3:
            raise ValueError("exec needs three descriptors")
        if container is not None:
            self.faults.check_exec(container)

        def ready(pid: int, listener: int | None, unreached: str) -> bool:
            self._commands[pid] = _Command(container, peer, launch, mark)
            self._intercept(start, listener, unreached)
            started.update(pid=pid)
            if container is None:
                return False
            container.commands.add(pid)
            return self.faults.hands_over(container, pid, launch.gate)

        def done(error: str) -> None:
            self._launches.discard(launch)
            _answer(peer, message, {"id": start.id, "error": error} if error else started)
            if peer.sock.fileno() < 0:
                self.ended(peer)

        started: Message = {"id": start.id}
        launch = Launch(self._timestamps.selector, ready, done)
        program = Program(asked.argv, asked.env, asked.cwd, "", start.rlimits, asked.terminal, self._intercepts(start))
        place = Place(start.sandbox, inside=container.init) if container is not None and start.sandbox else None
        launch.start(program, stdio, place, None, self._in_child)
        self._launches.add(launch)

    # ── containers that run ──────────────────────────────────────────────────────────────────────────────────

    def _signal(self, peer: SelectorConnection, message: Message) -> Message:
        container = self._running(message)
        try:
            container.signal(int(message["signal"]))
        except FileNotFoundError:  # its keeper has reaped it
            raise OSError(errno.ESRCH, "it has ended", container.id) from None
        return {"id": container.id}

    def _limit(self, peer: SelectorConnection, message: Message) -> Message:
        self._set_limit(self._running(message), int(message["memory"]))
        return {"id": message["id"]}

    def _set_limit(self, container: ContainerProcess, memory: int) -> None:
        container.memory_limit = memory
        self._memory.forget(container)
        if memory:
            self._limited[container.pid] = container
        else:
            self._limited.pop(container.pid, None)

    def _counted(self, container: ContainerProcess) -> list[int]:
        """Returns the processes whose CPU time and memory are the container's."""
        return [*container.processes(), *self.faults.stress_processes(container)]

    def _stress(self, container: ContainerProcess) -> tuple[list[int], int]:
        """Returns the processes of the stress in a container, and the bytes that they may use."""
        room = container.request.room if container.request else 0
        return self.faults.stress_processes(container), container.memory_limit - room

    def watch_memory(self) -> float | None:
        """Kills the containers above their limits. Returns the seconds until it has to be called again, if at all."""
        if not self._limited:
            return None
        for container in self._memory.over_limit(self._limited.values()):
            container.oom = True
            self._set_limit(container, 0)
            for pid in container.processes():
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
        return GLANCE

    def _list(self, peer: SelectorConnection, message: Message) -> Message | None:
        machine = message.get("machine", "")
        for starting in self._starting.values():
            # A new kubelet removes the files of pods that it is not shown, also if the last one has just started them.
            if starting.request.machine == machine and starting.peer is not peer:
                starting.then.append((peer, message))
                return None
        found = [c for c in self._by_id.values() if not machine or c.machine == machine]
        if message.get("processes"):
            return {"containers": [{**c.to_data(), "processes": self._counted(c)} for c in found if c.exit is None]}
        return {"containers": [c.to_data() for c in found]}

    def _forget(self, peer: SelectorConnection, message: Message) -> Message:
        container = self._get(message)
        if container.exit is None:
            raise OSError(errno.EBUSY, "it is running", container.id)
        del self._by_id[container.id]
        return {"id": container.id}

    def _flush(self, peer: SelectorConnection, message: Message) -> Message:
        container = self._get(message)
        if container.exit is None:
            self._logs[container.pid].copy()
        return {"id": container.id}

    def _get(self, message: Message) -> ContainerProcess:
        try:
            return self._by_id[str(message["id"])]
        except KeyError:
            raise OSError(errno.ESRCH, "no such container", str(message.get("id"))) from None

    def _running(self, message: Message) -> ContainerProcess:
        container = self._get(message)
        if container.exit is not None:
            raise OSError(errno.ESRCH, "it has ended", container.id)
        return container

    def kill(self, machine: str | None = None, *, forget: bool = False) -> int:
        """SIGKILL to all containers of `machine` (None: of all); how many ran."""
        for starting in [s for s in self._starting.values() if machine in (None, s.request.machine)]:
            starting.launch.abort("ESRCH: its machine has gone off")
        running = [c for c in self._by_pid.values() if machine is None or c.machine == machine]
        for container in running:
            for pid in (container.pid, *container.commands):
                kill_group(pid)
        for container in [c for c in self._by_id.values() if machine is None or c.machine == machine]:
            container.before_boot = True
            if forget:
                del self._by_id[container.id]
        return len(running)

    def reaped(self, pid: int, code: int, number: int, hosts: Collection[int] = ()) -> None:
        """Its leader has ended and its group is killed: report it to the machine's kubelet and to the supervisor.
        `hosts`: pids that need not be searched for what it has left."""
        if starting := self._starting.get(self._by_pid[pid].id):
            starting.launch.poll()
        if starting := self._starting.get(self._by_pid[pid].id if pid in self._by_pid else ""):
            starting.launch.abort("ESRCH: the process was killed before it could start")
        container = self._by_pid.pop(pid, None)
        if container is None:  # its program could not begin
            return
        self._set_limit(container, 0)
        self.faults.ended(container, out_of_memory=container.oom)
        for command in container.commands:
            kill_group(command)
        if container.mark:
            end_strays_of_container(container.mark, {*hosts, *self._by_pid})
        self._logs.pop(pid).finish()
        if number == signal.SIGKILL and container.ended_by and not container.oom:
            number = container.ended_by
        code = 128 + number if number else code
        container.exit = {"code": code, "signal": number, "at": time.time(), "oom": container.oom and code != 0}
        if container.request is not None and container.request.transient:
            self._by_id.pop(container.id, None)
        event = {"event": "exited", "id": container.id, "machine": container.machine, **container.exit}
        self._changed({"event": "container-exited", "id": container.id, "machine": container.machine, "pid": pid})
        for peer in list(self._peers):
            if peer.machine == container.machine:
                peer.send(event)

    def ends_its_group(self, pid: int) -> bool:
        """Returns whether the rest of this child's process group is killed when it ends."""
        return self.owns(pid) or (pid in self._commands and bool(self._commands[pid].mark))

    def command_reaped(self, pid: int, code: int, hosts: Collection[int] = ()) -> None:
        """Reports the end of a child that is neither a host nor a container, if it is a command."""
        if (command := self._commands.get(pid)) is not None:
            command.launch.poll()  # the answer comes before the event
            del self._commands[pid]
            if command.container is not None:
                command.container.commands.discard(pid)
            if command.mark:  # in a PID namespace the container's first process has adopted them
                others = (other for other, each in self._by_pid.items() if each is not command.container)
                end_strays_of_container(command.mark, {*hosts, *others})
            command.peer.send({"event": "command-exited", "code": code})


@contextmanager
def _descriptors(peer: SelectorConnection) -> Iterator[list[int]]:
    """Takes the descriptors that came with a request, and closes them in the end."""
    taken = [peer.fds.popleft() for _ in range(len(peer.fds))]
    try:
        yield taken
    finally:
        for fd in taken:
            os.close(fd)


def _answer(peer: SelectorConnection, request: Message, answer: Message) -> None:
    peer.send({**answer, "req": request["req"]} if "req" in request else answer)


def kill_group(pid: int) -> None:
    try:
        os.killpg(pid, signal.SIGKILL)
    except (ProcessLookupError, PermissionError):
        return
