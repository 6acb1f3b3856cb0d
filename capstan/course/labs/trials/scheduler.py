"""The scheduler decides faster than its watch reports, while binds fail, pods end slowly and nodes change."""

from collections import Counter
from collections.abc import Iterator
from copy import deepcopy

from capstan.course.labs.process.client import SolutionError
from capstan.course.labs.shells import Object
from capstan.course.labs.shells.scheduler import SchedulerShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.objects import Objects
from capstan.course.labs.trials.variety import in_several_clusters, node_conditions, node_labels, some
from capstan.course.labs.trials.words import labels_text
from cluster.api import views
from cluster.api.meta import condition, labels_of, name_of

RULES = {
    "scheduled-if-it-fits": ("A pod that fits on a node gets one", "Kubernetes concepts, scheduler"),
    "no-overcommit": ("The pods of a node leave the reserve of its CPU free", "Kubernetes concepts, resources"),
    "taints-respected": ("A pod goes only to a Ready node whose taints it tolerates", "Kubernetes concepts, taints"),
    "placed-as-asked": ("A pod goes only to a node with the labels it selects", "Kubernetes concepts, nodeSelector"),
    "ports-distinct": ("No two pods of a node have the same hostPort", "Kubernetes API, ContainerPort"),
}
HOST, WORKERS = "scheduler-0", [f"worker-{number}" for number in range(3)]
_MANY_WORKERS = ["worker-1", "worker-10", "worker-11", "worker-2"]
_TAINTS = ("dedicated", "dedicated-gpu", "example.com/dedicated")
_EFFECTS = ("NoSchedule", "NoSchedule", "NoExecute", "PreferNoSchedule")
_LABELS = {"disk": ("ssd", "ssd", "ssd-old"), "zone": ("a", "a", "ssd"), "node-role.kubernetes.io/edge": ("",)}
ENDING = {"deletionTimestamp": "2030-01-01T00:00:00Z"}
OVER, _SURELY_OVER = ("Succeeded", "Failed"), ("Succeeded",)
"""A scheduler may free a pod's room in the phases of `OVER`, and must in those of `_SURELY_OVER`."""


def _cpu(pod: Object) -> int:
    requests = [container["resources"]["requests"] for container in pod["spec"]["containers"]]
    return sum(int(request["cpu"][:-1]) for request in requests)


def _ports(pod: Object) -> set[int]:
    ports = [port for container in pod["spec"]["containers"] for port in container["ports"]]
    return {port["hostPort"] for port in ports}


def plain_node(name: str, cpu: int, labels: dict[str, str]) -> Object:
    """Returns the parts of a Ready node without taints, as `Objects.put` takes them."""
    status = {"allocatable": {"cpu": f"{cpu}m"}, "conditions": [{"type": "Ready", "status": "True"}]}
    return {"metadata": {"labels": node_labels(name) | labels}, "spec": {"taints": []}, "status": status}


def plain_spec(cpu: int, node: str, *ports: int) -> Object:
    """Returns the spec of a pod that selects this node."""
    container = {"resources": {"requests": {"cpu": f"{cpu}m"}}, "ports": [{"hostPort": port} for port in ports]}
    return {"containers": [container], "tolerations": [], "nodeSelector": node_labels(node)}


