"""The containers of kubelets: started, signalled, listed and reaped by the fork server.

Containers survive their kubelet. They end with their machine's power-off and with the cluster.

The protocol: AF_UNIX stream DIR/run/containers.sock (0600), frames of `control_protocol.py`. Answers come in the order
of the requests and repeat their `req` if there is one. Requests and answers:

    {op: attach, machine}                               -> {machine}; from now on this connection gets the events
    {op: start, id, machine, argv: [...], env: {}, cwd, log, rlimits: {name: [soft, hard]}}   -> {id, pid, started}
    {op: start, id, machine, builtin: "module:function", argv: [...], ...}                    -> {id, pid, started}
    {op: signal, id, signal: number}                    -> {id}           to the whole process group
    {op: list, machine}                                 -> {containers: [{id, machine, pid, started, exit}, ...]}
    {op: forget, id}                                    -> {id}           only what has ended
    {op: flush, id}                                     -> {id}           what it has written is in its log now
    event                                                  {event: "exited", id, machine, code, signal, at}

`exit` is None or {code, signal, at}. `code` is 128 + signal for a container that a signal ended, as in a shell, and
`signal` 0 for one that ended by itself; `started` and `at` are wall seconds. A request that fails is answered by {id,
error: "ENOENT: ..."} with the name of the errno: EEXIST for an id that is in use, ESRCH for an unknown one, EINVAL for
a malformed request. rlimits are named as in `resource` ("RLIMIT_AS", or "as"); -1 is none. Each container leads a
session and a process group of its own; when the leader ends, the rest of the group is killed, and so are processes
that have left it (`strays.py`).
"""

from __future__ import annotations

import errno
import importlib
import os
import resource
import signal
import sys
import time
import traceback
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from typing import Any, NoReturn

from cluster.world.proc.network.interceptor import join_network
from cluster.world.proc.supervisor._container_faults import ContainerFaults
from cluster.world.proc.supervisor.container_logs import ContainerLog
from cluster.world.proc.supervisor.control_protocol import Message, SelectorConnection
from cluster.world.proc.supervisor.log_timestamps import LogTimestamps
from cluster.world.proc.supervisor.os_process import (
    command_signals,
    default_signals,
    descendants,
    die_with,
    redirect,
    set_process_name,
)
from cluster.world.proc.supervisor.strays import MARK, end_strays_of_container


@dataclass(slots=True)
class ContainerProcess:
    id: str
    machine: str
    pid: int
    started: float
    exit: dict[str, Any] | None = None
    mark: str = ""
    pod: str = ""
    name: str = ""
    mounts: Mapping[str, str] = field(default_factory=dict)
    contained: bool = False

    def processes(self) -> list[int]:
        return [self.pid, *descendants(self.pid)] if self.exit is None else []

    def to_data(self) -> Message:
        return {
            "id": self.id,
            "machine": self.machine,
            "pid": self.pid,
            "started": self.started,
            "exit": self.exit,
        }


@dataclass(frozen=True, slots=True)
class StartRequest:
    """A start request, checked."""

    id: str
    machine: str
    argv: list[str]
    builtin: str
    env: dict[str, str]
    cwd: str
    log: str
    rlimits: dict[int, tuple[int, int]]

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
        return cls(str(message["id"]), str(message["machine"]), argv, builtin, env, cwd, log, limits)


def limit_number(name: str) -> int:
    full = name.upper() if name.upper().startswith("RLIMIT_") else f"RLIMIT_{name.upper()}"
    number = getattr(resource, full, None)
    if number is None:
        raise ValueError(f"there is no limit {name!r}")
    return int(number)


