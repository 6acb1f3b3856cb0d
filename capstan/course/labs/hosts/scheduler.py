"""Runs the scheduler with a student's choice of nodes (lab 8).

Ours keeps the queue, the Lease, the binds and the volumes. The student's code sees pods and nodes as the lab describes
them. A node that only a rule outside of the lab excludes, such as memory or affinity, has a taint for that one call.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from capstan.course.labs.hosts.seam import Seam, Seams
from capstan.course.labs.shells import Object
from capstan.course.labs.shells.scheduler import SchedulerShell
from cluster.api import meta, views
from cluster.api.scheduling.profiles import Profile
from cluster.scheduler import component
from cluster.scheduler.cycle import ScheduleResult, SchedulingCycle
from cluster.scheduler.infos import PodInfo
from cluster.scheduler.preemption import fit_error
from cluster.world.host import Host

EXCLUDED = {"key": "capstan.dev/excluded-for-this-pod", "effect": "NoSchedule"}
_CORDON = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}
_REASONS = {
    "no-overcommit": "Insufficient cpu",
    "taints-respected": "node(s) were not Ready or had an untolerated taint",
    "placed-as-asked": "node(s) didn't match Pod's node affinity/selector",
    "ports-distinct": "node(s) didn't have free ports for the requested pod ports",
}


@dataclass(frozen=True, slots=True)
class Config:
    folders: Mapping[str, str]
    config: component.Config
    kept: Mapping[str, str] = field(default_factory=dict)


async def run(host: Host, config: Config) -> None:
    seams = Seams(host, config.folders, config.kept)
    await seams.run(component.serve(host, config.config, partial(StudentSession, seams.by_part["scheduler"])))


class StudentSession(component.LeaderSession):
    """This is a period in which the host leads. Each period starts a new instance of the student's scheduler."""

    def __init__(self, seam: Seam, host: Host, config: component.Config, *rest: Any) -> None:
        super().__init__(host, config, *rest)
        self.student = StudentScheduler(seam, host.rng.getrandbits(32))
        self._cycles = {name: StudentCycle(self, profile) for name, profile in config.all_profiles().items()}

    def node_changed(self, old: Object | None, new: Object | None) -> None:
        super().node_changed(old, new)
        if (old or new) and self.student.node_changed(meta.name_of(new or old or {}), new):
            self.cluster_changed()

    def pod_changed(self, old: Object | None, new: Object | None) -> None:
        super().pod_changed(old, new)
        if old or new:
            self.student.pod_changed(meta.key_of(new or old or {}), new)

    def _undo(self, info: PodInfo) -> None:
        self.student.forget(info.key, info.uid)
        super()._undo(info)


class StudentCycle(SchedulingCycle):
    def __init__(self, session: StudentSession, profile: Profile) -> None:
        super().__init__(session.snapshot, session.host.rng, profile)
        self._student, self._client = session.student, session.client

    def schedule(self, pod: PodInfo) -> ScheduleResult:
        nodes, student, check = self._snapshot.nodes, self._student, self.filters(pod)
        obj = dict(pod.obj)
        student.pod_changed(pod.key, obj)
        in_lab = {name: [_REASONS[rule] for rule, _ in student.objections(pod.key, name)] for name in nodes}
        outside = {name: why for name, node in nodes.items() if not in_lab[name] and (why := check(node))}
        if name := student.schedule(pod.key, list(outside)):
            if wishes := ", ".join(_preferences(obj)):
                text = f"{student.title} has chosen the node without regard to {wishes}"
                self._client.event(obj, "Warning", "NotInLab", text, source="default-scheduler")
            return self._chosen(nodes[name], 1, check)
        rejected = {name: outside.get(name) or tuple(in_lab[name][:1]) for name in nodes}
        counts = Counter(reason for reasons in rejected.values() for reason in reasons)
        message = f"{fit_error(len(nodes), counts)} {student.title} preempts no pods."
        return ScheduleResult("", message, rejected=rejected, check=check)


def _preferences(pod: Object) -> Iterator[str]:
    for name, terms in (pod["spec"].get("affinity") or {}).items():
        if (terms or {}).get("preferredDuringSchedulingIgnoredDuringExecution"):
            yield f"the preferred {name}"
    for spread in pod["spec"].get("topologySpreadConstraints") or ():
        if spread.get("whenUnsatisfiable") == "ScheduleAnyway":
            yield f"the preferred spread over {spread.get('topologyKey')}"


