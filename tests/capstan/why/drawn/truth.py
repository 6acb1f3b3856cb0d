"""Says which subjects are certainly not well, from the simulator's hosts and machines and from the store's disk.

It sends no message and lets no time pass, so it changes no run and needs no quorum. A subject that it does not name
may still be in trouble: an isolated kubelet, for example, counts only once its node is NotReady."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace

import capstan
from capstan.scenario.targets.target import LEASES
from capstan.why.gathering.objects_on_disk import objects_on_disk, space_on_disk
from cluster.api.meta import Object
from cluster.bus.wire import unpack
from cluster.sim.read_only_disk import ReadOnlySimDisk
from cluster.world.host import VOLATILE
from tests.capstan.why.drawn.application import COMPANIONS, WORKLOADS
from tests.capstan.why.drawn.harmless import UNUSED
from tests.capstan.why.planted.application import Ref, condition, is_ready

_NOT_OF_THE_APPLICATION = ("default", "kubernetes", "kube-root-ca.crt", UNUSED)


@dataclass(frozen=True)
class Moment:
    """All subjects at a `time` of the cluster's clock. `troubled` has a reason for each that is certainly not well.

    `conditions` says for hosts, machines, nodes and pods whether each condition of a `Claim` holds, and leaves out
    those that are not known. `taints` has each node's keys, and `ended` the IDs that `faults` lists no longer."""

    time: float
    subjects: tuple[str, ...]
    troubled: Mapping[str, str]
    conditions: Mapping[str, Mapping[str, bool]]
    taints: Mapping[str, frozenset[str]]
    ended: frozenset[str] = frozenset()

    def settled_since(self, earlier: Moment) -> Moment:
        """Leaves out the conditions that have only just changed, which no component need have noticed."""
        conditions = {
            subject: dict(own.items() & earlier.conditions.get(subject, {}).items())
            for subject, own in self.conditions.items()
        }
        return replace(self, conditions=conditions)


def look(cluster: capstan.Cluster, namespace: str) -> Moment:
    truth = _Truth(cluster, namespace)
    reasons = dict(truth.reasons())
    troubled = {subject: reason for subject, reason in reasons.items() if reason}
    return Moment(cluster.time(), tuple(reasons), troubled, dict(truth.conditions()), truth.taints())


def _name(obj: Object) -> str:
    return obj["metadata"]["name"]


def _is_true(obj: Object, name: str) -> bool:
    return condition(obj, name).get("status") == "True"


def _activity(is_down: bool, is_paused: bool) -> dict[str, bool]:
    runs = not is_down and not is_paused
    return {"down": is_down, "paused": is_paused, "running": runs, "not running": not runs}


def _readiness(obj: Object) -> dict[str, bool]:
    return {"ready": is_ready(obj), "not ready": not is_ready(obj)}


