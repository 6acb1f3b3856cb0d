"""A simulated cluster for tests, with an administrator's client and a log of watch events.

`run_scenario` boots it, runs a test's scenario, and checks at the end what holds in every run.
"""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import yaml

from capstan.checkers.kubernetes.scheduling import find_rebound_pods
from capstan.execution.cluster_hosts import connect_client, start_cluster_hosts, wait_nodes_ready
from cluster.api.coordination.holder import holder_of
from cluster.api.meta import condition, controller_of, deleting, key_of, name_of, revision_of, uid_of
from cluster.api.views import pod_node, pod_ready, pod_terminal
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.bus.wire import unpack
from cluster.client.client import Client
from cluster.config.spec import PROFILES, ClusterSpec, Timing
from cluster.sim import SimWorld
from cluster.topology import members, worker_hosts, workers
from nodes.runtime.interface import BOOT_FILE, ContainerKey
from store.client.client import StoreClient
from tests.capstan.checkers.invariants import find_duplicate_daemon_pods, find_duplicate_leaders
from tests.scenarios.event_log import EventLog

Object = dict[str, Any]

MANIFESTS = Path(__file__).resolve().parents[2] / "scenarios" / "manifests"
FOLLOWED = (
    "Node",
    "Pod",
    "ReplicaSet",
    "Deployment",
    "DaemonSet",
    "Service",
    "Endpoints",
    "EndpointSlice",
    "Event",
)
NGINX = {"app": "nginx"}
STEADY = replace(PROFILES["fast"], leader_lease=7.5, leader_renew_deadline=5.0, leader_retry=1.0)
"""The profile `fast` for runs in which no leader is lost. Leaders renew their Leases ten times less often, and those
renewals are most of the work of an idle cluster."""


def manifest(name: str) -> list[Object]:
    """The objects of scenarios/manifests/NAME.yaml, by default in the namespace default."""
    loaded = [obj for obj in yaml.safe_load_all((MANIFESTS / f"{name}.yaml").read_text()) if obj]
    for obj in loaded:
        obj["metadata"].setdefault("namespace", "default")
    return loaded


