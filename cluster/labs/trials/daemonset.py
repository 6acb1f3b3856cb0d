"""A DaemonSet controller with a stale cache, which crashes between its writes while nodes come, go and fall silent."""

from __future__ import annotations

from collections import Counter

from cluster.api.meta import labels_of, name_of, uid_of
from cluster.controllers.plan import Create, Update
from cluster.labs.process.client import SolutionError
from cluster.labs.shells import Object
from cluster.labs.shells.controller import ControllerShell, Delete
from cluster.labs.simulation import Simulation
from cluster.labs.trials.objects import Objects, field

SOURCE = "Kubernetes concepts, DaemonSet"
RULES = {
    "daemonset-coverage": ("In the end each eligible node has one running pod, and no other has any", SOURCE),
    "created-once": ("No node ever has two pods of the set, whatever is lost or stale", "the lab's text"),
    "deletes-what-it-saw": ("A delete names the uid of the pod that it is meant for", "Kubernetes API, Preconditions"),
    "keeps-good-pods": ("A pod of another owner stays, and so does a running one on an eligible node", SOURCE),
    "status-true": ("The status counts the eligible nodes, and those with a running pod", SOURCE),
    "quiet-when-done": ("A controller writes nothing when nothing is to do", "the lab's text"),
}
HOST, NAMESPACE, NAME = "manager-0", "default", "agent"
WORKERS = [f"worker-{number}" for number in range(4)]


