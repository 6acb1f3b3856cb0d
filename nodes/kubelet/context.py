"""What all parts of a running kubelet share."""

import asyncio
from collections.abc import Coroutine
from dataclasses import dataclass, field
from itertools import chain
from typing import Any

from cluster.api import meta, views
from cluster.api.kubelet_settings import KubeletSettings, settings_of
from cluster.client.client import Client
from cluster.config.address_plan import is_private
from cluster.world.host import Host
from nodes.kubelet.admit import admit, admit_ports, admit_sysctls, admit_taints, requests
from nodes.kubelet.api_cache import ApiCache
from nodes.kubelet.config import Config
from nodes.kubelet.environment import EnvironmentSources
from nodes.kubelet.eviction.pressure import Pressure
from nodes.kubelet.eviction.qos import admit_under_pressure
from nodes.kubelet.node.checkpoints import LastAddress
from nodes.kubelet.node.runtime_health import RuntimeHealth
from nodes.kubelet.node.status import allocatable_of, new_node
from nodes.kubelet.observed_state import NODE_SHUTDOWN, Instant, Object, PodFailure
from nodes.kubelet.podstate import BackoffRules
from nodes.kubelet.storage.node_disks import NodeDisks
from nodes.kubelet.storage.volume_sources import VolumeSources
from nodes.network.ipam import Pool
from nodes.runtime.interface import Runtime, VolumeStore
from nodes.runtime.simulated.volumes import SimulatedVolumes

ADDRESS_REST = 10.0
"""Seconds before another pod gets the address of a pod that has ended, if others are free."""
_SHUTTING_DOWN = PodFailure(NODE_SHUTDOWN, "Pod was rejected as the node is shutting down.")


@dataclass(slots=True)
class KubeletContext:
    """`group`: all tasks of the kubelet; an unexpected exception in one of them ends it. `node`: as last seen."""

    host: Host
    config: Config
    client: Client
    runtime: Runtime
    group: asyncio.TaskGroup
    pool: Pool
    rules: BackoffRules
    node: Object
    admitted: dict[str, dict[str, int]] = field(default_factory=dict)
    host_ports: dict[str, list[tuple[str, str, int]]] = field(default_factory=dict)
    """The ports of the node that admitted pods hold, by their uids."""
    pressure: Pressure = field(init=False, default_factory=Pressure)
    is_shutting_down: bool = field(init=False, default=False)
    static_pods: dict[str, str] = field(init=False, default_factory=dict)
    """The hosts of a master's programs, by the names of their mirror pods."""
    runtime_health: RuntimeHealth = field(init=False)
    settings: KubeletSettings = field(init=False)
    volume_store: VolumeStore = field(init=False)
    cache: ApiCache = field(init=False)
    volume_sources: VolumeSources = field(init=False)
    disks: NodeDisks = field(init=False)
    started_at: float = field(init=False)
    """When this kubelet began (monotonic)."""
    _last_address: LastAddress = field(init=False)

    def __post_init__(self) -> None:
        self.started_at = self.host.clock.monotonic()
        self.runtime_health = RuntimeHealth(self.host, self.config.timing)
        self.settings = settings_of(self.config.settings, self.config.capacity)
        self._last_address = LastAddress(self.host.disk)
        self.pool.resume_after(self._last_address.saved)
        self.volume_store = _volume_store(self.config.root)
        self.cache = ApiCache(self.client, self.config, self.group)
        self.volume_sources = VolumeSources(self.client, self.host.clock)
        self.disks = NodeDisks(self.host, self.config, self.client, self.volume_store)

    @classmethod
    def of(
        cls, host: Host, config: Config, client: Client, runtime: Runtime, group: asyncio.TaskGroup
    ) -> KubeletContext:
        pool = Pool(config.pod_cidr, ADDRESS_REST, gateway=is_private(config.node_ip))
        return cls(host, config, client, runtime, group, pool, BackoffRules.of(config.timing), new_node(config))

    def instant(self) -> Instant:
        return Instant(self.host.clock.monotonic(), self.host.clock.now())

    def spawn(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        return self.group.create_task(work)

    def emit(self, pod: Object, type: str, reason: str, message: str) -> None:
        self.client.event(pod, type, reason, message)

    def environment_sources(
        self, ip: str, sources: dict[tuple[str, str], Object], services: list[Object]
    ) -> EnvironmentSources:
        config = self.config
        return EnvironmentSources(sources, services, config.node, config.node_ip, ip, allocatable_of(config))

    def admit(self, pod: Object, *, known: bool) -> PodFailure | None:
        """Admit the pod, or return why not. `known`: it is admitted already, and only its requests have changed."""
        uid = meta.uid_of(pod)
        if not known:
            verdict = (
                admit_under_pressure(pod, self.pressure.conditions)
                or admit_sysctls(pod, self.config.allowed_unsafe_sysctls)
                or admit(pod, self.admitted.values(), allocatable_of(self.config, self.node), self.node)
                or admit_ports(pod, chain.from_iterable(self.host_ports.values()))
                or admit_taints(pod, self.node)
                or (_SHUTTING_DOWN if self.is_shutting_down else None)
            )
            if verdict is not None:
                return verdict
        self.admitted[uid] = requests(pod)
        if ports := views.host_ports(pod):
            self.host_ports[uid] = ports
        return None

    def new_address(self, uid: str) -> str:
        """Returns the address of a pod's new sandbox, and frees its old one. Raises StatusError if none is free."""
        now = self.host.clock.monotonic()
        self.pool.release(uid, now)
        if self.host.is_disabled("address-allocation") and (taken := self.pool.held()):
            return next(iter(taken.values()))
        ip = self.pool.allocate(uid, now)
        if not self.config.packed:  # thousands of nodes would each sync a file for every pod
            self.spawn(self._last_address.save(ip))
        return ip

    def release(self, uid: str) -> None:
        """Free the pod's resources, its address and its watches."""
        self.cache.unregister(uid)
        self.admitted.pop(uid, None)
        self.host_ports.pop(uid, None)
        self.pool.release(uid, self.host.clock.monotonic())


def _volume_store(root: str) -> VolumeStore:
    if not root:
        return SimulatedVolumes()
    from nodes.runtime.volume_folders import VolumeFolders  # the simulator has no folders

    return VolumeFolders(root)
