"""The containers of kubelets: started, signalled, listed and reaped by the fork server.

Containers survive their kubelet. They end with their machine's power-off and with the cluster.
`protocol.py` has the requests and their answers.

Each container leads a session and a process group of its own. When the leader ends, the rest of the group is killed,
and so are processes that have left it: by the kernel in a PID namespace, and elsewhere by `strays.py`.
"""

import errno
import os
import re
import signal
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any

from cluster.config.address_plan import is_private
from cluster.proc.layout import NETNS_SOCKET
from cluster.proc.netns.entering import enter_node
from cluster.proc.network.interceptor import Interceptor, Origin
from cluster.proc.network.seccomp import SystemCall
from cluster.proc.network.unix_sockets import UnixSockets
from cluster.proc.sandbox import confined_calls
from cluster.proc.sandbox.identity import Identities
from cluster.proc.sandbox.launch import SYNC, SYNCFS, Launch, Place, Program, describe
from cluster.proc.sandbox.spec import SHARED_MEMORY, Sandbox, is_within
from cluster.proc.volumes.memory import empty, files_of
from cluster.proc.volumes.mounted import MountedVolume
from cluster.supervisor.containers.cpu_limits import CpuLimits, delegated_cgroup
from cluster.supervisor.containers.faults import ContainerFaults
from cluster.supervisor.containers.log_timestamps import LogTimestamps
from cluster.supervisor.containers.logs import ContainerLog
from cluster.supervisor.containers.memory import GLANCE, MemoryWatch, machine_memory
from cluster.supervisor.containers.node_memory import MemoryUse, victims
from cluster.supervisor.containers.protocol import (
    AttachRequest,
    ClientRequest,
    ContainerUse,
    ExecRequest,
    Exit,
    FlushRequest,
    ForgetRequest,
    LimitRequest,
    ListedContainer,
    ListRequest,
    LocalhostRequest,
    RecordRequest,
    ResizeRequest,
    SignalRequest,
    StartRequest,
    UseRequest,
)
from cluster.supervisor.containers.strays import MARK, end_strays_of_container, first_ancestor, has_filter
from cluster.supervisor.control_protocol import Message, SelectorConnection
from cluster.supervisor.os_process import descendants

_HANDLED_SIGNALS = re.compile(rb"^Sig(?:Blk|Ign|Cgt):\s+(\w+)", re.MULTILINE)
_UNDER_STRESS = 0.25
"""The most seconds between two looks at the nodes under a stress, which can grow faster than any program."""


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
    node_oom: str = ""

    @property
    def allowance(self) -> int:
        return self.request.room if self.request else 0

    @property
    def contained(self) -> bool:
        return self.sandbox is not None

    @property
    def sandbox(self) -> Sandbox | None:
        return self.request.sandbox if self.request else None

    @property
    def tracked(self) -> list[str]:
        return [bind.target for bind in self.sandbox.binds if bind.is_tracked] if self.sandbox else []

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

    def to_data(self, processes: Collection[int] = ()) -> Message:
        """Returns its entry in the answer to a `ListRequest`."""
        start = self.request
        return ListedContainer(
            *(self.id, self.machine, self.init or self.pid, self.started),
            exit=Exit.parse(self.exit) if self.exit else None,
            before_boot=self.before_boot,
            builtin=(start.builtin, *start.argv) if start and start.builtin else (),
            processes=tuple(processes),
        ).to_data()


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