class Placement:
    """This cluster has three equal nodes and simple pods, so that a student can predict the figures of a run.

    A decision is judged by what the scheduler could know: what its watch has delivered, and its own binds.
    """

    def __init__(self, sim: Simulation) -> None:
        self.sim, self.nodes, self.pods = sim, Objects("Node"), Objects("Pod", "default")
        self.counts = Counter({"placed": 0, "no-room": 0, "most-assumed": 0})
        self._delivered = 0
        self._reserved: int = sim.parameters.get("reserved_millicores", 0)
        self.boot()

    def boot(self) -> None:
        """Starts a scheduler, which learns of all that exists as if it were new."""
        self._assumed: dict[str, str] = {}
        self._shell = self.sim.start(HOST, SchedulerShell)
        self._shell.boot(self.sim.rng.getrandbits(32))
        for node in self.nodes.now.values():
            self._shell.node(None, node)
        for pod in self.pods.at(self._delivered).values():
            self._shell.pod(None, pod)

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
            self.pods.put(name, ENDING)
        else:
            self.pods.put(name, status={"phase": "Succeeded"})

    def watch(self) -> None:
        self._deliver(max(0, self.pods.revision - self.sim.rng.randrange(3)))

    def _deliver(self, revision: int) -> None:
        for old, new in self.pods.changes[self._delivered : revision]:
            self._delivered += 1
            self._shell.pod(old, new)
            if not new or views.pod_node(new):
                self._assumed.pop(name_of(new or old or {}), None)

    def schedule_some(self) -> None:
        known = self.pods.at(self._delivered)
        bound = {name_of(new) for _, new in self.pods.changes if new and views.pod_node(new)}
        waiting = [pod for name, pod in known.items() if name not in bound and name not in self._assumed]
        for pod in self.sim.rng.sample(waiting, min(4, len(waiting))):
            self.sim.run(0.001)
            self._schedule(pod)

    def _schedule(self, pod: Object) -> None:
        if node := self._decide(pod):
            self.sim.later(self.sim.rng.uniform(0.01, 1.5), self._bind, pod, node)

    def offer_in_vain(self, name: str) -> None:
        """Offers a waiting pod and lets its bind fail, so that it can be offered again without an event between."""
        pod = self.pods.now[name]
        self.sim.scene(f"{name} is offered")
        node = self._decide(pod)
        self.sim.scenes[-1] += f" and gets {node}, but its bind fails" if node else " and gets no node"
        if node:
            del self._assumed[name]
            self._shell.forget(pod)

    def _decide(self, pod: Object) -> str:
        """Judges the scheduler's choice, and returns the node or "". A failed pod counts as suits that choice."""
        name, node = name_of(pod), self._shell.schedule(pod)
        if not node:
            fitting = [other for other in sorted(self.nodes.now) if not any(self._objections(pod, other, _SURELY_OVER))]
            text = f"{HOST} found no node for {name} ({_cpu(pod)}m), which fits on {', '.join(fitting)}"
            self.sim.require(not fitting, "scheduled-if-it-fits", text, f"{name} stays Pending")
            self.counts["no-room"] += 1
            return ""
        if node not in self.nodes.now:
            raise SolutionError(f"answers nonsense: there is no node {node!r} ({HOST}, schedule)")
        objections = dict(reversed(list(self._objections(pod, node, OVER))))
        for rule in RULES:
            text = f"{HOST} put {name} on {node}, {objections.get(rule)}"
            self.sim.require(rule not in objections, rule, text, f"{name} is where it cannot run", unsafe=True)
        self._assumed[name] = node
        self.counts["most-assumed"] = max(self.counts["most-assumed"], len(self._assumed))
        return node

    def _bind(self, pod: Object, node: str) -> None:
        if self.sim.rng.random() < 0.25 or name_of(pod) not in self.pods.now:
            self.sim.scene(f"the bind of {name_of(pod)} to {node} fails", "api", 0)
            if self._assumed.pop(name_of(pod), None):
                self._shell.forget(pod)
        else:
            self.counts["placed"] += 1
            self._place(pod, node)

    def _place(self, pod: Object, node: str) -> None:
        self.pods.put(name_of(pod), spec={**pod["spec"], "nodeName": node}, status={"phase": "Running"})

    def _pods_on(self, node: str, over: tuple[str, ...]) -> dict[str, Object]:
        known = self.pods.at(self._delivered)
        there = {name: pod for name, pod in known.items() if self._assumed.get(name, views.pod_node(pod)) == node}
        return {name: pod for name, pod in there.items() if views.pod_phase(pod) not in over}

    def _room(self, node: str, over: tuple[str, ...]) -> int:
        allocatable = int(self.nodes.now[node]["status"]["allocatable"]["cpu"][:-1])
        return allocatable - self._reserved - sum(map(_cpu, self._pods_on(node, over).values()))

    def _probing_cpu(self, node: str, fits: bool) -> int:
        """Returns the largest request that must fit on the node, or the smallest that must not."""
        return max(0, self._room(node, _SURELY_OVER) if fits else self._room(node, OVER) + 1)

    def _objections(self, pod: Object, name: str, over: tuple[str, ...]) -> Iterator[tuple[str, str]]:
        node, there, left = self.nodes.now[name], self._pods_on(name, over), self._room(name, over)
        if _cpu(pod) > left:
            states = {
                n: " (has a deletionTimestamp)" * ("deletionTimestamp" in p["metadata"]) for n, p in there.items()
            }
            listed = ", ".join(n + (" (assumed)" if n in self._assumed else state) for n, state in states.items())
            taken_by = f"the reserve of {self._reserved}m and {listed or 'no pod'}"
            yield "no-overcommit", f"which has {left}m left beside {taken_by}, while the pod requests {_cpu(pod)}m"
        if (ready := condition(node, "Ready")) is None:
            yield "taints-respected", "which has no condition Ready"
        elif ready["status"] != "True":
            yield "taints-respected", "which is not Ready"
        for taint in node["spec"]["taints"]:
            if all(taint["key"] != toleration["key"] for toleration in pod["spec"]["tolerations"]):
                yield "taints-respected", f"whose taint it does not tolerate: {taint['key']}"
        if lacking := pod["spec"]["nodeSelector"].items() - labels_of(node).items():
            yield "placed-as-asked", f"which lacks {labels_text(dict(sorted(lacking)))}"
        for other in there:
            if taken := _ports(pod) & _ports(there[other]):
                yield "ports-distinct", f"where {other} has port {min(taken)}"


