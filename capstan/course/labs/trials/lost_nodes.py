"""A controller that must tell lost nodes from nodes with wrong clocks, and from being cut off itself."""

from math import inf

from capstan.course.labs.process.client import SolutionError
from capstan.course.labs.shells import Object
from capstan.course.labs.shells.controller import EPOCH, ControllerShell, Delete
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.objects import Objects, field
from capstan.course.labs.trials.variety import in_several_clusters, node_conditions, node_labels, some
from cluster.api.meta import condition, micro_timestamp, name_of, namespace_of, uid_of
from cluster.controllers.plan import Create, Update

SOURCE = "Kubernetes concepts, node controller"
RULES = {
    "lost-in-time": ("A node is Unknown just while its Lease has not changed for the grace period", SOURCE),
    "evicted-by-the-rules": ("A pod is evicted when its node has been lost for as long as it tolerates", SOURCE),
    "no-mass-eviction": ("While all nodes are lost, nothing is evicted", SOURCE),
}
HOST, WORKERS, PERIOD = "manager-0", [f"worker-{number}" for number in range(3)], 5
UNREACHABLE = "node.kubernetes.io/unreachable"
_MANY_WORKERS = ["worker-1", "worker-10", "worker-11", "worker-2"]
_OTHER_KEYS = ("node.kubernetes.io/not-ready", f"{UNREACHABLE}-zone", "example.com/unreachable")


def _tolerates(pod: Object) -> float:
    entries = [entry for entry in pod["spec"]["tolerations"] if entry["key"] == UNREACHABLE]
    return float(entries[0].get("tolerationSeconds", inf)) if entries else 0