class Containers:
    """`in_child` closes the fork server's own descriptors in a forked child. `changed` takes events for the
    supervisor."""

    def __init__(
        self, in_child: Callable[[], None], changed: Callable[[Message], None], timestamps: LogTimestamps
    ) -> None:
        self._in_child = in_child
        self._timestamps = timestamps
        self._changed = changed
        self._by_id: dict[str, ContainerProcess] = {}
        self._by_pid: dict[int, ContainerProcess] = {}
        self._peers: list[SelectorConnection] = []
        self._logs: dict[int, ContainerLog] = {}
        self._faults = ContainerFaults(timestamps.selector, self._by_pid.values)

    def close(self) -> None:
        """Close only the descriptors: for a forked child."""
        for log in self._logs.values():
            log.close()

    def owns(self, pid: int) -> bool:
        return pid in self._by_pid

    def handle(self, peer: SelectorConnection, message: Message) -> None:
        """Carry out one request and answer it."""
        verbs = {
            "attach": self._attach,
            "start": self._start,
            "signal": self._signal,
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
        if "req" in message:
            answer["req"] = message["req"]
        peer.send(answer)

    def ended(self, peer: SelectorConnection) -> None:
        if peer in self._peers:
            self._peers.remove(peer)

    def _attach(self, peer: SelectorConnection, message: Message) -> Message:
        peer.machine = str(message["machine"])
        if peer not in self._peers:
            self._peers.append(peer)
        return {"machine": peer.machine}

    def _start(self, peer: SelectorConnection, message: Message) -> Message:
        start = StartRequest.parse(message)
        if start.id in self._by_id:
            raise OSError(errno.EEXIST, "there is a container with this id", start.id)
        pod, name = str(message.get("pod", "")), str(message.get("name", ""))
        if refusal := self._faults.refuses_start(pod, name):
            return {"id": start.id, "error": refusal}
        log = ContainerLog(start.log, self._timestamps)
        try:
            pid, failure = self._fork(start, log)
        except OSError:
            log.finish()
            raise
        finally:
            os.close(log.output)
        if failure:
            log.finish()
            os.waitpid(pid, 0)
            return {"id": start.id, "error": failure.decode(errors="replace")}
        container = ContainerProcess(start.id, start.machine, pid, time.time(), mark=start.env.get(MARK, ""))
        self._by_id[start.id] = self._by_pid[pid] = container
        self._logs[pid] = log
        container.pod, container.name, container.mounts = pod, name, dict(message.get("mounts") or {})
        self._faults.started(container)
        self._changed({"event": "container", "id": start.id, "machine": start.machine, "pid": pid})
        return {"id": start.id, "pid": pid, "started": container.started}

    def _fork(self, start: StartRequest, log: ContainerLog) -> tuple[int, bytes]:
        """The child's pid, and why it could not become the container, if so."""
        readable, writable = os.pipe()
        parent = os.getpid()
        with open(readable, "rb") as pipe:
            try:
                pid = os.fork()
                if pid == 0:
                    self._become(start, log, parent, readable, writable)
            finally:
                os.close(writable)
            return pid, pipe.read()

    def _become(self, start: StartRequest, log: ContainerLog, parent: int, readable: int, writable: int) -> NoReturn:
        """In the child. Never returns to the fork server's code."""
        try:
            os.setsid()
            die_with(parent)
            default_signals()
            self._in_child()
            os.close(readable)
            log.close()
            redirect(os.devnull)
            os.dup2(log.output, 1)
            os.dup2(log.output, 2)
            os.close(log.output)
            join_network(start.env)
            os.chdir(start.cwd)
            function = _import(start.builtin) if start.builtin else None
            for number, limits in start.rlimits.items():
                resource.setrlimit(number, limits)
            if function is None:
                command_signals()
                os.execvpe(start.argv[0], start.argv, start.env)
            os.close(writable)
        except BaseException as error:
            os.write(writable, describe(error, start.argv[0] if start.argv else start.builtin).encode()[:4000])
            os._exit(127)
        os._exit(_run_builtin(start, function))

    def _signal(self, peer: SelectorConnection, message: Message) -> Message:
        container = self._get(message)
        if container.exit is not None:
            raise OSError(errno.ESRCH, "it has ended", container.id)
        os.killpg(container.pid, int(message["signal"]))
        return {"id": container.id}

    def _list(self, peer: SelectorConnection, message: Message) -> Message:
        machine = message.get("machine", "")
        chosen = [c for c in self._by_id.values() if not machine or c.machine == machine]
        found = [{**c.to_data(), "stress": self._faults.stress_processes(c)} for c in chosen]
        return {"containers": found}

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

    def kill(self, machine: str | None = None, *, forget: bool = False) -> int:
        """SIGKILL to all containers of `machine` (None: of all); how many ran."""
        running = [c for c in self._by_pid.values() if machine is None or c.machine == machine]
        for container in running:
            kill_group(container.pid)
        if forget:
            for id in [c.id for c in self._by_id.values() if machine is None or c.machine == machine]:
                del self._by_id[id]
        return len(running)

    def reaped(self, pid: int, code: int, number: int, hosts: Collection[int] = ()) -> None:
        """Its leader has ended and its group is killed: report it to the machine's kubelet and to the supervisor.
        `hosts`: pids that need not be searched for what it has left."""
        container = self._by_pid.pop(pid)
        self._faults.ended(container)
        if container.mark:
            end_strays_of_container(container.mark, {*hosts, *self._by_pid})
        self._logs.pop(pid).finish()
        container.exit = {"code": 128 + number if number else code, "signal": number, "at": time.time()}
        event = {"event": "exited", "id": container.id, "machine": container.machine, **container.exit}
        self._changed({"event": "container-exited", "id": container.id, "machine": container.machine, "pid": pid})
        for peer in list(self._peers):
            if peer.machine == container.machine:
                peer.send(event)


def kill_group(pid: int) -> None:
    try:
        os.killpg(pid, signal.SIGKILL)
    except (ProcessLookupError, PermissionError):
        return


def describe(error: BaseException, what: str = "") -> str:
    """ "ENOENT: No such file or directory: nginx"."""
    if isinstance(error, OSError) and error.errno is not None:
        name = errno.errorcode.get(error.errno, str(error.errno))
        return f"{name}: {error.strerror}: {error.filename or what}"
    return f"EINVAL: {type(error).__name__}: {error}"


def _import(target: str) -> Callable[[list[str]], int]:
    module, _, function = target.partition(":")
    found: Callable[[list[str]], int] = getattr(importlib.import_module(module), function)
    return found


def _run_builtin(start: StartRequest, function: Callable[[list[str]], int] | None) -> int:
    """Run it as if it were a program: environment, argv, exit code, traceback on stderr."""
    assert function is not None
    try:
        set_process_name(start.builtin.rpartition(":")[0].rpartition(".")[2])
        os.environ.clear()
        os.environ.update(start.env)
        sys.argv = list(start.argv) or [start.builtin]
        # New streams: those of the fork server were opened on a file, and would seek in the pipe.
        sys.stdout, sys.stderr = (os.fdopen(fd, "w", 1, "utf-8", "backslashreplace", closefd=False) for fd in (1, 2))
        code = function(list(start.argv))
    except SystemExit as end:
        code = end.code if isinstance(end.code, int) else int(end.code is not None)
    except BaseException:
        traceback.print_exc()
        code = 1
    sys.stdout.flush()
    sys.stderr.flush()
    return int(code or 0) & 0xFF
