"""The interface between the kubelet and a container runtime: Kubernetes' CRI, cut down to one container per call."""

from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Literal, Protocol

from cluster.world.host import VOLATILE

if TYPE_CHECKING:
    from nodes.container_model.manifest import Manifest


@dataclass(frozen=True, slots=True, order=True)
class ContainerKey:
    """One incarnation of a container: `pod` is the pod's uid, `attempt` counts from 0 (Kubernetes: restartCount)."""

    pod: str
    name: str
    attempt: int

    @property
    def id(self) -> str:
        return f"{self.pod}/{self.name}/{self.attempt}"

    @classmethod
    def parse(cls, id: str) -> ContainerKey:
        """ValueError for an id of another form."""
        pod, name, attempt = id.split("/")
        return cls(pod, name, int(attempt))


@dataclass(frozen=True, slots=True)
class Volume:
    """The contents of a volume. `files`: relative path to content, with the permissions of `modes` or else `mode`;
    None: a folder. That is the pod's own, unless it is a `disk` that travels (its handle), a `host_path` of the machine
    (with Kubernetes' `host_type`), or only the node's folder for a `claim`. A `capacity` limits its bytes. One that
    is `in_memory` is on no disk. One with an `image` has the files of that image."""

    name: str
    files: Mapping[str, bytes] | None = None
    claim: str = ""
    mode: int = 0o644
    modes: Mapping[str, int] = field(default_factory=dict)
    disk: str = ""
    host_path: str = ""
    host_type: str = ""
    capacity: int = 0
    in_memory: bool = False
    image: str = ""
    folder_mode: int = 0o777
    """The permissions with which an emptyDir begins."""
    stand_in: str = ""
    """A folder that containers get in its place. It lies on a disk of its own, which is the folder above it."""
    is_tracked: bool = True

    @property
    def is_empty_dir_on_disk(self) -> bool:
        return self.files is None and not (self.claim or self.disk or self.host_path or self.image or self.in_memory)


@dataclass(frozen=True, slots=True)
class Mount:
    volume: str
    path: str
    sub_path: str = ""
    read_only: bool = False


@dataclass(frozen=True, slots=True)
class Isolation:
    """A container's names, user and rights, which only a runtime with namespaces can give it.

    `hosts` has the lines that the pod adds to /etc/hosts, each an address or "" for its own, and names. Without
    `name_servers` the machine's resolv.conf is used, with `more_servers`, `search` and `options` added. `pids_of` is
    the name of the container whose processes this one sees."""

    hostname: str = ""
    hosts: tuple[tuple[str, tuple[str, ...]], ...] = ()
    name_servers: tuple[str, ...] = ()
    search: str = ""
    options: str = ""
    user: int | None = None
    group: int | None = None
    non_root: bool = False
    read_only_root: bool = False
    add: tuple[str, ...] = ()
    drop: tuple[str, ...] = ()
    share_pids: bool = False
    pids_of: str = ""
    stop_signal: str = ""
    message_path: str = ""
    message_from_log: bool = False
    more_servers: tuple[str, ...] = ()
    sysctls: tuple[tuple[str, str], ...] = ()
    """The pod's kernel parameters, each with its value."""
    host_ports: tuple[tuple[str, int, int] | tuple[str, int, int, str], ...] = ()
    """The ports of the node that lead to the pod, each as a protocol, the node's port, the pod's and the hostIP."""
    privileged: bool = False


@dataclass(frozen=True, slots=True)
class ContainerSpec:
    """Everything that is needed to start one container, with references resolved and $(VAR) expanded.

    `limits`: cpu in milli-cores, memory in bytes; absent: none."""

    key: ContainerKey
    namespace: str
    pod_name: str
    image: str
    command: tuple[str, ...] = ()
    args: tuple[str, ...] = ()
    env: Mapping[str, str] = field(default_factory=dict)
    working_dir: str = ""
    ip: str = ""
    limits: Mapping[str, int] = field(default_factory=dict)
    volumes: tuple[Volume, ...] = ()
    mounts: tuple[Mount, ...] = ()
    stdin: bool = False
    stdin_once: bool = False
    """Its input ends with the first session that attaches to it."""
    tty: bool = False
    exec_commands: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """What its probes and hooks will run in it, by their names: "livenessProbe", "preStop hook"."""
    isolation: Isolation = Isolation()
    once: bool = False
    """Whether the container is never restarted. If its program cannot start, it then ends with the reason StartError.
    After a power-off the runtime still knows of it, as `lost`."""
    simulated: Manifest | None = None
    """What a simulated runtime concludes the container's behaviour from. Without it, only image and command count."""
    oom_score_adj: int = 1000
    node_memory: int = 0
    """The bytes that all containers of the node may use together, or 0 for any amount."""
    cpu_request: int = 0
    """Milli-cores, which are its weight on a busy node."""