class NodeCluster:
    """A cluster of three nodes with two pods each, so that a student can predict the figures of a run.

    Each limit in time leaves one period of room for `>` or `>=`, and one for acting on the status.
    """

    def __init__(self, sim: Simulation) -> None:
        self.sim, self.grace = sim, sim.parameters.get("grace_seconds", 40)
        self.nodes, self.pods = Objects("Node"), Objects("Pod", "default")
        self.leases = Objects("Lease", "kube-node-lease")
        self.evictions: list[float] = []
        self._uptime = 0
        self._namespaces = {"default": self.pods}
        self._renewed: dict[str, float] = {}
        self._skew: dict[str, int] = {}
        self._all_lost_at = -inf
        self._populate()
        self._shell = sim.start(HOST, ControllerShell)
        self._shell.boot("lifecycle", sim.rng.getrandbits(32))

    def _populate(self) -> None:
        rng = self.sim.rng
        self._skew = dict(zip(WORKERS, rng.sample((-300, 0, 300), 3), strict=True))
        for node in WORKERS:
            self.add_node(node)
            for seconds in (rng.choice((0, 10, 15)), rng.choice((20, 60, inf))):
                self.add_tolerant_pod(node, seconds)

    def _lost_for(self, node: str) -> float:
        return float(self.sim.now - self._renewed[node] - self.grace)

    def _all_pods(self) -> list[Object]:
        return [pod for pods in self._namespaces.values() for pod in pods.now.values()]

    def add_node(self, node: str) -> None:
        self._skew.setdefault(node, 0)
        self.nodes.put(node, status={"conditions": [{"type": "Ready", "status": "True"}]})

    def add_tolerant_pod(self, node: str, seconds: float, name: str = "") -> None:
        toleration = {"key": UNREACHABLE, **({"tolerationSeconds": seconds} if seconds < inf else {})}
        spec = {"nodeName": node, "tolerations": [toleration] if seconds else []}
        self.pods.put(name or f"pod-{self.pods.revision}", spec=spec)

    def leave(self, node: str) -> None:
        for pod in self._all_pods():
            if pod["spec"]["nodeName"] == node:
                self._namespaces[namespace_of(pod)].delete(name_of(pod))
        self.nodes.delete(node)
        self.leases.delete(node)

    def run(self, seconds: int, silent: list[str]) -> None:
        sim = self.sim
        if silent:
            names = ", ".join(silent) if len(silent) <= len(_MANY_WORKERS) else f"{len(silent):,} nodes"
            sim.scene(f"the renewals of {names} stop", "pause")
        else:
            sim.scene("all nodes renew their Leases")
        end, quiet = sim.now + seconds, set(silent)
        while sim.now < end:
            sim.run(self._pause())
            for node in self.nodes.now:
                if node not in quiet or node not in self.leases.now:
                    self._renew(node)
            view = {objects.kind: list(objects.now.values()) for objects in (self.nodes, self.leases)}
            view["Pod"] = self._all_pods()
            for action in self._shell.reconcile("", sim.now + self._uptime, view):
                self._execute(action)
            self._judge_nodes()
            self._judge_pods()

    def _pause(self) -> float:
        return PERIOD

    def _renew(self, node: str) -> None:
        self._renewed[node] = self.sim.now
        stamp = micro_timestamp(EPOCH + self.sim.now + self._skew[node])
        self.leases.put(node, spec={"holderIdentity": node, "leaseDurationSeconds": 60, "renewTime": stamp})

    def _execute(self, action: Create | Update | Delete) -> None:
        if isinstance(action, Update) and (node := field(action.obj, "metadata.name", str)) in self.nodes.now:
            conditions = field(action.obj, "status.conditions", list)
            plain = [{key: field(entry, key, str) for key in ("type", "status")} for entry in conditions]
            if action.subresource == "status":  # an update of the node itself leaves the status as it is
                self.nodes.put(node, status={"conditions": plain})
            return
        pods = self._namespaces.get(action.namespace) if isinstance(action, Delete) and action.kind == "Pod" else None
        if not isinstance(action, Delete) or not pods or action.name not in pods.now:
            raise SolutionError(f"answers nonsense: it may update nodes and delete pods that exist, not {action}")
        if action.uid in ("", uid_of(pods.now[action.name])):
            self._judge_eviction(pods.now[action.name])
            pods.delete(action.name)
            self.evictions.append(self.sim.now)

    def _judge_eviction(self, pod: Object) -> None:
        name, node, tolerates = name_of(pod), pod["spec"]["nodeName"], _tolerates(pod)
        text, saw = f"{HOST} evicted {name} from {node}", f"{name} is deleted, and may have been well"
        # A node whose grace ends at this moment may count as alive, unless the evicted pod is on such a node.
        lost, least = self._lost_for(node), min(map(self._lost_for, self.nodes.now))
        all_lost = least > 0 or least == lost == 0
        self.sim.require(not all_lost, "no-mass-eviction", f"{text} while all nodes were silent", saw)
        text += f" after {lost + self.grace:g} s of silence; it tolerates {self.grace} + {tolerates:g} s"
        self.sim.require(lost >= tolerates, "evicted-by-the-rules", text, saw, unsafe=True)

    def _judge_nodes(self) -> None:
        for node, obj in self.nodes.now.items():
            status, lost = (condition(obj, "Ready") or {}).get("status"), self._lost_for(node)
            right = (status == "Unknown" and lost >= 0) or (status == "True" and lost <= 0)
            text = f"{HOST} has {node} as Ready={status} {lost + self.grace:g} s after its last renewal"
            text += f"; that node's clock is off by {self._skew[node]} s"
            self.sim.require(right, "lost-in-time", text, f"kubectl shows a wrong state of {node}")

    def _judge_pods(self) -> None:
        if all(self._lost_for(node) >= 0 for node in self.nodes.now):
            self._all_lost_at = self.sim.now
        for pod in self._all_pods():
            name = f"{namespace_of(pod)}/{name_of(pod)}".removeprefix("default/")
            overdue = self._lost_for(pod["spec"]["nodeName"]) - _tolerates(pod)
            overdue = min(overdue, self.sim.now - self._all_lost_at - PERIOD)
            text = f"{HOST} has not evicted {name}, which was due {overdue:g} s ago"
            self.sim.require(overdue < 2 * PERIOD, "evicted-by-the-rules", text, f"{name} is never replaced")