class DaemonCluster:
    def __init__(self, sim: Simulation) -> None:
        self.sim, self.spare = sim, sim.parameters.get("spare_label", "spare")
        self.sets, self.nodes, self.pods = Objects("DaemonSet", NAMESPACE), Objects("Node"), Objects("Pod", NAMESPACE)
        labels = {"labels": {"app": NAME}}
        template = {"metadata": labels, "spec": {"containers": [{"name": NAME, "image": NAME}]}}
        self.uid = uid_of(self.sets.put(NAME, apiVersion="apps/v1", spec={"template": template}, status={}))
        self.pods.put("stranger", labels, spec={"nodeName": WORKERS[0]}, status={"phase": "Failed"})
        for name in WORKERS[:3]:
            self.set_node(name, "is ready")
        self.cached = {objects: objects.revision for objects in (self.sets, self.nodes, self.pods)}
        self.counts = Counter({"creates": 0, "refused-creates": 0, "refused-deletes": 0})
        self.boot()

    def boot(self) -> None:
        self.shell = self.sim.start(HOST, ControllerShell)
        self.shell.boot("daemonset", self.sim.rng.getrandbits(32))

    def set_node(self, name: str, state: str) -> None:
        ready = {"type": "Ready", "status": "Unknown" if state == "falls silent" else "True"}
        labels = {self.spare: "true"} if state == "becomes a spare" else {}
        self.nodes.put(name, {"labels": labels}, status={"conditions": [ready]})

    def own(self, node: str) -> list[Object]:
        return [pod for name, pod in self.pods.now.items() if name != "stranger" and pod["spec"]["nodeName"] == node]

    def eligible(self, revision: int) -> list[str]:
        return [name for name, node in self.nodes.at(revision).items() if self.spare not in labels_of(node)]

    def disturb(self) -> None:
        rng = self.sim.rng
        node = rng.choice(WORKERS)
        state = rng.choice(("is ready", "is ready", "falls silent", "becomes a spare", "is removed"))
        if rng.random() < 0.5 and (pods := self.own(node)):
            self.sim.scene(f"the pod on {node} fails")
            self.pods.put(name_of(pods[0]), status={"phase": "Failed"})
        elif state != "is removed":
            self.sim.scene(f"{node} {state}")
            self.set_node(node, state)
        elif node in self.nodes.now:
            self.sim.scene(f"{node} {state}")
            self.nodes.delete(node)

    def reconcile(self, *, faults: bool) -> int:
        """The number of writes that were planned."""
        sim, rng = self.sim, self.sim.rng
        sim.run(1)
        for objects, at in self.cached.items():
            self.cached[objects] = rng.randint(at, objects.revision) if faults else objects.revision
        view = {objects.kind: list(objects.at(at).values()) for objects, at in self.cached.items()}
        actions = self.shell.reconcile(f"{NAMESPACE}/{NAME}", sim.now, view)
        for action in actions:
            if not self._execute(action):
                break
            if faults and rng.random() < 0.15:
                sim.scene(f"{HOST} crashes after a write, and a standby with a stale cache takes over", "kill", 0)
                self.cached[self.pods] = max(1, self.cached[self.pods] - rng.randrange(4))
                self.boot()
                break
        return len(actions)

    def _execute(self, action: Create | Update | Delete) -> bool:
        if isinstance(action, Create):
            return self._create(action.obj)
        if isinstance(action, Delete) and (action.kind, action.namespace) == ("Pod", NAMESPACE):
            return self._delete(action)
        if not isinstance(action, Update) or action.subresource != "status" or action.obj.get("kind") != "DaemonSet":
            raise SolutionError(f"answers nonsense: it may write pods and the set's status, not {action}")
        current = field(action.obj, "metadata.resourceVersion", str) == str(self.sets.revision)
        if current:
            self.sets.put(NAME, status=field(action.obj, "status", dict))
        return current

    def _create(self, pod: Object) -> bool:
        name, node = field(pod, "metadata.name", str), field(pod, "spec.nodeName", str)
        owners = [field(owner, "uid", str) for owner in field(pod, "metadata.ownerReferences", list)]
        if node not in WORKERS or self.uid not in owners:
            raise SolutionError(f"answers nonsense: the pod {name} needs the set's uid as owner, and a node's name")
        self.counts["refused-creates" if name in self.pods.now else "creates"] += 1
        if name in self.pods.now:
            return False
        others = [name_of(other) for other in self.own(node) if other["status"]["phase"] == "Running"]
        text = f"{HOST} created {name} on {node}, where {', '.join(others)} runs already"
        self.sim.insist(not others, "created-once", text, f"two agents run on {node}")
        self.pods.put(name, pod["metadata"], spec=pod["spec"], status={"phase": "Running"})
        return True

    def _delete(self, action: Delete) -> bool:
        pod, seen = self.pods.now.get(action.name), self.pods.at(self.cached[self.pods]).get(action.name)
        if pod is None or action.uid not in ("", uid_of(pod)):
            self.counts["refused-deletes"] += 1
            return False
        node = pod["spec"]["nodeName"]
        text, saw = f"{HOST} deleted {action.name} on {node}", f"a pod on {node} vanishes"
        self.sim.insist(action.name != "stranger", "keeps-good-pods", f"{text}, which is not the set's", saw)
        same = seen and uid_of(seen) == uid_of(pod)
        if self.sim.require(same, "deletes-what-it-saw", f"{text}: the successor of the pod in its cache", saw):
            good = pod["status"]["phase"] == "Running" and node in self.eligible(self.cached[self.nodes])
            self.sim.require(not good, "keeps-good-pods", f"{text}, which was running on an eligible node", saw)
        self.pods.delete(action.name)
        return True

    def settle(self) -> None:
        sim = self.sim
        sim.scene("nothing changes, and the cache is up to date")
        quiet = any(not self.reconcile(faults=False) for _ in range(12))
        eligible = self.eligible(self.nodes.revision)
        for node in WORKERS:
            phases, wanted = [pod["status"]["phase"] for pod in self.own(node)], ["Running"] * (node in eligible)
            text = f"{HOST} leaves {node} with the pods {phases}, not {wanted}"
            sim.insist(phases == wanted, "daemonset-coverage", text, f"{node} has {'no' if wanted else 'an'} agent")
        sim.require(quiet, "quiet-when-done", f"{HOST} still writes at the twelfth look", "a busy apiserver")
        status = self.sets.now[NAME]["status"]
        right = all(status.get(key) == len(eligible) for key in ("desiredNumberScheduled", "currentNumberScheduled"))
        text = f"{HOST} leaves the status {status} for {len(eligible)} nodes"
        sim.require(right, "status-true", text, "kubectl shows wrong numbers")


def daemonset(sim: Simulation) -> None:
    cluster = DaemonCluster(sim)
    cluster.settle()
    for step in range(36):
        if step % 2 == 0:
            cluster.disturb()
        cluster.reconcile(faults=True)
    cluster.settle()
    sim.figures |= cluster.counts


TRIALS = {"daemonset": daemonset}