@dataclass(frozen=True, slots=True)
class Container:
    """The runtime's state of a container. Times are seconds since 1970 on the machine's clock.

    `signal`: the number of the signal that ended it (0: none); then `exit_code` is 128 + signal. `message` of a running
    container is a warning for an Event, such as that it is a placeholder."""

    key: ContainerKey
    state: Literal["running", "exited"]
    started_at: float
    image: str = ""
    image_id: str = ""
    ip: str = ""
    finished_at: float = 0.0
    exit_code: int = 0
    signal: int = 0
    reason: str = ""
    message: str = ""
    before_boot: bool = False
    """Whether the container was started before its machine last went off, so that its pod's sandbox is gone. Only
    `Runtime.open` sets this."""
    node_oom: str = ""
    """If it was OOMKilled because its node had no memory left, this is the id of the container that used most."""


LOST_EXIT_CODE, LOST_REASON = 255, "Unknown"
"""What containerd reports of a container whose process it does not find again after a reboot."""


def lost(container: Container) -> Container:
    """Returns a running container as it is reported after its machine has lost power. The time of that is not known."""
    ended = replace(container, state="exited", finished_at=container.started_at, exit_code=LOST_EXIT_CODE, signal=0)
    return replace(ended, reason=LOST_REASON, message="", before_boot=True)


@dataclass(frozen=True, slots=True)
class Image:
    """A pulled image. `present`: nothing was downloaded. `is_stand_in`: the node does not have its files."""

    id: str
    size: int = 0
    present: bool = True
    is_stand_in: bool = False


@dataclass(frozen=True, slots=True)
class ExecResult:
    stdout: bytes
    stderr: bytes
    exit_code: int


@dataclass(frozen=True, slots=True)
class ProbeResult:
    ok: bool
    message: str = ""
    until_outdated: Callable[[], Awaitable[object]] | None = None
    """A runtime that knows when the result could next differ gives a function that waits for that."""
    exit_code: int | None = None
    """If a command has run, `message` is its output."""

    @property
    def summary(self) -> str:
        """Leaves out a command's output, which may quote a Secret and so stays out of the journal."""
        return self.message if self.exit_code is None else f"its command exited with code {self.exit_code}"


@dataclass(frozen=True, slots=True)
class LogQuery:
    """`tail`: only the last lines, None for all. `follow`: go on until the container ends. `limit`: only the last
    bytes. `timestamps`: begin each line with the time when it was written. `since`: only lines written then or later,
    in seconds since 1970."""

    tail: int | None = None
    follow: bool = False
    limit: int = 16 * 1024 * 1024
    timestamps: bool = False
    since: float | None = None


@dataclass(frozen=True, slots=True)
class ResourceUsage:
    """`cpu`: seconds of CPU time since it was started. `memory`: bytes, resident."""

    cpu: float
    memory: int


@dataclass(frozen=True, slots=True)
class EvictionStats:
    """The bytes that running containers take of their node."""

    memory: Mapping[ContainerKey, int]
    """Unlike in `NodeUsage`, shared pages count once."""
    written: Mapping[ContainerKey, int]
    """What each has written outside its volumes, logs included."""
    volumes: Mapping[tuple[str, str], int]
    """What counts as an emptyDir's without lying in it, by the pod's uid and the volume's name."""


@dataclass(frozen=True, slots=True)
class NodeUsage:
    """`agent`: the kubelet itself."""

    containers: Mapping[ContainerKey, ResourceUsage]
    agent: ResourceUsage


class RuntimeFailure(Exception):
    """`reason`: Kubernetes' reason of a waiting container (ErrImagePull, CreateContainerConfigError,
    CreateContainerError, RunContainerError), or NotFound, NotRunning, DeadlineExceeded."""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(message)
        self.reason = reason
        self.message = message


OnExit = Callable[[Container], None]

IDLE_IMAGE = "capstan/busybox:idle"
"""The image of a container under the fault `idle`. The built-in shell stands for it, so it is never pulled."""
BOOT_FILE = VOLATILE + "boot"
"""The kubelet's one file among the runtime's. It is lost with the machine's power, and outlasts the kubelet."""
EXEC_LIMIT = 1024 * 1024
"""Bytes of stdout and of stderr that an exec returns. The rest is dropped."""


STDOUT, STDERR = 1, 2


class Session(Protocol):
    """An interactive command in a container."""

    def output(self) -> AsyncIterator[tuple[int, bytes]]:
        """(STDOUT or STDERR, bytes) as they arrive, until the command has closed both. With a terminal all is
        STDOUT."""

    async def write(self, data: bytes) -> None:
        """To its standard input. No error if it has ended."""

    async def end_input(self) -> None:
        """End of file on its standard input."""

    def resize(self, width: int, height: int) -> None:
        """Change the size of its terminal, if it has one."""

    async def wait(self) -> int:
        """Its exit code; 128 + the signal that ended it."""

    async def close(self) -> None:
        """Kill its processes that still run."""


