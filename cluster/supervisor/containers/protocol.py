"""The requests to the fork server about containers, and its answers. Both sides use these classes.

They travel over the AF_UNIX stream DIR/run/containers.sock (0600), in the frames of `control_protocol.py`. A request is
a map of its `op` and its fields. An answer repeats the `req` of its request, if there is one.

    AttachRequest     -> {machine}
    StartRequest      -> {id, pid, started}
    ExecRequest       -> {id, pid}, and later the event {event: "command-exited", code}
    ClientRequest     -> the same
    SignalRequest, LimitRequest, ForgetRequest, FlushRequest  -> {id}
    ResizeRequest     -> {}
    RecordRequest     -> {problem}
    ListRequest       -> {containers: [ListedContainer, ...]}
    UseRequest        -> {containers: {id: ContainerUse}}
    LocalhostRequest  -> {address: [ip, port]}
    event                {event: "exited", id, machine} with the fields of `Exit`

A request that fails is answered by {id, error: "ENOENT: ..."} with the name of the errno: EEXIST for an id that is in
use, ESRCH for an unknown one, and EINVAL for a malformed request.
"""

import os
import resource
from collections.abc import Mapping
from dataclasses import dataclass, field, fields, is_dataclass
from typing import Any, ClassVar

from cluster.proc.network.interceptor import Origin
from cluster.proc.sandbox.launch import Keeper
from cluster.proc.sandbox.spec import Confinement, Sandbox
from cluster.proc.volumes.mounted import MountedVolume
from cluster.supervisor.control_protocol import Message

_LIMIT_NAMES = {getattr(resource, name): name for name in dir(resource) if name.startswith("RLIMIT_")}
_LIMIT_NAMES[resource.RLIMIT_NOFILE] = "RLIMIT_NOFILE"  # its old alias RLIMIT_OFILE has the same number


@dataclass(frozen=True, slots=True)
class Request:
    """A request. The `parse` of each kind raises KeyError, TypeError or ValueError for a malformed message."""

    OP: ClassVar[str]

    def to_message(self) -> Message:
        return {"op": self.OP, **_fields_of(self)}


@dataclass(frozen=True, slots=True)
class AttachRequest(Request):
    """Asks for the events of a machine's containers on this connection."""

    OP: ClassVar[str] = "attach"
    machine: str

    @classmethod
    def parse(cls, message: Mapping[str, Any]) -> AttachRequest:
        return cls(str(message["machine"]))


@dataclass(frozen=True, slots=True)
class StartRequest(Request):
    """Starts a container.

    `builtin` ("module:function") runs instead of a command. `rlimits` has the numbers of `resource`, and a message has
    their names ("RLIMIT_AS", or "as"); -1 is no limit. `origin` is its place in the network, and `memory` the bytes
    above which it is killed. With a `sandbox` it gets namespaces; then `pids_of` is the id of a container whose
    processes it sees, `keeper` stays outside of it, and with `terminal` its input is one. `room` is the part of
    `memory` that is for an interpreter, and not for stress.
    """

    OP: ClassVar[str] = "start"
    id: str
    machine: str
    argv: list[str]
    builtin: str = ""
    env: dict[str, str] = field(default_factory=dict)
    cwd: str = "/"
    log: str = os.devnull
    rlimits: dict[int, tuple[int, int]] = field(default_factory=dict)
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
    volumes: tuple[MountedVolume, ...] = ()
    """Its volumes that are folders on a disk or in memory, unlike those of ConfigMaps and the like."""
    cpu: int = 0
    """The container's CPU limit in thousandths of a core, or 0."""
    node_memory: int = 0
    """The bytes that the containers of its machine may use together, or 0 for any amount."""
    oom_score_adj: int = 0
    confinement: Confinement | None = None
    """What it may use of the machine, if it has no sandbox."""

    @property
    def names(self) -> tuple[str, str]:
        """The container's pod as "namespace/name", and its name there. A kubelet's ids are UID/NAME/ATTEMPT."""
        return self.origin.pod if self.origin else "", self.id.partition("/")[2].partition("/")[0]

    def to_message(self) -> Message:
        limits = {_LIMIT_NAMES[number]: pair for number, pair in self.rlimits.items()}
        return {**Request.to_message(self), "rlimits": limits}

    @classmethod
    def parse(cls, message: Mapping[str, Any]) -> StartRequest:
        builtin = str(message.get("builtin") or "")
        argv = _argv(message, may_be_empty=bool(builtin))
        limits = {
            limit_number(name): (int(pair[0]), int(pair[1])) for name, pair in (message.get("rlimits") or {}).items()
        }
        log = str(message.get("log") or os.devnull)
        return cls(
            *(str(message["id"]), str(message["machine"]), argv, builtin, _env(message), _cwd(message), log, limits),
            origin=_origin(message),
            memory=int(message.get("memory") or 0),
            room=int(message.get("room") or 0),
            sandbox=Sandbox.from_data(message["sandbox"]) if message.get("sandbox") else None,
            pids_of=str(message.get("pids_of") or ""),
            keeper=Keeper(**message["keeper"]) if message.get("keeper") else None,
            terminal=bool(message.get("terminal")),
            transient=bool(message.get("transient")),
            mounts=dict(message.get("mounts") or {}),
            volumes=tuple(MountedVolume(**each) for each in message.get("volumes") or ()),
            cpu=int(message.get("cpu") or 0),
            node_memory=int(message.get("node_memory") or 0),
            oom_score_adj=int(message.get("oom_score_adj") or 0),
            confinement=Confinement(**message["confinement"]) if message.get("confinement") else None,
        )


