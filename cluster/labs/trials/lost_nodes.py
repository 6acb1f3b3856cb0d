"""A controller that must tell lost nodes from nodes with wrong clocks, and from being cut off itself."""

from __future__ import annotations

from math import inf

from cluster.api.meta import micro_timestamp
from cluster.controllers.plan import Create, Update
from cluster.labs.process.client import SolutionError
from cluster.labs.shells.controller import EPOCH, ControllerShell, Delete
from cluster.labs.simulation import Simulation
from cluster.labs.trials.objects import Objects, field

SOURCE = "Kubernetes concepts, node controller"
RULES = {
    "lost-in-time": ("A node is Unknown just while its Lease has not changed for the grace period", SOURCE),
    "evicted-by-the-rules": ("A pod is evicted when its node has been lost for as long as it tolerates", SOURCE),
    "no-mass-eviction": ("While all nodes are lost, nothing is evicted", SOURCE),
}
HOST, WORKERS, PERIOD = "manager-0", [f"worker-{number}" for number in range(3)], 5
UNREACHABLE = "node.kubernetes.io/unreachable"


class NodeCluster:
    """Each limit in time leaves one period of room for `>` or `>=`, and one for acting on the status."""

    def __init__(self, sim: Simulation) -> None:
        self.sim, self.grace = sim, sim.parameters.get("grace_seconds", 40)
        self.nodes, self.pods = Objects("Node"), Objects("Pod", "default")
        self.leases = Objects("Lease", "kube-node-lease")
        self.evictions: list[float] = []
        self._renewed: dict[str, float] = {}
        self._skew = dict(zip(WORKERS, sim.rng.sample((-300, 0, 300), 3), strict=True))
        self._tolerates: dict[str, float] = {}
        for node in WORKERS:
            self._set_ready(node, "True")
            for seconds in (sim.rng.choice((0, 10, 15)), sim.rng.choice((20, 60, inf))):
                name = f"pod-{self.pods.revision}"
                toleration = {"key": UNREACHABLE, **({"tolerationSeconds": seconds} if seconds < inf else {})}
                self.pods.put(name, spec={"nodeName": node, "tolerations": [toleration] * bool(seconds)})
                self._tolerates[name] = seconds
        self._shell = sim.start(HOST, ControllerShell)
        self._shell.boot("lifecycle", sim.rng.getrandbits(32))

    def _set_ready(self, node: str, status: str) -> None:
        self.nodes.put(node, status={"conditions": [{"type": "Ready", "status": status}]})

    def _lost_for(self, node: str) -> float:
        return float(self.sim.now - self._renewed[node] - self.grace)

    def run(self, seconds: int, silent: list[str]) -> None:
        sim = self.sim
        if silent:
            sim.scene(f"the renewals of {', '.join(silent)} stop", "pause")
        else:
            sim.scene("all nodes renew their Leases")
        for _ in range(seconds // PERIOD):
            sim.run(PERIOD)
            for node in WORKERS:
                if node not in silent:
                    self._renewed[node] = sim.now
                    self.leases.put(node, spec={"renewTime": micro_timestamp(EPOCH + sim.now + self._skew[node])})
            view = {objects.kind: list(objects.now.values()) for objects in (self.nodes, self.leases, self.pods)}
            for action in self._shell.reconcile("", sim.now, view):
                self._execute(action)
            self._judge(silent)

    def _execute(self, action: Create | Update | Delete) -> None:
        if isinstance(action, Update) and (node := field(action.obj, "metadata.name", str)) in WORKERS:
            for condition in field(action.obj, "status.conditions", list)[:1]:
                self._set_ready(node, field(condition, "status", str))
            return
        if not isinstance(action, Delete) or action.name not in self.pods.now:
            raise SolutionError(f"answers nonsense: it may update nodes and delete pods that exist, not {action}")
        node, tolerates = self.pods.now[action.name]["spec"]["nodeName"], self._tolerates[action.name]
        text, saw = f"{HOST} evicted {action.name} from {node}", f"{action.name} is deleted, and may have been well"
        all_lost = min(map(self._lost_for, WORKERS)) >= 0
        self.sim.require(not all_lost, "no-mass-eviction", f"{text} while all nodes were silent", saw)
        text += (
            f" after {self._lost_for(node) + self.grace:g} s of silence; it tolerates {self.grace} + {tolerates:g} s"
        )
        self.sim.require(self._lost_for(node) >= tolerates, "evicted-by-the-rules", text, saw)
        self.pods.delete(action.name)
        self.evictions.append(self.sim.now)

    def _judge(self, silent: list[str]) -> None:
        for node, obj in self.nodes.now.items():
            status, lost = obj["status"]["conditions"][0]["status"], self._lost_for(node)
            right = lost == 0 or status == ("Unknown" if lost > 0 else "True")
            text = f"{HOST} has {node} as Ready={status} {lost + self.grace:g} s after its last renewal"
            text += f"; that node's clock is off by {self._skew[node]} s"
            self.sim.require(right, "lost-in-time", text, f"kubectl shows a wrong state of {node}")
        for name, pod in self.pods.now.items() if silent != WORKERS else ():
            overdue = self._lost_for(pod["spec"]["nodeName"]) - self._tolerates[name]
            text = f"{HOST} has not evicted {name}, which was due {overdue:g} s ago"
            self.sim.require(overdue < 2 * PERIOD, "evicted-by-the-rules", text, f"{name} is never replaced")


def lost_nodes(sim: Simulation) -> None:
    cluster, node = NodeCluster(sim), sim.rng.choice(WORKERS)
    cluster.run(PERIOD, [])
    cluster.run(cluster.grace + 20, WORKERS)
    cluster.run(PERIOD, [])
    since = sim.now
    cluster.run(cluster.grace + 35, [node])
    cluster.run(PERIOD, [])
    sim.figures |= {"evicted": len(cluster.evictions), "first-eviction": min(cluster.evictions, default=since) - since}


TRIALS = {"lost-nodes": lost_nodes}