class Pipe(Protocol):
    """A connection to a port of a pod."""

    async def read(self) -> bytes:
        """What arrived; b"" when the other side has finished sending. OSError if the connection was reset."""

    async def write(self, data: bytes) -> None:
        """Returns when the connection can take more. OSError if it was closed."""

    async def end(self) -> None:
        """Finish sending."""

    def close(self) -> None: ...


class VolumeStore(Protocol):
    """Where a machine keeps volumes. `pod` is a uid. Methods raise RuntimeFailure."""

    def set_up(self, pod: str, volume: Volume) -> None:
        """Make it if it is not there; replace its `files` in one step."""

    def has_claim_folder(self, claim: str) -> bool:
        """Whether an earlier release has left data for `Volume.claim` on this machine."""

    def read(self, pod: str, volume: Volume, path: str, limit: int) -> bytes | None:
        """The first bytes of a file in it; None if there is no such file."""

    async def used(self, pod: str, volume: Volume) -> int:
        """Bytes."""

    async def erase(self, pod: str, volume: Volume) -> None:
        """Remove its data. No error if there is none."""


class Runtime(Protocol):
    """All methods may raise RuntimeFailure. A second start with the same key returns the container that exists."""

    async def open(self, on_exit: OnExit) -> list[Container]:
        """Connect to the runtime. Returns every container that it has, running or not. From now on it calls `on_exit`,
        in the loop, when a container ends."""

    def pods_with_files(self) -> list[str]:
        """Returns the uids of the pods that have files on the node. Some may have only volumes, and no container."""
        return []

    async def pull(self, image: str, policy: str = "IfNotPresent", secrets: tuple[bytes, ...] = ()) -> Image:
        """Makes an image present on the node. `secrets` hold logins for registries, each in the form of Docker's
        config.json. Raises RuntimeFailure ErrImagePull if there is no such image, ErrImageNeverPull or
        InvalidImageName."""

    async def start(self, spec: ContainerSpec) -> Container: ...

    async def update(self, key: ContainerKey, limits: Mapping[str, int]) -> None:
        """Change `ContainerSpec.limits` of a running container. No error if it does not run."""

    async def resize_volume(self, pod: str, volume: Volume) -> None:
        """Gives a volume that is mounted its new `capacity`. `pod` is a uid."""

    async def signal(self, key: ContainerKey, name: Literal["TERM", "KILL"]) -> None:
        """No error if it does not run."""

    async def execute(self, key: ContainerKey, argv: tuple[str, ...], timeout: float) -> ExecResult:
        """Run a command in the container. RuntimeFailure NotFound, NotRunning, or DeadlineExceeded, with the command
        killed."""

    async def session(self, key: ContainerKey, argv: tuple[str, ...], *, stdin: bool, tty: bool) -> Session:
        """Run an interactive command in the container; the caller closes the session. RuntimeFailure NotFound,
        NotRunning, or CannotStart (no such command)."""

    async def attach(self, key: ContainerKey) -> Session:
        """The container's own output from now on, and its input if it was started with one; closing does not end it.
        The first session of a container with `stdin_once` gets also what was written before. RuntimeFailure NotFound or
        NotRunning."""

    async def probe(self, key: ContainerKey, action: Mapping[str, Any], timeout: float) -> ProbeResult:
        """`action`: the probe's httpGet, tcpSocket or exec, with ports as numbers and `host` filled in. A failed probe
        is `ok=False`, never an exception."""

    async def dial(self, pod: str, ip: str, port: int) -> Pipe:
        """Connect to a port of the pod with that uid and address. RuntimeFailure Refused with the network's error."""

    def logs(self, key: ContainerKey, query: LogQuery) -> AsyncIterator[bytes]:
        """Chunks of the log, oldest first; with `timestamps` whole lines. RuntimeFailure NotFound if there is no
        log."""

    async def usage(self) -> NodeUsage:
        """What each running container has used so far."""

    async def eviction_stats(self) -> EvictionStats:
        return EvictionStats({}, {}, {})

    async def wait_for_use(self) -> None:
        """Returns when memory and disk are worth measuring. A kubelet without pressure calls it before each look."""
        return None

    async def remove(self, key: ContainerKey) -> None:
        """Remove a container that has ended, and its files. No error if there is none."""

    async def remove_pod(self, pod: str) -> None:
        """Kill and remove everything of the pod, before it returns. No error if there is nothing."""

    def images(self) -> list[tuple[str, int]]:
        """Names and sizes in bytes of the images that are present, sorted."""

    async def close(self) -> None: ...
