"""The DaemonSet controller in which a student's code creates and deletes the pods (lab 7).

That code sees only the nodes that the template's selectors and tolerations allow, and no pod that is being deleted.
Ours adds the figures of the status that the lab leaves out.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from capstan.course.labs.hosts.seam import Seam
from capstan.course.labs.shells import Object
from capstan.course.labs.shells import controller as shells
from cluster.api import meta, views
from cluster.controllers.controller import Context, Controller
from cluster.controllers.controller_revisions import HASH
from cluster.controllers.daemonset import controller as ours
from cluster.controllers.daemonset.pods import node_eligibility, target_node, with_standard_tolerations
from cluster.controllers.plan import Action, Create, Delete, Emit, Plan, PlanBuilder, Update
from cluster.controllers.view import View

PERIOD = 1.0
PATIENCE = 12
"""The lab gives a controller so many calls to bring a cluster to rest in which nothing else changes."""
FIGURES = ("desiredNumberScheduled", "currentNumberScheduled")


def controllers(seam: Seam) -> tuple[Controller, ...]:
    def keys(view: View, kind: str, old: Object | None, new: Object | None) -> list[str]:
        """A new set is reconciled at once, and from then on every second."""
        return [meta.key_of(new)] if kind == "DaemonSet" and new and not old else []

    def reconcile(view: View, key: str, ctx: Context) -> Plan:
        sets: dict[str, StudentDaemonSet] = ctx.memory
        daemonset = view.get("DaemonSet", *meta.split_key(key))
        if daemonset is None:
            sets.pop(key, None)
            return Plan()
        if meta.deleting(daemonset):
            return Plan(requeue_after=PERIOD)
        if key not in sets:
            sets[key] = StudentDaemonSet(seam, ctx.rng.getrandbits(32))
        return sets[key].reconcile(view, daemonset, ctx)

    return (Controller(ours.CONTROLLER.name, ("DaemonSet", "Pod", "Node"), keys, reconcile, memory=dict),)


@dataclass(frozen=True, slots=True)
class _Seen:
    """One set as the student's code sees it. `pods` are by name, and `eligible` are the names of nodes."""

    daemonset: Object
    nodes: list[Object]
    pods: dict[str, Object]
    eligible: list[str]

    def running(self, node: str) -> list[str]:
        return [n for n, p in self.pods.items() if (p["spec"]["nodeName"], p["status"]["phase"]) == (node, "Running")]