class _VariedPlacement(Placement):
    """Nodes join late and differ in everything. Pods have all shapes, and other schedulers bind some of them."""

    def __init__(self, sim: Simulation) -> None:
        super().__init__(sim)
        self.workers = sim.rng.sample(_MANY_WORKERS, sim.rng.choice((1, 2, 4)))
        # Each cluster has its own mix. With many taints and selectors few pods fit, and nodes never fill up.
        self._taints, self._selectors, self._host_ports = (sim.rng.choice((0, 1, 2, 3)) for _ in range(3))

    def _labels(self, most: int, fewest: int = 0) -> dict[str, str]:
        rng = self.sim.rng
        return {key: rng.choice(_LABELS[key]) for key in rng.sample(list(_LABELS), rng.randint(fewest, most))}

    def change_node(self, name: str) -> None:
        rng = self.sim.rng
        taints = [{"key": key, "effect": rng.choice(_EFFECTS)} for key in some(rng, _TAINTS, self._taints)]
        taints = [taint | rng.choice(({}, {"value": "batch"})) for taint in taints]
        status = {
            "capacity": {"cpu": "4000m", "memory": "8Gi"},
            "allocatable": {"cpu": f"{rng.choice((900, 1500, 2000, 2000, 3000) * 3 + (50,))}m", "memory": "7Gi"},
            "conditions": node_conditions(rng, rng.choice(("True",) * 8 + ("False", "Unknown"))),
        }
        self.nodes.put(name, {"labels": node_labels(name) | self._labels(3, 1)}, spec={"taints": taints}, status=status)
        self._shell.node(*self.nodes.changes[-1])

    def _container(self, number: int, cpu: int, host_ports: list[int]) -> Object:
        rng = self.sim.rng
        ports = [
            {"containerPort": rng.choice((80, 8080)), "hostPort": port, "protocol": protocol}
            for port in host_ports
            for protocol in rng.choice((["TCP"], ["TCP"], ["UDP"], ["TCP", "UDP"]))
        ]
        requests = rng.choice(({}, {"memory": "64Mi"})) | {"cpu": f"{cpu}m"}
        limits = {"limits": {"cpu": "4000m"}} if cpu and rng.random() < 0.3 else {}
        return {"name": f"app-{number}", "image": "app", "ports": ports, "resources": {"requests": requests, **limits}}

    def _new_pod(self, cpu: int, node: str = "", **fields: object) -> Object:
        rng = self.sim.rng
        cuts = [0, *sorted(rng.choice((0, rng.randint(0, cpu))) for _ in range(rng.randrange(3))), cpu]
        ports: list[list[int]] = [[] for _ in cuts[1:]]
        for port in some(rng, (80, 443, 8080, 9090, 9091), self._host_ports):
            rng.choice(ports).append(port)
        containers = [self._container(n, cuts[n + 1] - cuts[n], own) for n, own in enumerate(ports)]
        kinds = ({"operator": "Exists"},) * 3 + ({"operator": "Equal", "value": "batch", "effect": "NoSchedule"},)
        keys = some(rng, (*_TAINTS, "node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"), 5)
        tolerations = [{"key": key, **rng.choice(kinds)} for key in keys]
        spec = {"containers": containers, "tolerations": tolerations, "nodeSelector": self._labels(self._selectors)}
        phase = rng.choice(("Pending", "Running", "Running", "Unknown", *OVER)) if node else "Pending"
        placed = {"nodeName": node} if node else {}
        # A watch that begins late reports a pod first in any state of its life.
        metadata = ENDING if node and rng.random() < 0.3 else {}
        name = f"pod-{self.pods.revision}"
        return self.pods.put(name, metadata, spec=spec | placed | fields, status={"phase": phase})

    def _choice_of_others(self) -> str:
        """Returns the node that another scheduler chooses."""
        return self.sim.rng.choice(list(self.nodes.now))

    def add_pod(self) -> None:
        rng = self.sim.rng
        node = self._choice_of_others() if rng.random() < 0.3 else ""
        self._new_pod(rng.choice((0, 50, 125, 250, 333, 500, 1000)), node)

    def probe(self) -> None:
        """Offers a pod for just one node, which it fills exactly or misses by one millicore, and then deletes it."""
        rng = self.sim.rng
        self._deliver(self.pods.revision)
        node = rng.choice(list(self.nodes.now))
        tolerations = [{"key": key, "operator": "Exists"} for key in _TAINTS]
        cpu = self._probing_cpu(node, fits=rng.random() < 0.5)
        pod = self._new_pod(cpu, tolerations=tolerations, nodeSelector=node_labels(node))
        self._deliver(self.pods.revision)
        self._schedule(pod)
        self.pods.delete(name_of(pod))

    def _place(self, pod: Object, node: str) -> None:
        self.pods.put(name_of(pod), spec={**pod["spec"], "nodeName": node})

    def resize_pod(self) -> None:
        """Changes a request of a bound pod, which may be ending or over."""
        rng = self.sim.rng
        if bound := [pod for pod in self.pods.now.values() if views.pod_node(pod)]:
            pod = rng.choice(bound)
            spec = deepcopy(pod["spec"])
            rng.choice(spec["containers"])["resources"]["requests"]["cpu"] = f"{rng.choice((0, 75, 400))}m"
            self.pods.put(name_of(pod), spec=spec)

    def change_pod(self) -> None:
        if not self.pods.now:
            return
        rng = self.sim.rng
        name, pod = rng.choice(list(self.pods.now.items()))
        phase, choice = views.pod_phase(pod), rng.random()
        if choice < 0.25:
            self.pods.delete(name)
        elif choice < 0.45 or (name in self._assumed and not views.pod_node(pod)):
            self.pods.put(name, {"labels": {"changed": str(self.pods.revision)}})
        elif not views.pod_node(pod):
            self._place(pod, self._choice_of_others())
        elif choice < 0.65:
            self.pods.put(name, ENDING)
        elif phase == "Pending" and choice < 0.85:
            self.pods.put(name, status={"phase": "Running"})
        else:
            self.pods.put(name, status={"phase": phase if phase in OVER else rng.choice(("Succeeded", *OVER))})


def _varied(sim: Simulation) -> None:
    placement, rng = _VariedPlacement(sim), sim.rng
    placement.change_node(placement.workers[0])
    for _ in range(8):
        for action in some(rng, [placement.add_pod] * 4 + [placement.change_pod] * 6 + [placement.resize_pod], 11):
            action()
        placement.watch()
        for name in some(rng, placement.workers, min(2, len(placement.workers))):
            placement.change_node(name)
        placement.schedule_some()
        for _ in range(rng.randrange(3) if placement.nodes.now else 0):
            placement.probe()
        sim.run(0.6)
    sim.run(1)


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


TRIALS = {"scheduler": scheduler, "scheduler-varied": in_several_clusters(HOST, _varied)}