@dataclass(frozen=True, slots=True)
class ExecRequest(Request):
    """Starts a command in a running container. Its stdin, stdout and stderr come with the message, as SCM_RIGHTS. The
    command is killed if the connection ends first."""

    OP: ClassVar[str] = "exec"
    id: str
    argv: list[str]
    env: dict[str, str]
    cwd: str
    terminal: bool = False

    @classmethod
    def parse(cls, message: Mapping[str, Any]) -> ExecRequest:
        return cls(str(message["id"]), _argv(message), _env(message), _cwd(message), bool(message.get("terminal")))


@dataclass(frozen=True, slots=True)
class ClientRequest(Request):
    """Starts a workload's client as `ExecRequest` starts a command: in the container `id`, with that one's environment
    and folder, or else on the machine at `origin`. The client's processes all end with its first one, and are known by
    the variable `strays.MARK` of `env`."""

    OP: ClassVar[str] = "client"
    argv: list[str]
    env: dict[str, str]
    id: str = ""
    cwd: str = "/"
    origin: Origin | None = None

    @classmethod
    def parse(cls, message: Mapping[str, Any]) -> ClientRequest:
        return cls(_argv(message), _env(message), str(message.get("id") or ""), _cwd(message), _origin(message))


@dataclass(frozen=True, slots=True)
class SignalRequest(Request):
    """Sends the signal with this number to a running container."""

    OP: ClassVar[str] = "signal"
    id: str
    signal: int

    @classmethod
    def parse(cls, message: Mapping[str, Any]) -> SignalRequest:
        return cls(str(message["id"]), int(message["signal"]))


@dataclass(frozen=True, slots=True)
class LimitRequest(Request):
    """Sets the bytes above which a running container is killed, and its thousandths of a core; 0 is no limit."""

    OP: ClassVar[str] = "limit"
    id: str
    memory: int
    cpu: int = 0

    @classmethod
    def parse(cls, message: Mapping[str, Any]) -> LimitRequest:
        return cls(str(message["id"]), int(message["memory"]), int(message.get("cpu") or 0))


@dataclass(frozen=True, slots=True)
class ResizeRequest(Request):
    """Sets the bytes that the volume in this folder may hold."""

    OP: ClassVar[str] = "resize"
    volume: str
    capacity: int

    @classmethod
    def parse(cls, message: Mapping[str, Any]) -> ResizeRequest:
        return cls(str(message["volume"]), int(message["capacity"]))


@dataclass(frozen=True, slots=True)
class RecordRequest(Request):
    """Begins to record the calls on the volumes of a `pod` in a `folder`. Without a pod it ends that record.

    `stand_in` is a folder whose folders the pod is about to get in the place of its volumes."""

    OP: ClassVar[str] = "record"
    folder: str
    pod: str = ""
    stand_in: str = ""

    @classmethod
    def parse(cls, message: Mapping[str, Any]) -> RecordRequest:
        return cls(str(message["folder"]), str(message.get("pod") or ""), str(message.get("stand_in") or ""))


@dataclass(frozen=True, slots=True)
class ForgetRequest(Request):
    """Takes a container that has ended off the list."""

    OP: ClassVar[str] = "forget"
    id: str

    @classmethod
    def parse(cls, message: Mapping[str, Any]) -> ForgetRequest:
        return cls(str(message["id"]))


@dataclass(frozen=True, slots=True)
class FlushRequest(Request):
    """Asks that all that a container has written so far is in its log."""

    OP: ClassVar[str] = "flush"
    id: str

    @classmethod
    def parse(cls, message: Mapping[str, Any]) -> FlushRequest:
        return cls(str(message["id"]))