class Containers:
    """`in_child` closes the fork server's own descriptors in a forked child. `changed` takes events for the
    supervisor. Without an `interceptor` containers connect to each other directly."""

    def __init__(
        self,
        in_child: Callable[[], None],
        changed: Callable[[Message], None],
        timestamps: LogTimestamps,
        interceptor: Interceptor | None = None,
        tracks_volumes: bool = False,
        scratch: str = "",
    ) -> None:
        """The server of the pods' /dev/shm works in `scratch`. Without that, /dev/shm is a plain folder."""
        self._scratch = scratch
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
        self.cpu_limits = CpuLimits(delegated_cgroup())
        self.faults = ContainerFaults(
            timestamps.selector, self._by_pid.values, self._kill_all, tracks_volumes, self.cpu_limits
        )
        self.volumes = self.faults.volumes
        self._memory: MemoryWatch[ContainerProcess] = MemoryWatch(self.faults.stress_memory)
        self._nodes_seen_at = self._nodes_safe_for = 0.0

    def close(self) -> None:
        """Close only the descriptors: for a forked child."""
        for log in (*self._logs.values(), *(each.log for each in self._starting.values())):
            log.close()
        for launch in self._launches:
            launch.close()
        self.volumes.close()

    def owns(self, pid: int) -> bool:
        return pid in self._by_pid

    def handle(self, peer: SelectorConnection, message: Message) -> None:
        """Carry out one request and answer it, now or when its program has begun."""
        verbs: dict[str, Callable[[SelectorConnection, Message], Message | None]] = {
            AttachRequest.OP: self._attach,
            StartRequest.OP: self._start,
            ExecRequest.OP: self._exec,
            ClientRequest.OP: self._client,
            SignalRequest.OP: self._signal,
            LimitRequest.OP: self._limit,
            ResizeRequest.OP: self._resize,
            RecordRequest.OP: self._record,
            ListRequest.OP: self._list,
            UseRequest.OP: self._use,
            ForgetRequest.OP: self._forget,
            FlushRequest.OP: self._flush,
            LocalhostRequest.OP: self._localhost,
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
        peer.machine = AttachRequest.parse(message).machine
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
        if refusal := self.faults.refuses_start(*start.names, start.machine):
            return {"id": start.id, "error": refusal}
        try:
            self._launch(peer, message, self._with_volumes(start))
        except OSError:
            self._detach(start.id, start.volumes)
            raise
        return None

    def _with_volumes(self, start: StartRequest) -> StartRequest:
        """Returns the request with the servers from which the container gets tracked volumes and those in memory."""
        pod, name = start.names
        volumes = tuple(replace(each, pod=pod, container=name, machine=start.machine) for each in start.volumes)
        served = self.volumes.attach(start.id, volumes, has_namespaces=start.sandbox is not None)
        if start.sandbox is None:
            return start
        binds = [replace(each, served=served.get(each.target)) for each in start.sandbox.binds]
        at = next((at for at, each in enumerate(binds) if each.target == SHARED_MEMORY), None)
        if at is not None and self._scratch:
            shared = self.volumes.shared_memory(os.path.realpath(binds[at].source), self._scratch, pod, name)
            binds[at] = replace(binds[at], served=shared)
        writable = (each.served for each in binds if each.served and not each.read_only)
        in_memory = (each.tmpfs.volume for each in writable if each.tmpfs)
        self._memory.files.begin(start.id, in_memory)
        return replace(start, volumes=volumes, sandbox=replace(start.sandbox, binds=tuple(binds)))

    def _detach(self, id: str, volumes: Iterable[MountedVolume]) -> None:
        self.volumes.detach(id, volumes)
        self._memory.files.end(id)

    def _launch(self, peer: SelectorConnection, message: Message, start: StartRequest) -> None:
        place = self._place(start)
        launch = Launch(
            self._timestamps.selector,
            lambda pid, listener, unreached: self._register(start, pid, listener, unreached),
            lambda error: self._started(start, message, error),
        )
        log = ContainerLog(start.log, self._timestamps)
        self._starting[start.id] = _Starting(start, peer, launch, log)
        program = Program(
            start.argv,
            start.env,
            start.cwd,
            start.builtin,
            start.rlimits,
            start.terminal,
            self._intercepts(start.origin),
            confinement=start.confinement,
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

    def _place(self, start: StartRequest) -> Place | None:
        if start.sandbox is None:
            return None
        if start.pids_of:
            return Place(start.sandbox, neighbour=self._running(start.pids_of).init, share_pids=True)
        pod = f"{start.id.partition('/')[0]}/"
        others = (c.init for c in self._by_pid.values() if c.id.startswith(pod) and c.sandbox is not None)
        return Place(start.sandbox, neighbour=next(others, 0))

    def _intercepts(self, origin: Origin | None) -> bool:
        return self._interceptor is not None and origin is not None

    def _intercept(
        self, origin: Origin | None, listener: int | None, unreached: str, start: StartRequest | None
    ) -> None:
        if self._interceptor is not None and origin is not None:
            other, unix = partial(self._answer_call, start), _unix_sockets(start) if start else None
            self._interceptor.add(replace(origin, unreached=unreached), listener, other, unix)

    def _is_of_pod(self, start: StartRequest, pid: int) -> bool:
        """A daemon that has left its container's process tree may be any pod's."""
        first = first_ancestor(pid, os.getpid())
        command = self._commands.get(first)
        container = self._by_pid.get(first) or (command.container if command else None)
        if container is not None:
            return container.id.partition("/")[0] == start.id.partition("/")[0]
        return bool(first) and command is None and has_filter(first)

    def _answer_call(self, start: StartRequest | None, call: SystemCall) -> None:
        if start is not None and start.confinement is not None:
            return confined_calls.answer(call, start.confinement, partial(self._is_of_pod, start))
        if call.number not in (SYNC, SYNCFS) or start is None:
            return self._identities.answer(call)
        listener = os.dup(call.listener)  # its own is closed if the container ends first

        def synced(error: int) -> None:
            replace(call, listener=listener).answer(-error if error and call.number == SYNCFS else None)
            os.close(listener)

        return self.volumes.sync(start.volumes[0], synced) if start.volumes else synced(0)

    def _register(self, start: StartRequest, init: int, listener: int | None, unreached: str) -> bool:
        """Takes note of a container whose program is about to begin. Returns True if a tracer opens its gate."""
        starting = self._starting[start.id]
        pid = starting.launch.child if start.keeper else init
        mark = "" if start.sandbox else start.env.get(MARK, "")
        container = ContainerProcess(start.id, start.machine, pid, time.time(), None, mark, init, *start.names)
        container.mounts, container.request = start.mounts, start
        starting.container = self._by_pid[pid] = container
        self._intercept(start.origin, listener, unreached, start)
        self.cpu_limits.set(pid, start.cpu, [init])
        self.faults.started(container)
        return self.faults.hands_over(container, init, starting.launch.gate)

    def _started(self, start: StartRequest, message: Message, error: str) -> None:
        starting = self._starting.pop(start.id)
        self._launches.discard(starting.launch)
        container = starting.container
        if error or container is None:
            starting.log.finish()
            self._detach(start.id, start.volumes)
            if container is not None:
                del self._by_pid[container.pid]
                self.faults.ended(container)
                self.cpu_limits.end(container.pid)
                kill_group(container.pid)
            _answer(starting.peer, message, {"id": start.id, "error": error})
        else:
            self._by_id[start.id], self._logs[container.pid] = container, starting.log
            self._set_limit(container, start.memory)
            self._nodes_safe_for = min(self._nodes_safe_for, 1.0)  # its node may be smaller than the others
            self._changed({"event": "container", "id": start.id, "machine": start.machine, "pid": container.init})
            _answer(starting.peer, message, {"id": start.id, "pid": container.init, "started": container.started})
        for peer, waiting in starting.then:
            self.handle(peer, waiting)

    def _exec(self, peer: SelectorConnection, message: Message) -> None:
        with _descriptors(peer) as stdio:
            asked = ExecRequest.parse(message)
            program = Program(asked.argv, asked.env, asked.cwd, terminal=asked.terminal)
            self._run_command(peer, message, program, stdio, self._running(asked.id))

    def _client(self, peer: SelectorConnection, message: Message) -> None:
        with _descriptors(peer) as stdio:
            asked = ClientRequest.parse(message)
            container = self._running(asked.id) if asked.id else None
            program = Program(asked.argv, asked.env, asked.cwd)
            if container is not None and container.request is not None:
                program = Program(asked.argv, {**container.request.env, **asked.env}, container.request.cwd)
            elif asked.origin is not None and is_private(asked.origin.ip):
                where = Path(peer.sock.getsockname()).with_name(NETNS_SOCKET), asked.origin.ip, asked.origin.nameserver
                program = replace(program, before=partial(enter_node, *where))
            self._run_command(peer, message, program, stdio, container, asked.origin, asked.env[MARK])

    def _run_command(
        self,
        peer: SelectorConnection,
        message: Message,
        program: Program,
        stdio: list[int],
        container: ContainerProcess | None,
        origin: Origin | None = None,
        mark: str = "",
    ) -> None:
        """Starts a command with its container's limits, namespaces and place in the network, or else at `origin`."""
        if len(stdio) != 3:
            raise ValueError("exec needs three descriptors")
        id, place = "", None
        if container is not None and (start := container.request) is not None:
            self.faults.check_exec(container)
            id, origin = start.id, start.origin
            program = replace(program, rlimits=start.rlimits, confinement=start.confinement)
            place = Place(start.sandbox, inside=container.init) if start.sandbox else None

        def ready(pid: int, listener: int | None, unreached: str) -> bool:
            self._commands[pid] = _Command(container, peer, launch, mark)
            self._intercept(origin, listener, unreached, container.request if container else None)
            started.update(pid=pid)
            if container is None:
                return False
            container.commands.add(pid)
            self.cpu_limits.add(container.pid, pid)
            return self.faults.hands_over(container, pid, launch.gate)

        def done(error: str) -> None:
            self._launches.discard(launch)
            _answer(peer, message, {"id": id, "error": error} if error else started)
            if peer.sock.fileno() < 0:
                self.ended(peer)

        started: Message = {"id": id}
        launch = Launch(self._timestamps.selector, ready, done)
        launch.start(replace(program, intercept=self._intercepts(origin)), stdio, place, None, self._in_child)
        self._launches.add(launch)

    # ── containers that run ──────────────────────────────────────────────────────────────────────────────────

    def _signal(self, peer: SelectorConnection, message: Message) -> Message:
        asked = SignalRequest.parse(message)
        container = self._running(asked.id)
        try:
            container.signal(asked.signal)
        except FileNotFoundError:  # its keeper has reaped it
            raise OSError(errno.ESRCH, "it has ended", container.id) from None
        return {"id": container.id}

    def _limit(self, peer: SelectorConnection, message: Message) -> Message:
        asked = LimitRequest.parse(message)
        container = self._running(asked.id)
        self._set_limit(container, asked.memory)
        self.cpu_limits.set(container.pid, asked.cpu, self._counted(container))
        return {"id": asked.id}

    def _resize(self, peer: SelectorConnection, message: Message) -> Message:
        asked = ResizeRequest.parse(message)
        self.volumes.resize(asked.volume, asked.capacity)
        return {}

    def _record(self, peer: SelectorConnection, message: Message) -> None:
        asked = RecordRequest.parse(message)

        def done(problem: str) -> None:
            _answer(peer, message, {"problem": problem})

        if asked.pod:
            self.volumes.begin_record(asked.folder, asked.pod, asked.stand_in, done)
        else:
            self.volumes.end_record(asked.folder, done)

    def _kill_all(self, ids: Collection[str]) -> None:
        for container in [each for each in self._by_pid.values() if each.id in ids]:
            for pid in (container.pid, *container.commands):
                kill_group(pid)

    def _set_limit(self, container: ContainerProcess, memory: int) -> None:
        container.memory_limit = memory
        self._memory.forget(container)
        if memory:
            self._limited[container.pid] = container
        else:
            self._limited.pop(container.pid, None)

    def _counted(self, container: ContainerProcess) -> list[int]:
        """Returns the processes whose CPU time is the container's."""
        return [*container.processes(), *self.faults.stress_processes(container)]

    def watch_memory(self) -> float | None:
        """Kills containers above their limits, and on full nodes. Returns the seconds until the next call, if any."""
        for container in self._memory.over_limit(self._limited.values()) if self._limited else ():
            self._kill_for_memory(container)
        pause = self._watch_nodes() if self._by_pid else None
        return GLANCE if self._limited else pause

    def _watch_nodes(self) -> float:
        now = time.monotonic()
        period = min(self._nodes_safe_for, _UNDER_STRESS) if self.faults.has_memory_stress else self._nodes_safe_for
        if now >= self._nodes_seen_at + period:
            self._relieve_nodes()
            return 0.0
        return self._nodes_seen_at + period - now

    def _relieve_nodes(self) -> None:
        while self._kill_on_full_nodes():
            continue
        self._nodes_seen_at = time.monotonic()

    def _kill_on_full_nodes(self) -> bool:
        """Kills one container on each, and returns whether there was any."""
        running = {each.id: each for each in self._surviving()}
        uses = [
            MemoryUse(
                c.id,
                c.machine,
                start.node_memory,
                start.oom_score_adj,
                self._memory.taken(c),
                self.faults.stress_memory(c),
            )
            for c in running.values()
            if (start := c.request) and start.node_memory
        ]
        doomed, self._nodes_safe_for = victims(uses, *machine_memory())
        for id, largest in doomed.items():
            self._kill_for_memory(running[id], largest)
        return bool(doomed)

    def _surviving(self) -> Iterator[ContainerProcess]:
        """Leaves out a hog that its own limit is about to end, which would otherwise take its neighbours along."""
        for each in self._by_pid.values():
            if not each.oom and not 0 < each.memory_limit < each.allowance + self.faults.stress_memory(each):
                yield each

    def _kill_for_memory(self, container: ContainerProcess, node_oom: str = "") -> None:
        container.oom, container.node_oom = True, node_oom
        self._set_limit(container, 0)
        for pid in container.processes():
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def _use(self, peer: SelectorConnection, message: Message) -> Message:
        machine, found = UseRequest.parse(message).machine, {}
        if self.faults.has_memory_stress:
            self._relieve_nodes()  # no kubelet may see more in use than its node has
        for container in (each for each in self._surviving() if each.machine == machine):
            use = ContainerUse(self._memory.taken(container), self.faults.stress_memory(container), {})
            for rule in self.faults.stress_so_far(container):
                use.stress_disk[rule.volume] = use.stress_disk.get(rule.volume, 0) + rule.disk
            found[container.id] = asdict(use)
        return {"containers": found}

    def _list(self, peer: SelectorConnection, message: Message) -> Message | None:
        asked = ListRequest.parse(message)
        for starting in self._starting.values():
            # A new kubelet removes the files of pods that it is not shown, also if the last one has just started them.
            if starting.request.machine == asked.machine and starting.peer is not peer:
                starting.then.append((peer, message))
                return None
        found = [c for c in self._by_id.values() if asked.machine in ("", c.machine)]
        if asked.processes:
            return {"containers": [c.to_data(self._counted(c)) for c in found if c.exit is None]}
        return {"containers": [c.to_data() for c in found]}

    def _forget(self, peer: SelectorConnection, message: Message) -> Message:
        container = self._get(ForgetRequest.parse(message).id)
        if container.exit is None:
            raise OSError(errno.EBUSY, "it is running", container.id)
        del self._by_id[container.id]
        return {"id": container.id}

    def _flush(self, peer: SelectorConnection, message: Message) -> Message:
        container = self._get(FlushRequest.parse(message).id)
        if container.exit is None:
            self._logs[container.pid].copy()
        return {"id": container.id}

    def _localhost(self, peer: SelectorConnection, message: Message) -> Message:
        asked = LocalhostRequest.parse(message)
        if self._interceptor is None:
            return {"address": (asked.ip, asked.port)}
        return {"address": self._interceptor.localhost_of(asked.ip, asked.port)}

    def _get(self, id: str) -> ContainerProcess:
        try:
            return self._by_id[id]
        except KeyError:
            raise OSError(errno.ESRCH, "no such container", id) from None

    def _running(self, id: str) -> ContainerProcess:
        container = self._get(id)
        if container.exit is not None:
            raise OSError(errno.ESRCH, "it has ended", container.id)
        return container

    def kill(self, machine: str | None = None, *, forget: bool = False) -> int:
        """SIGKILL to all containers of `machine` (None: of all); how many ran."""
        for starting in [s for s in self._starting.values() if machine in (None, s.request.machine)]:
            starting.launch.abort("ESRCH: its machine has gone off")
        running = [c for c in self._by_pid.values() if machine is None or c.machine == machine]
        self._kill_all({each.id for each in running})
        for container in [c for c in self._by_id.values() if machine is None or c.machine == machine]:
            container.before_boot = True
            if forget:
                del self._by_id[container.id]
        return len(running)

    def empty_shared_memory(self, machine: str) -> None:
        """Empties the /dev/shm of a machine's pods. Call it when their containers have been killed."""
        sandboxes = (each.sandbox for each in self._by_id.values() if each.machine == machine and each.sandbox)
        firsts = (next((b.source for b in each.binds if b.target == SHARED_MEMORY), "") for each in sandboxes)
        for folder in set(filter(None, firsts)):
            empty(files_of(folder))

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
        self._detach(container.id, container.request.volumes if container.request else ())
        for command in container.commands:
            kill_group(command)
        if container.mark:
            end_strays_of_container(container.mark, {*hosts, *self._by_pid})
        self._logs.pop(pid).finish()
        self.cpu_limits.end(pid)
        if number == signal.SIGKILL and container.ended_by and not container.oom:
            number = container.ended_by
        code = 128 + number if number else code
        container.exit = asdict(Exit(code, number, time.time(), container.oom and code != 0, container.node_oom))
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


def _unix_sockets(start: StartRequest) -> UnixSockets | None:
    def may_reach(thread: int, path: bytes) -> bool:
        return given is None or is_within(confined_calls.real_path(thread, path), given.writable)

    given, folder = start.confinement, start.env.get(MARK)
    return UnixSockets(os.path.dirname(os.path.dirname(folder)), may_reach) if folder else None


def _answer(peer: SelectorConnection, request: Message, answer: Message) -> None:
    peer.send({**answer, "req": request["req"]} if "req" in request else answer)


def kill_group(pid: int) -> None:
    try:
        os.killpg(pid, signal.SIGKILL)
    except ProcessLookupError, PermissionError:
        return
