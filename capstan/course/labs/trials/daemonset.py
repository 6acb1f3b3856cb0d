"""A DaemonSet controller with a stale cache, which crashes between its writes while nodes come, go and fall silent."""

from collections import Counter

from capstan.course.labs.process.client import SolutionError
from capstan.course.labs.shells import Object
from capstan.course.labs.shells.controller import ControllerShell, Delete
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.objects import Objects, field
from capstan.course.labs.trials.variety import node_conditions, node_labels, some
from capstan.course.labs.trials.words import labels_text, listed
from cluster.api.meta import labels_of, name_of, owner_reference, owners_of, uid_of
from cluster.controllers.plan import Create, Update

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
_MANY_WORKERS = ["worker-1", "worker-10", "worker-11", "worker-2", "control-0"]
_COUNTS = ("desiredNumberScheduled", "currentNumberScheduled")


class DaemonCluster:
    """A cluster of one set and four nodes that change one at a time, so that a student can predict its figures."""

    _workers, _looks_to_settle = WORKERS, 12

    def __init__(self, sim: Simulation) -> None:
        self.sim, self.spare = sim, sim.parameters.get("spare_label", "spare")
        self.sets, self.nodes, self.pods = Objects("DaemonSet", NAMESPACE), Objects("Node"), Objects("Pod", NAMESPACE)
        self._name, self._namespace = NAME, NAMESPACE
        self.uid = ""
        self._oldest_pods = 1
        """The revision of pods below which no cache goes."""
        self._populate()
        self.cached = {objects: objects.revision for objects in (self.sets, self.nodes, self.pods)}
        self.counts = Counter({"creates": 0, "refused-creates": 0, "refused-deletes": 0})
        self.boot()

    def _populate(self) -> None:
        self.uid = uid_of(self._add_set(NAME, {}))
        self.pods.put("stranger", {"labels": {"app": NAME}}, spec={"nodeName": WORKERS[0]}, status={"phase": "Failed"})
        for name in WORKERS[:3]:
            self.set_node(name, "is ready")

    def _add_set(self, name: str, status: Object) -> Object:
        template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": name, "image": name}]}}
        spec = {"selector": {"matchLabels": {"app": name}}, "template": template}
        return self.sets.put(name, apiVersion="apps/v1", spec=spec, status=status)

    def boot(self) -> None:
        self.shell = self.sim.start(HOST, ControllerShell)
        self.shell.boot("daemonset", self.sim.rng.getrandbits(32))

    def set_node(self, name: str, state: str) -> None:
        ready = {"type": "Ready", "status": "Unknown" if state == "falls silent" else "True"}
        labels = {self.spare: "true"} if state == "becomes a spare" else {}
        self.nodes.put(name, {"labels": labels}, status={"conditions": [ready]})

    def _owns(self, pod: Object) -> bool:
        return any(owner["uid"] == self.uid for owner in owners_of(pod))

    def own(self, node: str) -> list[Object]:
        return [pod for pod in self.pods.now.values() if pod["spec"]["nodeName"] == node and self._owns(pod)]

    def eligible(self, revision: int) -> list[str]:
        return [name for name, node in self.nodes.at(revision).items() if self.spare not in labels_of(node)]

    def _covered(self, revision: int) -> set[str]:
        running = [pod for pod in self.pods.at(revision).values() if pod["status"]["phase"] == "Running"]
        return {pod["spec"]["nodeName"] for pod in running if self._owns(pod)}

    def disturb(self) -> None:
        rng = self.sim.rng
        node = rng.choice(self._workers)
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
        """Lets the controller look once, and returns the number of writes that it planned."""
        sim, rng = self.sim, self.sim.rng
        for objects, at in self.cached.items():
            self.cached[objects] = rng.randint(at, objects.revision) if faults else objects.revision
        actions = self._plan()
        for action in actions:
            if not self._execute(action):
                break
            if faults and rng.random() < 0.15:
                sim.scene(f"{HOST} crashes after a write, and a standby with a stale cache takes over", "kill", 0)
                self.cached[self.pods] = max(self._oldest_pods, self.cached[self.pods] - rng.randrange(4))
                self.boot()
                break
        return len(actions)

    def _plan(self) -> list[Create | Update | Delete]:
        self.sim.run(1)
        return self.shell.reconcile(f"{self._namespace}/{self._name}", self.sim.now, self._view())

    def _view(self) -> dict[str, list[Object]]:
        return {objects.kind: list(objects.at(at).values()) for objects, at in self.cached.items()}

    def _execute(self, action: Create | Update | Delete) -> bool:
        if isinstance(action, Create):
            return self._create(action.obj)
        if isinstance(action, Delete) and action.kind == "Pod":
            return self._delete(action)
        if not isinstance(action, Update) or action.subresource != "status" or not self._is_the_set(action.obj):
            raise SolutionError(f"answers nonsense: it may write pods and the set's status, not {action}")
        stored: str = self.sets.now[self._name]["metadata"]["resourceVersion"]
        current = field(action.obj, "metadata.resourceVersion", str) == stored
        if current:
            self._write_status(field(action.obj, "status", dict))
        return current

    def _is_the_set(self, obj: Object) -> bool:
        return obj.get("kind") == "DaemonSet" and field(obj, "metadata.name", str) == self._name

    def _write_status(self, status: Object) -> None:
        """A pod may be counted or not if it has started or ended since the cache saw the pods."""
        eligible = set(self.eligible(self.cached[self.nodes]))
        since = [self._covered(at) & eligible for at in range(self.cached[self.pods], self.pods.revision + 1)]
        fewest, most = len(set.intersection(*since)), len(set.union(*since))
        desired, current = (status.get(key, 0) for key in _COUNTS)
        right = desired == len(eligible) and current in range(fewest, most + 1)
        text = f"{HOST} leaves the status at {_status_text(status)} for {len(eligible)} eligible nodes in its cache,"
        text += f" {fewest if fewest == most else f'{fewest} to {most}'} of them with a running pod"
        self.sim.require(right, "status-true", text, "kubectl shows wrong numbers")
        self.sets.put(self._name, status=status)

    def _create(self, pod: Object) -> bool:
        name, node = field(pod, "metadata.name", str), field(pod, "spec.nodeName", str)
        owners = [field(owner, "uid", str) for owner in field(pod, "metadata.ownerReferences", list)]
        if node not in self._workers or self.uid not in owners:
            raise SolutionError(f"answers nonsense: the pod {name} needs the set's uid as owner, and a node's name")
        if pod["metadata"].get("namespace", NAMESPACE) != self._namespace:
            raise SolutionError(f"answers nonsense: the pod {name} needs the namespace of the set, {self._namespace}")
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
        same = pod and seen and uid_of(seen) == uid_of(pod)
        # A delete without a uid breaks the rule even if it does no harm. One that does harm is reported below.
        if pod is None or same:
            text = f"{HOST} deletes {action.name} without naming its uid"
            self.sim.require(action.uid, "deletes-what-it-saw", text)
        if pod is None or action.namespace != self._namespace or action.uid not in ("", uid_of(pod)):
            self.counts["refused-deletes"] += 1
            return False
        node = pod["spec"]["nodeName"]
        text, saw = f"{HOST} deleted {action.name} on {node}", f"a pod on {node} vanishes"
        self.sim.insist(self._owns(pod), "keeps-good-pods", f"{text}, which is not the set's", saw)
        if self.sim.require(same, "deletes-what-it-saw", f"{text}: the successor of the pod in its cache", saw):
            good = pod["status"]["phase"] == "Running" and node in self.eligible(self.cached[self.nodes])
            self.sim.require(not good, "keeps-good-pods", f"{text}, which was running on an eligible node", saw)
        self.pods.delete(action.name)
        return True

    def settle(self) -> None:
        sim = self.sim
        sim.scene("nothing changes, and the cache is up to date")
        quiet = any(not self.reconcile(faults=False) for _ in range(self._looks_to_settle))
        eligible = self.eligible(self.nodes.revision)
        for node in self._workers:
            self._judge_coverage(node, node in eligible)
        text = f"{HOST} still writes after {self._looks_to_settle} s without a change"
        sim.require(quiet, "quiet-when-done", text, "a busy apiserver")
        status = self.sets.now[self._name]["status"]
        right = all(status.get(key, 0) == len(eligible) for key in _COUNTS)
        text = (
            f"{HOST} leaves the status at {_status_text(status)} for {len(eligible)} eligible nodes with a running pod"
        )
        sim.require(right, "status-true", text, "kubectl shows wrong numbers")

    def _judge_coverage(self, node: str, is_eligible: bool) -> None:
        phases = [pod["status"]["phase"] for pod in self.own(node)]
        pods = listed((f"a {phase.lower()} pod" for phase in phases), "no pod")
        text = f"{HOST} leaves {pods} of the set {self._name} on the node {node}"
        if is_eligible:
            text += ", which is eligible and should have exactly one running pod"
            self.sim.insist(
                phases == ["Running"],
                "daemonset-coverage",
                text,
                f"the node {node} lacks its agent, or keeps a failed one",
            )
            return
        if node in self.nodes.now:
            label = {self.spare: labels_of(self.nodes.now[node])[self.spare]}
            text += f", which should have none because it has {labels_text(label)}"
        else:
            text += ", which no longer exists"
        self.sim.insist(not phases, "daemonset-coverage", text, f"the node {node} has an agent")