@dataclass(frozen=True, slots=True)
class ListRequest(Request):
    """Lists the containers of one machine, or of all. With `processes` it lists those that run, with their pids."""

    OP: ClassVar[str] = "list"
    machine: str = ""
    processes: bool = False

    @classmethod
    def parse(cls, message: Mapping[str, Any]) -> ListRequest:
        return cls(str(message.get("machine") or ""), bool(message.get("processes")))


@dataclass(frozen=True, slots=True)
class UseRequest(Request):
    """Asks what the running containers of a machine use of it."""

    OP: ClassVar[str] = "use"
    machine: str

    @classmethod
    def parse(cls, message: Mapping[str, Any]) -> UseRequest:
        return cls(str(message["machine"]))


@dataclass(frozen=True, slots=True)
class ContainerUse:
    """The bytes of memory that a container has `taken`, and those that faults count as its own. `stress_disk` is by the
    name of an emptyDir, with "" for the container's own files."""

    taken: int
    stress_memory: int
    stress_disk: dict[str, int]


@dataclass(frozen=True, slots=True)
class LocalhostRequest(Request):
    """Asks at which address of the machine the pod with this `ip` has a port of its localhost."""

    OP: ClassVar[str] = "localhost"
    ip: str
    port: int

    @classmethod
    def parse(cls, message: Mapping[str, Any]) -> LocalhostRequest:
        return cls(str(message["ip"]), int(message["port"]))


@dataclass(frozen=True, slots=True)
class Exit:
    """How a container has ended, at the wall time `at`. If a signal ended it, `code` is 128 + `signal`, as in a shell.
    Otherwise `signal` is 0. With `oom` it was killed for its memory."""

    code: int
    signal: int
    at: float
    oom: bool = False
    node_oom: str = ""
    """If its node had no memory left, this is the id of the container that used most."""

    @classmethod
    def parse(cls, data: Mapping[str, Any]) -> Exit:
        memory = bool(data.get("oom")), str(data.get("node_oom") or "")
        return cls(int(data["code"]), int(data["signal"]), float(data["at"]), *memory)


@dataclass(frozen=True, slots=True)
class ListedContainer:
    """A container as the fork server lists it. `pid` is its program's, and `started` a wall time."""

    id: str
    machine: str
    pid: int
    started: float
    exit: Exit | None = None
    before_boot: bool = False
    """Whether the container's machine has been switched off since the container was started."""
    builtin: tuple[str, ...] = ()
    """The built-in program and its arguments. One that only delays another has that one's name among its arguments."""
    processes: tuple[int, ...] = ()

    def to_data(self) -> Message:
        rare = {"before_boot": self.before_boot, "builtin": list(self.builtin), "processes": list(self.processes)}
        data = {"id": self.id, "machine": self.machine, "pid": self.pid, "started": self.started}
        return {**data, "exit": _plain(self.exit), **{name: value for name, value in rare.items() if value}}

    @classmethod
    def parse(cls, data: Mapping[str, Any]) -> ListedContainer:
        return cls(
            *(str(data["id"]), str(data["machine"]), int(data["pid"]), float(data["started"])),
            exit=Exit.parse(data["exit"]) if data.get("exit") else None,
            before_boot=bool(data.get("before_boot")),
            builtin=tuple(data.get("builtin", ())),
            processes=tuple(data.get("processes", ())),
        )


def limit_number(name: str) -> int:
    full = name.upper() if name.upper().startswith("RLIMIT_") else f"RLIMIT_{name.upper()}"
    number = getattr(resource, full, None)
    if number is None:
        raise ValueError(f"there is no limit {name!r}")
    return int(number)


def _fields_of(instance: Any) -> Message:
    """Returns a dataclass as plain data. `asdict` would also copy every text in it, which slows each start."""
    return {each.name: _plain(getattr(instance, each.name)) for each in fields(instance)}


def _plain(value: object) -> object:
    if isinstance(value, str | int | dict | None):
        return value
    if isinstance(value, tuple):
        return [_plain(item) for item in value]
    return _fields_of(value) if is_dataclass(value) else value


def _argv(message: Mapping[str, Any], *, may_be_empty: bool = False) -> list[str]:
    argv = [str(word) for word in message.get("argv") or []]
    if not argv and not may_be_empty:
        raise ValueError("argv is empty")
    return argv


def _env(message: Mapping[str, Any]) -> dict[str, str]:
    return {str(name): str(value) for name, value in (message.get("env") or {}).items()}


def _cwd(message: Mapping[str, Any]) -> str:
    return str(message.get("cwd") or "/")


def _origin(message: Mapping[str, Any]) -> Origin | None:
    if not (given := message.get("origin")):
        return None
    return Origin(**{**given, "host_ports": tuple(map(tuple, given.get("host_ports", ())))})