class _VariedNodes(NodeCluster):
    """Nodes that join, leave and fall silent in any order while clocks jump, and pods with all kinds of tolerations."""

    def __init__(self, sim: Simulation) -> None:
        super().__init__(sim)
        self._uptime = sim.rng.choice((0, 5000))
        self._namespaces["shop"] = Objects("Pod", "shop")

    def _populate(self) -> None:
        """The nodes join one by one."""

    def _pause(self) -> float:
        return self.sim.rng.choice((PERIOD, PERIOD, PERIOD, 4.5, 4, 2.5))

    def join(self, node: str) -> None:
        rng = self.sim.rng
        self._skew[node] = rng.choice((-300, 0, 300))
        stale = [{"type": "Ready", "status": rng.choice(("Unknown", "False"))}]
        conditions = stale if rng.random() < 0.3 else node_conditions(rng, "True")
        self.nodes.put(node, {"labels": node_labels(node)}, spec={}, status={"conditions": conditions})

    def add_pod(self, node: str) -> None:
        rng = self.sim.rng
        tolerations = []
        for key in some(rng, (UNREACHABLE, *_OTHER_KEYS), 4):
            seconds = rng.choice((None, None, 0, 0, 1, 6, 10, 14, 21, 30, 300))
            limit = {} if seconds is None else {"tolerationSeconds": seconds}
            tolerations.append({"key": key, "operator": "Exists", "effect": "NoExecute", **limit})
        pods = rng.choice(list(self._namespaces.values()))
        name = f"pod-{sum(old is None for old, _ in pods.changes)}"
        status = {"phase": rng.choice(("Running", "Running", "Pending"))}
        pods.put(name, spec={"nodeName": node, "tolerations": tolerations}, status=status)

    def disturb(self, silent: list[str]) -> None:
        rng, nodes = self.sim.rng, list(self.nodes.now)
        if nodes and rng.random() < 0.3:
            # No jump is as long as a pause, so that the next renewTime is never the same as the last.
            self._skew[rng.choice(nodes)] += rng.choice((-601, -601, 601))
        if rng.random() < 0.2:
            self._shell.set_wall_clock(rng.choice((-3600.0, 3600.0)))
        if silent and rng.random() < 0.3:
            annotations = {"annotations": {"note": str(self.sim.now)}}
            self.leases.put(rng.choice(silent), annotations)
        for node in nodes:
            for _ in range(rng.randrange(3) if node not in silent and len(self._all_pods()) < 10 else 0):
                self.add_pod(node)


def _varied(sim: Simulation) -> None:
    cluster, rng = _VariedNodes(sim), sim.rng
    names, grace = rng.sample(_MANY_WORKERS, 4), cluster.grace
    for _ in range(rng.choice((1, 2, 2, 3, 3))):
        cluster.join(names.pop())
    cluster.disturb([])
    cluster.run(PERIOD, [])
    silent: list[str] = []
    for _ in range(4):
        nodes = list(cluster.nodes.now)
        if len(nodes) > 1 and rng.random() < 0.15:
            cluster.leave(nodes.pop(rng.randrange(len(nodes))))
        silent = [node for node in nodes if rng.random() < (0.65 if node in silent else 0.5)]
        if names and rng.random() < 0.15:
            cluster.join(names.pop())
        cluster.disturb(silent)
        cluster.run(rng.choice((PERIOD, 2 * PERIOD, grace - PERIOD, grace + PERIOD, grace + 25)), silent)
    if rng.random() < 0.5:
        nodes = rng.sample(list(cluster.nodes.now), len(cluster.nodes.now))
        cluster.disturb(silent)
        cluster.run(grace + 35, nodes)
        cluster.run(4 * PERIOD, nodes[1:])


def lost_nodes(sim: Simulation) -> None:
    cluster, node = NodeCluster(sim), sim.rng.choice(WORKERS)
    cluster.run(PERIOD, [])
    cluster.run(cluster.grace + 20, WORKERS)
    cluster.run(PERIOD, [])
    since = sim.now
    cluster.run(cluster.grace + 35, [node])
    cluster.run(PERIOD, [])
    sim.figures |= {"evicted": len(cluster.evictions), "first-eviction": min(cluster.evictions, default=since) - since}


TRIALS = {"lost-nodes": lost_nodes, "lost-nodes-varied": in_several_clusters(HOST, _varied)}
