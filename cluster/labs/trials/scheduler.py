"""A scheduler that decides faster than its watch reports, while binds fail, pods end slowly and nodes change."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from cluster.api import views
from cluster.api.meta import labels_of, name_of
from cluster.labs.process.client import SolutionError
from cluster.labs.shells import Object
from cluster.labs.shells.scheduler import SchedulerShell
from cluster.labs.simulation import Simulation
from cluster.labs.trials.objects import Objects

RULES = {
    "scheduled-if-it-fits": ("A pod that fits on a node gets one", "Kubernetes concepts, scheduler"),
    "no-overcommit": ("The requests of a node's pods never exceed what it offers", "Kubernetes concepts, resources"),
    "taints-respected": ("A pod goes only to a Ready node whose taints it tolerates", "Kubernetes concepts, taints"),
    "placed-as-asked": ("A pod goes only to a node with the labels it selects", "Kubernetes concepts, nodeSelector"),
    "ports-distinct": ("No two pods of a node have the same hostPort", "Kubernetes API, ContainerPort"),
}
HOST, WORKERS = "scheduler-0", [f"worker-{number}" for number in range(3)]


def _cpu(pod: Object) -> int:
    return sum(int(container["resources"]["requests"]["cpu"][:-1]) for container in pod["spec"]["containers"])


def _ports(pod: Object) -> set[int]:
    return {port["hostPort"] for container in pod["spec"]["containers"] for port in container["ports"]}


class Placement:
    """A decision is judged by what the scheduler could know: what its watch has delivered, and its own binds."""

    def __init__(self, sim: Simulation) -> None:
        self.sim, self.nodes, self.pods = sim, Objects("Node"), Objects("Pod", "default")
        self.counts = Counter({"placed": 0, "no-room": 0, "most-assumed": 0})
        self._delivered = 0
        self._assumed: dict[str, str] = {}
        self._shell = sim.start(HOST, SchedulerShell)
        self._shell.boot(sim.rng.getrandbits(32))

    def change_node(self, name: str) -> None:
        rng = self.sim.rng
        taints = [{"key": "dedicated", "effect": "NoSchedule"}] * (rng.random() < 0.25)
        ready = {"type": "Ready", "status": "Unknown" if rng.random() < 0.2 else "True"}
        status = {"allocatable": {"cpu": "2000m"}, "conditions": [ready]}
        self.nodes.put(name, {"labels": {"disk": rng.choice(("ssd", "hdd"))}}, spec={"taints": taints}, status=status)
        self._shell.node(*self.nodes.changes[-1])

    def add_pod(self) -> None:
        rng = self.sim.rng
        containers = [
            {"resources": {"requests": {"cpu": f"{rng.randint(1, 7)}00m"}}, "ports": [{"hostPort": port}] * wanted}
            for port, wanted in ((80, rng.random() < 0.25), (443, rng.random() < 0.1))[: rng.randint(1, 2)]
        ]
        tolerations = [{"key": rng.choice(("dedicated", "other")), "operator": "Exists"}] * (rng.random() < 0.5)
        selector = {"disk": "ssd"} if rng.random() < 0.25 else {}
        spec = {"containers": containers, "tolerations": tolerations, "nodeSelector": selector}
        self.pods.put(f"pod-{self.pods.revision}", spec=spec, status={"phase": "Pending"})

    def change_pod(self) -> None:
        name, pod = self.sim.rng.choice(list(self.pods.now.items()))
        if not views.pod_node(pod):
            self.pods.put(name, {"labels": {"changed": "true"}})
        elif "deletionTimestamp" in pod["metadata"] or views.pod_phase(pod) == "Succeeded":
            self.pods.delete(name)
        elif self.sim.rng.random() < 0.6:
            self.pods.put(name, {"deletionTimestamp": "2030-01-01T00:00:00Z"})
        else:
            self.pods.put(name, status={"phase": "Succeeded"})

    def watch(self) -> None:
        for old, new in self.pods.changes[self._delivered : self.pods.revision - self.sim.rng.randrange(3)]:
            self._delivered += 1
            self._shell.pod(old, new)
            if new and views.pod_node(new):
                self._assumed.pop(name_of(new), None)

    def schedule_some(self) -> None:
        known = self.pods.at(self._delivered)
        waiting = [pod for name, pod in known.items() if not views.pod_node(pod) and name not in self._assumed]
        for pod in self.sim.rng.sample(waiting, min(4, len(waiting))):
            self.sim.run(0.001)
            self._schedule(pod)

    def _schedule(self, pod: Object) -> None:
        sim, name, node = self.sim, name_of(pod), self._shell.schedule(pod)
        if not node:
            fitting = [other for other in WORKERS if not any(self._objections(pod, other))]
            text = f"{HOST} found no node for {name} ({_cpu(pod)}m), which fits on {', '.join(fitting)}"
            sim.require(not fitting, "scheduled-if-it-fits", text, f"{name} stays Pending")
            self.counts["no-room"] += 1
            return
        if node not in WORKERS:
            raise SolutionError(f"answers nonsense: there is no node {node!r} ({HOST}, schedule)")
        sim.judged.update(RULES)
        for rule, why in self._objections(pod, node):
            sim.require(False, rule, f"{HOST} put {name} on {node}, {why}", f"{name} is where it cannot run")
        self._assumed[name] = node
        self.counts["most-assumed"] = max(self.counts["most-assumed"], len(self._assumed))
        sim.later(sim.rng.uniform(0.01, 1.5), self._bind, pod, node)

    def _bind(self, pod: Object, node: str) -> None:
        if self.sim.rng.random() < 0.25:
            self.sim.scene(f"the bind of {name_of(pod)} to {node} fails", "api", 0)
            del self._assumed[name_of(pod)]
            self._shell.forget(pod)
        else:
            self.counts["placed"] += 1
            self.pods.put(name_of(pod), spec={**pod["spec"], "nodeName": node}, status={"phase": "Running"})

    def _objections(self, pod: Object, name: str) -> Iterator[tuple[str, str]]:
        node, known = self.nodes.now[name], self.pods.at(self._delivered)
        there = {n: p for n, p in known.items() if self._assumed.get(n, p["spec"].get("nodeName")) == name}
        there = {n: p for n, p in there.items() if views.pod_phase(p) != "Succeeded"}
        left = 2000 - self.sim.parameters.get("reserved_millicores", 0) - sum(map(_cpu, there.values()))
        if _cpu(pod) > left:
            states = {n: " (ending)" * ("deletionTimestamp" in p["metadata"]) for n, p in there.items()}
            listed = ", ".join(n + (" (assumed)" if n in self._assumed else state) for n, state in states.items())
            yield "no-overcommit", f"which has {left}m left for its {_cpu(pod)}m beside {listed}"
        if node["status"]["conditions"][0]["status"] != "True":
            yield "taints-respected", "which is not Ready"
        if views.untolerated_taint(views.taints(node), pod["spec"]["tolerations"]):
            yield "taints-respected", "whose taint it does not tolerate"
        if not pod["spec"]["nodeSelector"].items() <= labels_of(node).items():
            yield "placed-as-asked", f"which lacks the labels {pod['spec']['nodeSelector']}"
        for other in there:
            if taken := _ports(pod) & _ports(there[other]):
                yield "ports-distinct", f"where {other} has port {min(taken)}"


def scheduler(sim: Simulation) -> None:
    placement = Placement(sim)
    for name in WORKERS:
        placement.change_node(name)
    for _ in range(10):
        for action in (placement.add_pod, placement.change_pod) * 2:
            action()
        placement.change_node(sim.rng.choice(WORKERS))
        placement.watch()
        placement.schedule_some()
        sim.run(1)
    sim.figures |= placement.counts


TRIALS = {"scheduler": scheduler}