class Cluster:
    """`event_log`: all watch events since the boot."""

    def __init__(self, world: SimWorld, spec: ClusterSpec) -> None:
        self.world = world
        self.spec = spec
        self.client: Client
        self.event_log: EventLog
        self._store_client: StoreClient

    async def boot(self) -> None:
        await start_cluster_hosts(self.world, self.spec)
        self.client = await connect_client(self.world, self.spec)
        self._store_client = StoreClient(Rpc(await self.world.join("scout", "client")), members(self.spec))
        await wait_nodes_ready(self.client, workers(self.spec))
        self.event_log = EventLog(self.client)
        await self.event_log.follow(*FOLLOWED)

    def check_invariants(self) -> None:
        """Assert what holds in every run."""
        pods = [{"type": e.type, "object": e.object} for e in self.event_log.events if e.kind == "Pod"]
        found = [
            *find_duplicate_leaders(self.world.network.records),
            *find_rebound_pods(pods),
            *find_duplicate_daemon_pods(pods),
        ]
        problems = [*map(str, found), *self.event_log.violations]
        assert not problems, "\n".join(problems)

    # ── acting ───────────────────────────────────────────────────────────────────────────────────────────────

    async def apply(self, name: str, **spec: Any) -> None:
        """Create the objects of a manifest. `spec` overrides fields of the first one's spec."""
        objects = manifest(name)
        objects[0]["spec"].update(spec)
        for obj in objects:
            await self.wait_until_seen(await self.client.create(obj))

    async def patch(self, kind: str, name: str, patch: Any, **options: Any) -> None:
        """A strategic merge patch by default. Returns when the event log has the change."""
        answer = await self.client.patch(kind, name, patch, **{"namespace": "default", "type": "strategic", **options})
        await self.wait_until_seen(answer)

    async def scale(self, kind: str, name: str, replicas: int) -> None:
        await self.patch(kind, name, {"spec": {"replicas": replicas}})

    async def wait_until_seen(self, obj: Object) -> None:
        """Wait until the event log has this version of the object, or a later one."""

        def caught_up() -> bool:
            found = self.event_log.one(obj["kind"], key_of(obj))
            return found is not None and revision_of(found) >= revision_of(obj)

        await self.until(caught_up, f"{obj['kind']} {key_of(obj)} as written is seen", within=30.0)

    async def set_image(self, kind: str, name: str, container: str, image: str, namespace: str = "default") -> None:
        containers = [{"name": container, "image": image}]
        await self.patch(kind, name, {"spec": {"template": {"spec": {"containers": containers}}}}, namespace=namespace)

    async def retry(self, action: Callable[[], Awaitable[Any]]) -> Any:
        """Repeat the request while the cluster answers with a 5xx error."""
        while True:
            try:
                return await action()
            except StatusError as error:
                if error.code < 500:
                    raise

    async def join(self, machine: str) -> None:
        for placement in worker_hosts(self.spec, machine):
            await self.world.start(placement.name, placement.machine, placement.spec)

    async def leave(self, machine: str) -> None:
        """Power the machine off for good, and delete its Node."""
        await self.world.poweroff(machine)
        for placement in worker_hosts(self.spec, machine):
            await self.world.remove(placement.name)
        await self.client.delete("Node", machine)

    # ── looking ──────────────────────────────────────────────────────────────────────────────────────────────

    async def until(self, holds: Callable[[], Any], what: str, within: float = 60.0) -> None:
        await self.event_log.until(holds, within, what)

    def get(self, kind: str, name: str, namespace: str = "default") -> Object:
        """The last known version. AssertionError if there is no such object."""
        found = self.event_log.one(kind, f"{namespace}/{name}" if namespace else name)
        assert found is not None, f"there is no {kind} {namespace}/{name}"
        return found

    def pods(self, labels: Mapping[str, str] = NGINX, namespace: str = "") -> list[Object]:
        """Pods that have not terminated and are not being deleted."""
        found = self.event_log.kind("Pod", dict(labels), namespace)
        return [pod for pod in found if not deleting(pod) and not pod_terminal(pod)]

    def ready_pods(self, labels: Mapping[str, str] = NGINX) -> list[Object]:
        return [pod for pod in self.pods(labels) if pod_ready(pod)]

    def settled(self, labels: Mapping[str, str], count: int) -> bool:
        """Whether there are exactly `count` pods with these labels, all of them ready."""
        return len(self.ready_pods(labels)) == count == len(self.event_log.kind("Pod", dict(labels)))

    def rolled_out(self, name: str = "nginx") -> bool:
        """Like `kubectl rollout status`."""
        obj = self.get("Deployment", name)
        status, wanted = obj.get("status", {}), obj["spec"]["replicas"]
        names = ("replicas", "updatedReplicas", "readyReplicas", "availableReplicas")
        counted = [status.get(field, 0) for field in names]
        return status.get("observedGeneration") == obj["metadata"]["generation"] and counted == [wanted] * 4

    def addresses(self, service: str = "nginx", namespace: str = "default") -> list[str]:
        """Ready addresses of the Service's slices, sorted."""
        slices = self.event_log.kind("EndpointSlice", {"kubernetes.io/service-name": service}, namespace)
        entries = [e for item in slices for e in item.get("endpoints") or []]
        return sorted(a for e in entries if e["conditions"]["ready"] for a in e["addresses"])

    def said(self, reason: str) -> list[str]:
        """Messages of all Events with this reason."""
        return [e["message"] for e in self.event_log.kind("Event") if e["reason"] == reason]

    def node_status(self, name: str) -> str:
        return str((condition(self.get("Node", name, ""), "Ready") or {}).get("status"))

    def containers(self, machine: str) -> list[str]:
        """Uids of the pods that have a running container on this machine, according to its disk."""
        files = self.world.disk_state(f"kubelet-{machine.rpartition('-')[2]}").files
        found = []
        for name, file in files.items():
            if name.startswith("containers/") and name != BOOT_FILE:
                id, _, _, _, _, termed, killed, *_ = unpack(bytes(file.data))
                if termed is None and killed is None:
                    found.append(ContainerKey.parse(id).pod)
        return sorted(found)

    def orphans(self) -> list[str]:
        """Pods whose controller does not exist."""
        known = {uid_of(o) for kind in ("ReplicaSet", "DaemonSet") for o in self.event_log.kind(kind)}
        pods = self.event_log.kind("Pod")
        return [key_of(p) for p in pods if (owner := controller_of(p)) is not None and owner["uid"] not in known]

    def placed(self, labels: Mapping[str, str] = NGINX) -> list[str]:
        return sorted(pod_node(pod) for pod in self.pods(labels))

    async def lease(self, name: str, namespace: str = "kube-system") -> Object:
        """Read a Lease. The event log does not follow them, because they change all the time."""
        return dict(await self.retry(lambda: self.client.get("Lease", name, namespace)))

    async def holder(self, lease: str) -> str:
        """The holder of a Lease such as "kube-scheduler"."""
        return holder_of(await self.lease(lease))

    async def store_leader(self) -> str:
        for member in members(self.spec):
            try:
                if (await self._store_client.status(member, timeout=0.2)).role == "leader":
                    return member
            except StatusError:
                continue
        return ""

    def names(self, labels: Mapping[str, str] = NGINX) -> list[str]:
        return [name_of(pod) for pod in self.pods(labels)]


Scenario = Callable[[Cluster], Awaitable[None]]


def run_scenario(scenario: Scenario, seed: int = 0, profile: str = "fast", **shape: Any) -> None:
    """Boot a cluster with 3 masters and 3 workers (or another `shape`), run the scenario, and check the invariants."""
    _run(scenario, seed, ClusterSpec(profile=profile, timing=PROFILES[profile], runtime="simulated", **shape))


def run_steady(scenario: Scenario, seed: int = 0, **shape: Any) -> None:
    """Like `run_scenario`, but cheaper, for a scenario that leaves the leaders alone: see `STEADY`."""
    run_with_timing(scenario, STEADY, seed, **shape)


def run_with_timing(scenario: Scenario, timing: Timing, seed: int = 0, **shape: Any) -> None:
    _run(scenario, seed, ClusterSpec(profile="fast", timing=timing, runtime="simulated", **shape))


def _run(scenario: Scenario, seed: int, spec: ClusterSpec) -> None:
    with SimWorld(seed) as world:
        cluster = Cluster(world, spec)

        async def boot_and_run() -> None:
            await cluster.boot()
            await scenario(cluster)
            cluster.check_invariants()

        world.run(boot_and_run())
