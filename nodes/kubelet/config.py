"""The kubelet's configuration."""

from dataclasses import dataclass, field
from typing import Any

from cluster.api.version import RELEASE
from cluster.base.errors import UsageError
from cluster.config.spec import UNSAFE_SYSCTLS, WORKER_CAPACITY, Timing
from nodes.runtime.image_pull import ImageSource

RUNTIMES = ("container", "process", "simulated")


@dataclass(frozen=True, slots=True)
class Config:
    """`stages`: image to behaviour, see `nodes/runtime/simulated/stages.py` (simulated runtime). `root`: the folder for
    containers, volumes and logs; `container_socket`: the fork server's (real pods). `capacity`: quantities as in
    a Node, e.g. {"cpu": "4", "memory": "8Gi", "pods": "110"}. `taints`: as in a Node's spec."""

    apiservers: tuple[str, ...]
    timing: Timing
    node: str
    node_ip: str
    pod_cidr: str
    runtime: str = "simulated"
    zone: str = ""
    labels: dict[str, str] = field(default_factory=dict)
    taints: tuple[dict[str, Any], ...] = ()
    capacity: dict[str, str] = field(default_factory=lambda: dict(WORKER_CAPACITY))
    container_socket: str = ""
    root: str = ""
    stages: dict[str, Any] = field(default_factory=dict)
    service_links: bool = True
    """Set {SVC}_SERVICE_HOST and the like in containers (one watch of all Services)."""
    version: str = ""
    """What the node reports; by default the apiserver's release, marked if its containers are simulated."""
    images: ImageSource = field(default_factory=ImageSource)
    cluster_dns: str = ""
    packed: bool = False
    """Whether it is one of many kubelets in a process. Its cache then shares equal parts with theirs, and the volume
    with a pod's token stays empty, because no simulated container reads it."""
    report_delay: float = 0.0
    """Seconds for which an Event waits for further ones, and the status of a starting pod for that of a running one."""
    allowed_unsafe_sysctls: str = UNSAFE_SYSCTLS
    pki: str = ""
    """The folder of the cluster's certificates. With it the kubelet serves HTTPS."""
    settings: dict[str, Any] = field(default_factory=dict)
    """Fields of a KubeletConfiguration, which `cluster/api/kubelet_settings.py` reads."""
    first_labels: dict[str, str] = field(default_factory=dict)
    """Like the `taints`, and unlike the `labels`, these are given only to a Node that is new."""
    has_static_pods: bool = False
    feature_gates: dict[str, bool] = field(default_factory=dict)

    def __post_init__(self) -> None:
        if not self.version:
            # Digests cover the sizes of messages: recorded runs replay only while the simulated one has 14 characters.
            object.__setattr__(self, "version", f"{RELEASE}+{'capsim' if self.runtime == 'simulated' else 'capstan'}")
        if self.runtime not in RUNTIMES:
            raise UsageError(f"unknown runtime {self.runtime!r}", place="kubelet", remedy=", ".join(RUNTIMES))
        if not self.apiservers:
            raise UsageError("apiservers is empty", place="kubelet")
        if self.runtime != "simulated" and not (self.container_socket and self.root):
            raise UsageError(f"the {self.runtime} runtime needs container_socket and root", place="kubelet")
