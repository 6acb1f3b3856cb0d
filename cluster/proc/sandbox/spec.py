"""What a container is to look like. The kubelet sends it to the fork server as plain data."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from cluster.proc.netns.client import PodNetwork

CAPABILITIES = {
    **{"CHOWN": 0, "DAC_OVERRIDE": 1, "FOWNER": 3, "FSETID": 4, "KILL": 5, "SETGID": 6, "SETUID": 7, "SETPCAP": 8},
    **{"NET_BIND_SERVICE": 10, "NET_RAW": 13, "SYS_CHROOT": 18, "MKNOD": 27, "AUDIT_WRITE": 29, "SETFCAP": 31},
}
"""What root may do in a container by default, with the numbers of capabilities(7)."""
GRANTABLE = {**CAPABILITIES, "NET_ADMIN": 12}
"""What it may do at most, on a private network."""

SYSTEM = ("/bin", "/etc", "/gnu", "/lib", "/lib32", "/lib64", "/libx32", "/nix", "/sbin", "/usr")
"""The folders of the machine that a container of a built-in image sees. Any other may hold the user's files."""
DEVICES = ("null", "zero", "full", "random", "urandom", "tty")

SHARED_MEMORY = "/dev/shm"
"""The first bind with this target is the folder that the containers of a pod share as their memory."""
SHARED_MEMORY_BYTES = 64 << 20
"""containerd gives a pod so much."""


def is_within(path: str, folders: Iterable[str]) -> bool:
    return any(path == folder or path.startswith(f"{folder}/") for folder in folders)


@dataclass(frozen=True, slots=True)
class Confinement:
    """The real paths that a container without namespaces may use: it reads `shown` except for the folders `hidden`
    and the `secrets` in /etc, as all do. `readable` and `writable` are its own."""

    shown: tuple[str, ...]
    hidden: tuple[str, ...]
    secrets: tuple[str, ...]
    readable: tuple[str, ...]
    writable: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Tmpfs:
    """A file system in memory that takes the place of the folder `volume`. A `size` of 0 sets no limit of its own."""

    volume: str
    size: int


@dataclass(frozen=True, slots=True)
class Served:
    """The server that listens in `folder` has a volume's `source`, and gives it to this container. That is a file
    server, unless the source lies in a `tmpfs`."""

    folder: str
    source: bytes
    pod: str
    container: str
    tmpfs: Tmpfs | None = None


@dataclass(frozen=True, slots=True)
class Bind:
    """A file or folder of the machine that appears at `target` in the container. The fork server sets `served`.

    With `layers`, the lowest first, `source` is a path without links in the image that they make."""

    source: str
    target: str
    read_only: bool = False
    served: Served | None = None
    layers: tuple[str, ...] = ()

    @property
    def is_tracked(self) -> bool:
        return self.served is not None and self.served.tmpfs is None


@dataclass(frozen=True, slots=True)
class Sandbox:
    """A new container, which writes into `upper` and uses the empty folder `work` on the same file system.

    Its root is a stack of `layers`, the lowest first, or without any the machine's SYSTEM. Of that it does not see the
    paths in `hidden`, and it also sees the files, folders and links in `shown`. `user` is USER[:GROUP], by
    name or number. Without a `network` it shares the machine's."""

    upper: str
    work: str
    layers: tuple[str, ...] = ()
    hidden: tuple[str, ...] = ()
    shown: tuple[str, ...] = ()
    binds: tuple[Bind, ...] = ()
    hostname: str = "container"
    user: str = "0"
    capabilities: tuple[str, ...] = tuple(CAPABILITIES)
    read_only: bool = False
    network: PodNetwork | None = None
    sysctls: tuple[tuple[str, str], ...] = ()
    """The parameters of its pod's IPC namespace, each with its value."""
    own_volumes: tuple[str, ...] = ()
    """The paths of its root that are mounts of their own, and so stay writable: the VOLUMEs of its image."""

    @property
    def rules_network(self) -> bool:
        """Whether its capabilities hold for its pod's network. For that it has to stay in the user namespace that owns
        the network, where only root exists."""
        is_own = self.network is not None and self.network.ip != self.network.node_ip
        return is_own and set(self.user.split(":")) <= {"0", "root"}

    @classmethod
    def from_data(cls, data: Mapping[str, Any]) -> Sandbox:
        """Reads what `dataclasses.asdict` has made. Raises KeyError or TypeError if the data is malformed."""
        fields: dict[str, Any] = {name: tuple(v) if isinstance(v, list) else v for name, v in data.items()}
        network = PodNetwork.from_data(data["network"]) if data.get("network") else None
        binds = tuple(Bind(**{**bind, "layers": tuple(bind.get("layers", ()))}) for bind in data["binds"])
        sysctls = tuple(map(tuple, data.get("sysctls", ())))
        return cls(**{**fields, "binds": binds, "network": network, "sysctls": sysctls})