def _status_text(status: Object) -> str:
    return listed(f"{key}={status.get(key, 0)!r}" for key in _COUNTS)


class _VariedCluster(DaemonCluster):
    """A cluster with a past: two sets, pods that other controllers made, and nodes with all kinds of labels."""

    _workers, _looks_to_settle = _MANY_WORKERS, 40

    def _populate(self) -> None:
        rng, self._namespace = self.sim.rng, self.sim.rng.choice((NAMESPACE, "monitoring"))
        self.sets, self.pods = Objects("DaemonSet", self._namespace), Objects("Pod", self._namespace)
        zeros = dict.fromkeys((*_COUNTS, "numberMisscheduled", "numberReady"), 0)
        self._sets = [self._add_set(name, zeros) for name in rng.sample((NAME, f"{NAME}-logs"), 2)]
        for node in some(rng, self._workers, 5):
            self.set_node(node, rng.choice(("is ready", "is ready", "falls silent", "becomes a spare")))
        for daemonset in self._sets:
            owner = owner_reference(daemonset)
            backup = {"apiVersion": "v1", "kind": "ConfigMap", "name": "backup", "uid": "configmap-1"}
            for node in some(rng, self._workers, 3):
                for phase in rng.choice((["Running"], ["Running"], ["Failed", "Running"], ["Failed", "Failed"])):
                    self._add_pod(daemonset, node, phase, rng.choice(([owner], [owner, backup], [backup, owner])))
            for node in some(rng, self._workers, 2):
                owners = rng.choice(([], [{**owner, "uid": "an-earlier-set"}]))
                self._add_pod(daemonset, node, rng.choice(("Running", "Failed")), owners)
        self._oldest_pods = self.pods.revision
        self.turn_to(0)

    def _add_pod(self, daemonset: Object, node: str, phase: str, owners: list[Object]) -> None:
        template = daemonset["spec"]["template"]
        metadata = {**template["metadata"], **({"ownerReferences": owners} if owners else {})}
        name = f"{name_of(daemonset)}-{self.sim.rng.choice('bx')}q{self.pods.revision}z"
        self.pods.put(name, metadata, spec={**template["spec"], "nodeName": node}, status={"phase": phase})

    def turn_to(self, number: int) -> None:
        """Makes this set the one that is reconciled and judged."""
        self._name, self.uid = name_of(self._sets[number]), uid_of(self._sets[number])

    def set_node(self, name: str, state: str) -> None:
        rng, spare = self.sim.rng, self.spare
        alike = [(f"{spare}-parts", "true"), (f"example.com/{spare}", "true"), ("role", spare), ("gpu", "")]
        labels = [*node_labels(name).items(), *some(rng, alike, 2)]
        if state == "becomes a spare":
            labels.insert(rng.randint(0, len(labels)), (spare, rng.choice(("true", "", "false"))))
        ready = rng.choice(("Unknown", "False")) if state == "falls silent" else "True"
        taints = [{"key": "node.kubernetes.io/unreachable", "effect": "NoSchedule"}]
        spec = {"taints": taints} if ready == "Unknown" else rng.choice(({}, {}, {"unschedulable": True}))
        self.nodes.put(name, {"labels": dict(labels)}, spec=spec, status={"conditions": node_conditions(rng, ready)})

    def delete_a_pod(self) -> None:
        if pods := self.own(self.sim.rng.choice(self._workers)):
            self.sim.scene(f"a user deletes {name_of(pods[0])}")
            self.pods.delete(name_of(pods[0]))

    def drain(self) -> None:
        """Leaves no eligible node, and half of the time no node at all."""
        removes = self.sim.rng.random() < 0.5
        self.sim.scene(f"all nodes {'are removed' if removes else 'become spares'}")
        for node in self.nodes.now:
            if removes:
                self.nodes.delete(node)
            else:
                self.set_node(node, "becomes a spare")

    def rest(self, looks: int) -> None:
        for _ in range(looks):
            text = f"{HOST} still writes, although all pods and the status of {self._name} are as they should be"
            self.sim.require(not self.reconcile(faults=False), "quiet-when-done", text, "a busy apiserver")


def daemonset(sim: Simulation) -> None:
    cluster = DaemonCluster(sim)
    cluster.settle()
    for step in range(36):
        if step % 2 == 0:
            cluster.disturb()
        cluster.reconcile(faults=True)
    cluster.settle()
    sim.figures |= cluster.counts


def _varied(sim: Simulation) -> None:
    cluster, rng = _VariedCluster(sim), sim.rng
    for _ in range(rng.choice((1, 3, 5))):
        for _ in range(rng.randrange(8)):
            cluster.turn_to(rng.random() < 0.25)
            for change in some(rng, [cluster.disturb] * 4 + [cluster.delete_a_pod], 4):
                change()
            cluster.reconcile(faults=True)
        if rng.random() < 0.15:
            cluster.drain()
        for number in range(2):
            cluster.turn_to(number)
            cluster.settle()
    if rng.random() < 0.2:
        cluster.boot()
    cluster.rest(rng.choice((2, 2, 2, 2, 35)))


TRIALS = {"daemonset": daemonset, "daemonset-varied": _varied}
