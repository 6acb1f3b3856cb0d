"""The configuration of an apiserver."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from ipaddress import IPv4Network
from typing import Any

from cluster.apiserver.auth.config import AuthConfig
from cluster.apiserver.storage.encryption import EncryptionConfig
from cluster.apiserver.storage.watch_cache import WINDOW_BYTES
from cluster.base.errors import UsageError
from cluster.config.spec import Etcd, Timing
from cluster.world.host import Address

HTTP_OVER_BUS, HTTP_INPUT = "http.request", "http.input"
"""The kinds of messages by which an apiserver without sockets gets requests of HTTP (`rest/over_bus.py`)."""


@dataclass(frozen=True, slots=True)
class HttpsConfig:
    """Where the HTTPS API listens, and its certificate. Files are PEM. Real processes only."""

    address: str
    port: int = 6443
    cert: str = ""
    key: str = ""
    client_ca: str = ""
    """The authority that signs client certificates."""


@dataclass(frozen=True, slots=True)
class CapacityConfig:
    """A limit for the requests on the bus (`capacity.py`). Those of the hosts in `exempt` neither wait nor count."""

    objects_per_second: float
    workload_seats: int
    exempt: tuple[Address, ...] = ()
    level_seats: Mapping[str, int] = field(default_factory=dict)
    """The seats of further priority levels, which a list chooses by their names."""


@dataclass(frozen=True, slots=True)
class Config:
    store: tuple[Address, ...]
    """The store's members."""
    prefer: Address = ""
    """The member on this machine: watched first."""
    engine: str = "raft"
    etcd: Etcd | None = None
    """With engine etcd: where it is."""
    timing: Timing = field(default_factory=Timing)
    service_cidr: str = "127.77.240.0/20"
    """Services' addresses are drawn from here; the first is default/kubernetes."""
    first_node_port: int = 30000
    last_node_port: int = 32767
    window: int = 1000
    """Events kept per kind, for watches that resume and pages of older lists."""
    event_ttl: float = 3600.0
    """Seconds after which an Event that has not changed is deleted."""
    https: HttpsConfig | None = None
    """None: requests come over the bus only."""
    advertise: str = ""
    """The address at which pods find the HTTPS API, behind the Service default/kubernetes; "" for none."""
    access: AuthConfig | None = None
    """Authentication and RBAC of the HTTPS API; None: client certificates only, and no roles."""
    encryption: EncryptionConfig | None = None
    """What is encrypted in the store, and with which keys; None: nothing is."""
    audit: dict[str, Any] | None = None
    """The audit log's policy (audit.k8s.io/v1); None: there is no log."""
    disable_admission: tuple[str, ...] = ("ServiceAccount",)
    """Names of admission plugins that are off (Kubernetes: --disable-admission-plugins)."""
    trace: bool = False
    """Whether each write is noted in the journal, with the request that caused it."""
    window_bytes: int = WINDOW_BYTES
    """Bytes of stored objects in the `window` of one kind."""
    window_seconds: float = 0.0
    """Changes younger than this are kept beyond `window`, within `window_bytes`."""
    private_network: tuple[str, ...] = ()
    """On a private pod network, the fork server's socket and this machine's address there."""
    container_socket: str = ""
    """The fork server's socket on the pod network `loopback`. Without either, no call leads into the cluster."""
    pki: str = ""
    """The folder with the certificates that it presents to kubelets and to aggregated servers."""
    stacked: bool = False
    """Whether it serves only while `prefer` answers and has a leader, as under kubeadm."""
    reconcile_endpoints: bool = False
    """Whether `advertise` is its own address, which is an endpoint only while it can use the store."""
    capacity: CapacityConfig | None = None

    def __post_init__(self) -> None:
        try:
            addresses = IPv4Network(self.service_cidr).num_addresses
        except ValueError as error:
            raise UsageError(str(error), place="apiserver.service_cidr", remedy="for example 127.77.240.0/20") from None
        checks = (
            (bool(self.store), "store", "at least one member"),
            (self.window >= 1, "window", "at least 1"),
            (self.window_bytes >= 1, "window_bytes", "at least 1"),
            (1 <= self.first_node_port <= self.last_node_port <= 65535, "first_node_port", "a range within 1 to 65535"),
            (addresses >= 8, "service_cidr", "at least 8 addresses"),
            (self.event_ttl > 0, "event_ttl", "more than 0 seconds"),
        )
        for holds, name, right in checks:
            if not holds:
                raise UsageError(f"{name}={getattr(self, name)!r} is not possible", place="apiserver", remedy=right)