class _Truth:
    """Each method that judges a subject returns the reason, which is empty if there is no certain one."""

    def __init__(self, cluster: capstan.Cluster, namespace: str) -> None:
        context = cluster._async._running.live
        world = context.world
        self._roles = world.notes("role")
        self._hosts = {name: world.network.hosts[name] for name in world.hosts()}
        self._off = world.machines_off()
        self._disk_of = lambda host: ReadOnlySimDisk(world.disk_state(host))
        space = space_on_disk(context.spec, self._roles, self._disk_of)
        read = objects_on_disk(context.spec, space, 0.0)(world.time(), None) or (lambda kind: [])
        self._leases = {_name(lease): lease for lease in read("Lease")}
        self._objects = {"Node": {_name(node): node for node in read("Node")}}
        for kind in (*WORKLOADS, *COMPANIONS):
            found = (obj for obj in read(kind) if obj["metadata"]["namespace"] == namespace)
            self._objects[kind] = {_name(obj): obj for obj in found if _name(obj) not in _NOT_OF_THE_APPLICATION}
        self._slices = [part for part in read("EndpointSlice") if part["metadata"]["namespace"] == namespace]

    def reasons(self) -> Iterator[tuple[str, str]]:
        for kind, objects in self._objects.items():
            for name, obj in objects.items():
                yield str(Ref(kind, obj["metadata"].get("namespace", ""), name)), self._object(obj)
        for name in self._hosts:
            yield name, self._host(name)
        # The machine of a worker has the name of its Node.
        for machine in sorted({host.machine.name for host in self._hosts.values()}):
            if machine.startswith("master-"):
                yield machine, "it is off" if machine in self._off else ""
        yield "leader:store", self._store_leader()
        for component in ("scheduler", "controller-manager"):
            yield f"leader:{component}", self._elected_leader(component)

    # ── conditions ───────────────────────────────────────────────────────────────────────────────────────────

    def conditions(self) -> Iterator[tuple[str, dict[str, bool]]]:
        for name, host in self._hosts.items():
            is_down = host.boot is None
            yield name, _activity(is_down, not is_down and host.boot.parked is not None) | self._leading(name)
            yield host.machine.name, {"off": host.machine.name in self._off}
        for name, node in self._objects["Node"].items():
            closed = {"cordoned": bool(node["spec"].get("unschedulable")), "tainted": bool(node["spec"].get("taints"))}
            yield f"Node/{name}", _readiness(node) | closed
        for name, pod in self._objects["Pod"].items():
            yield f"Pod/{pod['metadata']['namespace']}/{name}", _readiness(pod) | self._containers(pod)

    def taints(self) -> dict[str, frozenset[str]]:
        nodes = self._objects["Node"].items()
        return {
            f"Node/{name}": frozenset(each["key"] for each in node["spec"].get("taints", [])) for name, node in nodes
        }

    def _leading(self, host: str) -> dict[str, bool]:
        lease = self._leases.get(LEASES.get(host.rpartition("-")[0], ""))
        if lease is not None and self._runs(host):
            return {"leading": lease["spec"].get("holderIdentity", "").partition("_")[0] == host}
        roles = [data["role"] for _, _, name, _, _, data in self._roles if name == host]
        return {"leading": self._runs(host) and roles[-1:] == ["leader"]}

    def _containers(self, pod: Object) -> dict[str, bool]:
        """Reads the runtime's records of the main container. Only a kubelet that runs keeps them up to date."""
        node = pod["spec"].get("nodeName", "")
        if node in self._off:
            return _activity(True, False)
        kubelet = node.replace("worker", "kubelet")
        if not self._runs(kubelet):
            return {}
        disk, prefix = self._disk_of(kubelet), f"{pod['metadata']['uid']}/main/"
        names = [name for name in disk.names(VOLATILE + prefix) if not disk.names(name.replace(VOLATILE, "exits/"))]
        records = [unpack(disk.read(name)) for name in names]
        live = [faults for _, _, _, _, _, termed, killed, faults, *_ in records if termed is None and killed is None]
        if not live and any(record[5] is not None for record in records):
            return {}  # it may outlast the SIGTERM
        return _activity(not live, any(faults["paused"] for faults in live))

    # ── hosts and leaders ────────────────────────────────────────────────────────────────────────────────────

    def _host(self, name: str) -> str:
        boot = self._hosts[name].boot
        if boot is None:
            return "it is down"
        return "" if boot.parked is None else "it is paused"

    def _runs(self, name: str) -> bool:
        return name in self._hosts and not self._host(name)

    def _store_leader(self) -> str:
        latest = {(host, boot): data["role"] for _, _, host, boot, _, data in self._roles if host.startswith("store-")}
        for (host, boot), role in latest.items():
            if role == "leader" and self._runs(host) and boot == self._hosts[host].boots:
                return ""
        return "no running member leads"

    def _elected_leader(self, component: str) -> str:
        if LEASES[component] not in self._leases:  # no disk could be read
            return ""
        holder = self._leases[LEASES[component]]["spec"].get("holderIdentity", "").partition("_")[0]
        return "" if self._runs(holder) else "no running host holds the Lease"

    # ── objects ──────────────────────────────────────────────────────────────────────────────────────────────

    def _object(self, obj: Object) -> str:
        if obj["kind"] == "Pod":
            return self._pod(obj)
        if "deletionTimestamp" in obj["metadata"]:
            return ""
        status = obj.get("status", {})
        match obj["kind"]:
            case "Node" if _name(obj) in self._off:
                return "its machine is off"
            case "Node" if not is_ready(obj):
                return "it is not Ready"
            case "Deployment" | "StatefulSet":
                return self._shortage(obj, obj["spec"]["replicas"], status.get("updatedReplicas", 0))
            case "ReplicaSet" | "ReplicationController":
                return self._shortage(obj, obj["spec"]["replicas"])
            case "DaemonSet":
                wanted = min(status.get("desiredNumberScheduled", 0), len(self._objects["Node"]))
                return self._shortage(obj, wanted, status.get("updatedNumberScheduled", 0))
            case "Job":
                return "it has failed" if _is_true(obj, "Failed") else self._stuck_pod(obj)
            case "CronJob":
                return next(filter(None, map(self._stuck_pod, self._owned(obj, "Job"))), "")
            case "Service" if not self._has_endpoint(_name(obj)):
                return "it has no ready endpoint"
            case "Ingress":
                service = obj["spec"]["rules"][0]["http"]["paths"][0]["backend"]["service"]["name"]
                return "" if self._has_endpoint(service) else "its backend has no ready endpoint"
            case "HorizontalPodAutoscaler" if obj["spec"]["scaleTargetRef"]["name"] not in self._objects["Deployment"]:
                return "its target does not exist"
            case "PodDisruptionBudget" if status.get("currentHealthy", 0) < status.get("desiredHealthy", 0):
                return "it has fewer healthy pods than it demands"
            case "PersistentVolumeClaim" if status.get("phase") == "Lost":
                return "its volume is lost"
        return ""

    def _pod(self, pod: Object) -> str:
        phase = pod["status"]["phase"]
        if phase == "Succeeded":
            return ""
        if pod["spec"].get("nodeName") in self._off:
            return "its machine is off"
        if is_ready(pod) or "deletionTimestamp" in pod["metadata"]:
            return ""
        for container in (*pod["status"].get("initContainerStatuses", []), *pod["status"].get("containerStatuses", [])):
            if reason := container["state"].get("waiting", {}).get("reason"):
                return f"a container waits with {reason}"
        return "it is not ready" if phase == "Running" else f"it is {phase}"

    def _owned(self, owner: Object, kind: str) -> list[Object]:
        def is_owned(obj: Object) -> bool:
            return any(each["uid"] == owner["metadata"]["uid"] for each in obj["metadata"].get("ownerReferences", []))

        return list(filter(is_owned, self._objects[kind].values()))

    def _shortage(self, workload: Object, wanted: int, updated: int | None = None) -> str:
        """The pods themselves are counted, since a status is stale while its controller does not work."""
        owners = self._owned(workload, "ReplicaSet") if workload["kind"] == "Deployment" else [workload]
        pods = [pod for owner in owners for pod in self._owned(owner, "Pod")]
        ready = sum(is_ready(pod) and not self._pod(pod) for pod in pods)
        if ready < wanted:
            return f"{ready} of {wanted} pods are ready"
        return f"{updated} of {wanted} pods are updated" if updated is not None and updated < wanted else ""

    def _stuck_pod(self, job: Object) -> str:
        if _is_true(job, "Complete") or _is_true(job, "Failed"):
            return ""
        for pod in self._owned(job, "Pod"):
            inits = pod["status"].get("initContainerStatuses", [])
            if inits and pod["status"]["phase"] == "Pending" and not any(each["restartCount"] for each in inits):
                continue  # each new Job has to get through its init containers
            if pod["status"]["phase"] != "Failed" and "deletionTimestamp" not in pod["metadata"] and self._pod(pod):
                return f"pod {_name(pod)}: {self._pod(pod)}"
        return ""

    def _has_endpoint(self, service: str) -> bool:
        for part in self._slices:
            if part["metadata"]["labels"].get("kubernetes.io/service-name") == service and part.get("ports"):
                for endpoint in part.get("endpoints") or []:
                    if endpoint["conditions"]["ready"] and endpoint.get("nodeName") not in self._off:
                        return True
        return False
