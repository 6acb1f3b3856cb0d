"""What a container is to look like. The kubelet sends it to the fork server as plain data."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from cluster._world.proc.netns.client import PodNetwork

CAPABILITIES = {
    **{"CHOWN": 0, "DAC_OVERRIDE": 1, "FOWNER": 3, "FSETID": 4, "KILL": 5, "SETGID": 6, "SETUID": 7, "SETPCAP": 8},
    **{"NET_BIND_SERVICE": 10, "NET_RAW": 13, "SYS_CHROOT": 18, "MKNOD": 27, "AUDIT_WRITE": 29, "SETFCAP": 31},
}
"""What root may do in a container by default, with the numbers of capabilities(7)."""
GRANTABLE = {**CAPABILITIES, "NET_ADMIN": 12}
"""What it may do at most, on a private network."""

SHARED_MEMORY = "/dev/shm"
"""The first bind with this target is the folder that the containers of a pod share as their memory."""


@dataclass(frozen=True, slots=True)
class Served:
    """The file server that listens in `folder` has a volume's `source`, and gives it to this container."""

    folder: str
    source: bytes
    pod: str
    container: str


@dataclass(frozen=True, slots=True)
class Bind:
    """A file or folder of the machine that appears at `target` in the container. The fork server sets `served`."""

    source: str
    target: str
    read_only: bool = False
    served: Served | None = None


@dataclass(frozen=True, slots=True)
class Sandbox:
    """A new container, which writes into `upper` and uses the empty folder `work` on the same file system.

    Its root is a stack of `layers`, the lowest first, or without any the machine's files. Of those it does not see the
    paths in `hidden`, and it sees those in `shown` even if they lie below /tmp or /run. `user` is USER[:GROUP], by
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
        return cls(**{**fields, "binds": tuple(Bind(**bind) for bind in data["binds"]), "network": network})