class StudentDaemonSet:
    """The student's controller of one set, with a memory of its own."""

    def __init__(self, seam: Seam, seed: int) -> None:
        self._seam, self._shell = seam, shells.ControllerShell(seam.load)
        self._last: _Seen | None = None
        self._unchanged = 0
        self._warned = ""
        seam.ask(self._shell.boot, "daemonset", seed)

    def reconcile(self, view: View, daemonset: Object, ctx: Context) -> Plan:
        owned = view.owned_by(meta.uid_of(daemonset), "Pod")
        seen, plan = self._see(view, daemonset, owned), PlanBuilder(requeue_after=PERIOD)
        objects = {"DaemonSet": [seen.daemonset], "Node": seen.nodes, "Pod": list(seen.pods.values())}
        actions = self._seam.ask(self._shell.reconcile, meta.key_of(daemonset), ctx.monotonic, objects)
        self._judge_rest(seen, bool(actions))
        if ctx.failure and ctx.failure.verb == "create" and ctx.failure.reason != "AlreadyExists":
            plan.add(Emit(daemonset, "Warning", "FailedCreate", ctx.failure.message))
        ending = {meta.name_of(pod) for pod in owned if meta.deleting(pod)}
        figures, created = seen.daemonset["status"], dict[str, str]()
        for action in actions:
            if isinstance(action, Create):
                # The apiserver would refuse the name, which would hold up the rest of the plan while a node is lost.
                if self._judge_create(seen, action.obj, created) not in ending:
                    plan.add(Create(_in_namespace(action.obj, meta.namespace_of(daemonset))))
            elif isinstance(action, shells.Delete):
                plan.add(self._deletion(seen, action))
                ending.add(action.name)
            else:
                figures = self._figures_in(action)
        plan.actions += self._status(daemonset, seen, owned, figures, ctx)
        return plan.build()

    def _see(self, view: View, daemonset: Object, owned: list[Object]) -> _Seen:
        pods = {}
        for pod in (pod for pod in owned if not meta.deleting(pod)):
            status = {"phase": "Failed" if views.pod_terminal(pod) else "Running"}
            pods[meta.name_of(pod)] = {**pod, "spec": {**pod["spec"], "nodeName": target_node(pod)}, "status": status}
        taken, nodes = {pod["spec"]["nodeName"] for pod in pods.values()}, []
        for node in view.list("Node"):
            fit = node_eligibility(daemonset, node)
            if fit.should_run or (fit.should_continue and meta.name_of(node) in taken):
                nodes.append({**node, "metadata": {**node["metadata"], "labels": dict(meta.labels_of(node))}})
        template = daemonset["spec"]["template"]
        labels = {**meta.labels_of(template), HASH: meta.template_hash(template)}
        template = {
            "metadata": {**template["metadata"], "labels": labels},
            "spec": {**template["spec"], "tolerations": with_standard_tolerations(template["spec"])},
        }
        status = {name: (daemonset.get("status") or {}).get(name, 0) for name in FIGURES}
        spare = self._seam.code.parameters.get("spare_label", "spare")
        eligible = [meta.name_of(node) for node in nodes if spare not in meta.labels_of(node)]
        return _Seen(
            {**daemonset, "spec": {**daemonset["spec"], "template": template}, "status": status}, nodes, pods, eligible
        )

    def _judge_create(self, seen: _Seen, pod: Object, created: dict[str, str]) -> str:
        """Returns the pod's name. `created` has the names of this plan's earlier pods by their node."""
        match pod:
            case {
                "kind": "Pod",
                "metadata": {"name": str(name), "ownerReferences": [*owners]},
                "spec": {"nodeName": str(node)},
            } if any(isinstance(owner, dict) and owner.get("uid") == meta.uid_of(seen.daemonset) for owner in owners):
                if others := sorted({*seen.running(node), created.setdefault(node, name)} - {name}):
                    self._seam.broken(
                        "created-once", f"creates {name} on {node}, which has {', '.join(others)} already"
                    )
                return name
        self._seam.nonsense("a new pod needs its kind, a name, the set's uid as an owner, and a node's name")

    def _deletion(self, seen: _Seen, action: shells.Delete) -> Delete:
        pod, namespace = seen.pods.get(action.name), meta.namespace_of(seen.daemonset)
        if pod is None or (action.kind, action.namespace) != ("Pod", namespace):
            self._seam.broken("keeps-good-pods", f"deletes {action.name}, which is not among the set's pods")
        node = pod["spec"]["nodeName"]
        if action.uid != meta.uid_of(pod):
            self._seam.broken("deletes-what-it-saw", f"deletes {action.name} on {node} without naming its uid")
        if node in seen.eligible and seen.running(node) == [action.name]:
            self._seam.broken("keeps-good-pods", f"deletes {action.name}, which runs on the eligible node {node}")
        return Delete("Pod", namespace, action.name, action.uid)

    def _figures_in(self, action: Update) -> Object:
        match action:
            case Update({"kind": "DaemonSet", "status": dict(status)}, "status"):
                if all(type(status.get(name, 0)) is int for name in FIGURES):
                    return {name: status.get(name, 0) for name in FIGURES}
        self._seam.nonsense(f"it may write pods, and whole numbers into the set's status, not {action}")

    def _judge_rest(self, seen: _Seen, writes: bool) -> None:
        """Stops the host if its controller rests too early, or does not rest when all is right."""
        last, self._last = self._last, seen
        same = last and (last.pods.keys(), last.eligible) == (seen.pods.keys(), seen.eligible)
        self._unchanged = self._unchanged + 1 if same and last and last.daemonset == seen.daemonset else 0
        if self._unchanged < PATIENCE or (last and last.pods != seen.pods):
            return
        name, broken = meta.key_of(seen.daemonset), self._seam.broken
        has = sorted((pod["spec"]["nodeName"], pod["status"]["phase"]) for pod in seen.pods.values())
        covered = has == sorted((node, "Running") for node in seen.eligible)
        counted = all(figure == len(seen.eligible) for figure in seen.daemonset["status"].values())
        if not writes and not covered:
            text = f"leaves {name} with pods on {[node for node, _ in has]}, where {seen.eligible} are eligible"
            broken("daemonset-coverage", text, f"{name} does not have one running pod on each eligible node")
        if not writes and not counted:
            text = f"leaves {name} with the status {seen.daemonset['status']} for {len(seen.eligible)} nodes"
            broken("status-true", text, "kubectl shows wrong numbers")
        if writes and covered and counted:
            broken("quiet-when-done", f"still writes for {name}, although all has been right for {PATIENCE} calls")

    def _status(
        self, daemonset: Object, seen: _Seen, owned: list[Object], figures: Object, ctx: Context
    ) -> Iterator[Action]:
        revision = meta.template_hash(daemonset["spec"]["template"])
        pods = [pod for pod in owned if not meta.deleting(pod) and target_node(pod) in seen.eligible]
        wait = daemonset["spec"].get("minReadySeconds") or 0
        available = sum(views.pod_available(pod, wait, ctx.now) for pod in pods)
        status = {
            **figures,
            "numberMisscheduled": sum(pod["spec"]["nodeName"] not in seen.eligible for pod in seen.pods.values()),
            "numberReady": sum(map(views.pod_ready, pods)),
            "numberAvailable": available,
            "numberUnavailable": max(0, figures["desiredNumberScheduled"] - available),
            "updatedNumberScheduled": sum(meta.labels_of(pod).get(HASH) == revision for pod in pods),
            "observedGeneration": meta.generation_of(daemonset),
        }
        if status["updatedNumberScheduled"] < len(pods) and self._warned != revision:
            self._warned = revision
            text = f"{self._seam.code.title} has no rolling update; delete a pod to get the new template"
            yield Emit(daemonset, "Warning", "NotInLab", text)
        old = daemonset.get("status") or {}
        if any(old.get(name, 0) != figure for name, figure in status.items()):
            yield Update({**daemonset, "status": old | status}, "status")


def _in_namespace(pod: Object, namespace: str) -> Object:
    return {"apiVersion": "v1", **pod, "metadata": {**pod["metadata"], "namespace": namespace}}