class StudentScheduler:
    """Shows pods and nodes to the student's scheduler, and judges its choices by what it has seen."""

    def __init__(self, seam: Seam, seed: int) -> None:
        self.title = seam.code.title
        self._seam, self._shell = seam, SchedulerShell(seam.load)
        self._reserved = seam.code.parameters.get("reserved_millicores", 0)
        self._nodes: dict[str, Object] = {}
        self._pods: dict[str, Object] = {}
        self._taints: dict[str, views.Taint] = {}
        """This holds the real taints by the key under which they are shown."""
        self._places: dict[str, str] = {}
        """This holds the node of each pod that is bound or assumed."""
        seam.ask(self._shell.boot, seed)

    def node_changed(self, name: str, node: Object | None) -> bool:
        """Returns whether the node looks different now. A deleted node stays, and is not Ready."""
        real = [*views.taints(node or {}), *[_CORDON] * views.node_unschedulable(node or {})]
        # The lab compares keys alone, so the key says all that a toleration could tell apart.
        taints = {
            f"{t['key']}={t.get('value', '')}:{t['effect']}": t for t in real if t["effect"] != "PreferNoSchedule"
        }
        self._taints |= taints
        ready = {"type": "Ready", "status": "True" if node and views.node_ready(node) else "Unknown"}
        cpu = views.node_allocatable(node or {}).get("cpu", 0)
        shown = {
            "kind": "Node",
            "metadata": {"name": name, "labels": dict(meta.labels_of(node)) if node else {}},
            "spec": {"taints": [{"key": key, "effect": "NoSchedule"} for key in taints]},
            "status": {"allocatable": {"cpu": f"{cpu}m"}, "conditions": [ready]},
        }
        return self._show_node(name, shown)

    def _show_node(self, name: str, shown: Object) -> bool:
        old, self._nodes[name] = self._nodes.get(name), shown
        if old != shown:
            self._seam.ask(self._shell.node, old, shown)
        return old != shown

    def pod_changed(self, key: str, pod: Object | None) -> None:
        old, new = self._pods.get(key), self._shown_pod(pod) if pod and not views.pod_terminal(pod) else None
        if old and (not new or meta.uid_of(new) != meta.uid_of(old)):
            del self._pods[key]
            self._places.pop(key, None)
            self._seam.ask(self._shell.pod, old, None)
            old = None
        if new and new != old:
            if node := views.pod_node(new):
                if self._places.get(key, node) != node:  # another scheduler was faster than the assumed bind
                    self.forget(key, meta.uid_of(new))
                self._places[key] = node
                if node not in self._nodes:  # in the lab a node is reported before its pods
                    self.node_changed(node, None)
            self._pods[key] = new
            self._seam.ask(self._shell.pod, old, new)

    def _shown_pod(self, pod: Object) -> Object:
        """Returns the pod with one container that has all of its CPU and host ports."""
        container = {
            "resources": {"requests": {"cpu": f"{views.reserved_requests(pod).get('cpu', 0)}m"}},
            "ports": [{"hostPort": port} for port in sorted({port for _, _, port in views.host_ports(pod)})],
        }
        tolerated = [key for key, t in self._taints.items() if not views.untolerated_taint([t], views.tolerations(pod))]
        spec = {
            "containers": [container],
            "tolerations": [{"key": key, "operator": "Exists"} for key in tolerated],
            "nodeSelector": pod["spec"].get("nodeSelector") or {},
            **({"nodeName": node} if (node := views.pod_node(pod)) else {}),
        }
        own = {
            name: pod["metadata"][name] for name in ("uid", "namespace", "deletionTimestamp") if name in pod["metadata"]
        }
        status = {"phase": "Running" if node else "Pending"}
        name = f"{meta.key_of(pod)}/{meta.uid_of(pod)}"  # in the lab no name is ever used twice
        return {"kind": "Pod", "metadata": {"name": name, **own}, "spec": spec, "status": status}

    def schedule(self, key: str, excluded: list[str]) -> str:
        """Returns the node that the student's code has chosen and assumed, or ""."""
        if not self._nodes:
            return ""
        before = {name: self._nodes[name] for name in excluded}
        for name, node in before.items():
            self._show_node(name, {**node, "spec": {"taints": [*node["spec"]["taints"], EXCLUDED]}})
        chosen = self._seam.ask(self._shell.schedule, self._pods[key]) or ""
        self._judge(key, chosen)
        if chosen:
            self._places[key] = chosen
        for name, node in before.items():
            self._show_node(name, node)
        return chosen

    def forget(self, key: str, uid: str) -> None:
        pod = self._pods.get(key)
        if pod and meta.uid_of(pod) == uid and not views.pod_node(pod) and self._places.pop(key, None):
            self._seam.ask(self._shell.forget, pod)

    def _judge(self, key: str, chosen: str) -> None:
        if not chosen:
            if fitting := ", ".join(name for name in self._nodes if not any(self.objections(key, name))):
                text = f"found no node for {key} ({_cpu(self._pods[key])}m), which fits on {fitting}"
                self._seam.broken("scheduled-if-it-fits", text, f"{key} stays Pending")
        elif chosen not in self._nodes:
            self._seam.nonsense(f"there is no node {chosen!r}")
        else:
            for rule, why in self.objections(key, chosen):
                self._seam.broken(rule, f"put {key} on {chosen}, {why}")

    def objections(self, key: str, name: str) -> Iterator[tuple[str, str]]:
        """Yields each rule of the lab that keeps the pod from the node, with the end of a sentence."""
        pod, node = self._pods[key], self._nodes[name]
        there = {other: self._pods[other] for other, place in self._places.items() if place == name and other != key}
        if not views.node_ready(node):
            yield "taints-respected", "which is not Ready"
        if taint := views.untolerated_taint(views.taints(node), views.tolerations(pod)):
            yield "taints-respected", f"whose taint {taint['key']} it does not tolerate"
        if lacking := pod["spec"]["nodeSelector"].items() - meta.labels_of(node).items():
            yield "placed-as-asked", f"which lacks the labels {dict(sorted(lacking))}"
        for other in there:
            if taken := {*views.host_ports(pod)} & {*views.host_ports(there[other])}:
                yield "ports-distinct", f"where {other} has port {min(taken)[2]}"
        left = views.node_allocatable(node)["cpu"] - self._reserved - sum(map(_cpu, there.values()))
        if _cpu(pod) > left:
            taken_by = f"the reserve of {self._reserved}m and its pods"
            yield "no-overcommit", f"which has {left}m left beside {taken_by}, while the pod requests {_cpu(pod)}m"


def _cpu(shown: Object) -> int:
    return int(shown["spec"]["containers"][0]["resources"]["requests"]["cpu"][:-1])
