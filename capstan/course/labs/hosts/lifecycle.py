"""The node lifecycle in which a student's controller finds lost nodes and evicts their pods (lab 9).

The student's clock runs at such a rate that its grace period lasts as long as the cluster's. Ours does the rest: the
taints that follow from a node's conditions, the readiness of pods on a lost node, and evictions for other taints.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import partial
from math import inf
from typing import Any, cast

from capstan.course.labs.hosts.seam import Seam
from capstan.course.labs.shells import Object
from capstan.course.labs.shells import controller as shells
from cluster.api import meta, views
from cluster.controllers.controller import Context, Controller
from cluster.controllers.nodelifecycle import controller as nodelifecycle
from cluster.controllers.nodelifecycle import tainteviction
from cluster.controllers.nodelifecycle.controller import LEASE_NAMESPACE, UNREACHABLE
from cluster.controllers.plan import Action, Create, Delete, Emit, Plan, PlanBuilder, Update
from cluster.controllers.view import View

PERIOD = 5.0
"""Seconds of the student's clock between two calls."""
ROUNDING = 0.001
WHOLE_CLUSTER = "/"
"""The key of the student's controller, which is no node's name."""


def controllers(seam: Seam) -> tuple[Controller, ...]:
    def reconcile(view: View, key: str, ctx: Context) -> Plan:
        student: StudentLifecycle = ctx.memory
        return student.reconcile(view, ctx) if key == WHOLE_CLUSTER else _taints(view, key, ctx)

    def evict_for_other_taints(view: View, key: str, ctx: Context) -> Plan:
        return tainteviction.reconcile(cast(View, _WithoutUnreachable(view)), key, ctx)

    ours, memory = nodelifecycle.CONTROLLER, partial(StudentLifecycle, seam)
    return (
        Controller(ours.name, (*ours.kinds, "Pod"), ours.keys, reconcile, memory=memory, extra_keys=(WHOLE_CLUSTER,)),
        replace(tainteviction.CONTROLLER, reconcile=evict_for_other_taints),
    )


def _taints(view: View, name: str, ctx: Context) -> Plan:
    if (node := view.get("Node", "", name)) is None:
        return Plan()
    wanted = {(key, "NoSchedule") for key in nodelifecycle.unschedulable(node)}
    if key := nodelifecycle.execute_key(node):
        wanted.add((key, "NoExecute"))
    patch = nodelifecycle.taint_patch(node, wanted, ctx.now)
    return Plan((patch,) if patch else ())


@dataclass(frozen=True, slots=True)
class _WithoutUnreachable:
    """A view whose nodes lack the taint `unreachable`, so that only the student's code evicts from a lost node."""

    view: View

    def get(self, kind: str, namespace: str, name: str) -> Object | None:
        obj = self.view.get(kind, namespace, name)
        if obj is None or kind != "Node":
            return obj
        return {**obj, "spec": {**obj["spec"], "taints": [t for t in views.taints(obj) if t["key"] != UNREACHABLE]}}


@dataclass(slots=True)
class _Silence:
    """A node's Lease as the student's code has seen it, on its clock. `looks` counts its calls since the loss."""

    stamp: str
    since: float
    seen_lost: float = inf
    looks: int = 0


class StudentLifecycle:
    def __init__(self, seam: Seam) -> None:
        self._seam, self._shell = seam, shells.ControllerShell(seam.load)
        self._grace = float(seam.code.parameters.get("grace_seconds", 40))
        self._silences: dict[str, _Silence] = {}
        self._began: float | None = None
        self._now = 0.0

    def reconcile(self, view: View, ctx: Context) -> Plan:
        if self._began is None:
            self._began = ctx.monotonic
            self._seam.ask(self._shell.boot, "lifecycle", ctx.rng.getrandbits(32))
        rate = self._grace / ctx.timing.node_monitor_grace
        self._now = (ctx.monotonic - self._began) * rate
        plan = PlanBuilder(requeue_after=PERIOD / rate)
        nodes = {meta.name_of(node): node for node in view.list("Node")}
        if not nodes:
            return plan.build()
        pods = {meta.key_of(p): p for p in view.list("Pod") if views.pod_node(p) in nodes and not meta.deleting(p)}
        tolerates = {key: rate * _tolerates(pod) for key, pod in pods.items()}
        objects = {
            "Node": [_shown(node, status={"conditions": [_ready(node)]}) for node in nodes.values()],
            "Lease": [self._observe(name, view.get("Lease", LEASE_NAMESPACE, name)) for name in nodes],
            "Pod": [_shown_pod(pod, tolerates[key]) for key, pod in pods.items()],
        }
        states, evicted = {name: _ready(node)["status"] for name, node in nodes.items()}, []
        for action in self._seam.ask(self._shell.reconcile, "", self._now, objects):
            if isinstance(action, shells.Delete) and (key := f"{action.namespace}/{action.name}") in pods:
                self._judge_eviction(key, views.pod_node(pods[key]), tolerates[key], nodes)
                evicted.append(key)
            else:
                states.update(self._state_in(action, nodes))
        for name, node in nodes.items():
            self._judge_state(name, states[name], _ready(node)["status"])
            # Only a kubelet makes its node Ready: a new leader takes a dead node for alive, for one grace period.
            if states[name] == "Unknown" != _ready(node)["status"]:
                nodelifecycle.mark_unknown(plan, node, view.get("Lease", LEASE_NAMESPACE, name), ctx)
        for key, pod in pods.items():
            if key in evicted:
                plan.actions += self._eviction(pod)
            elif _ready(nodes[views.pod_node(pod)])["status"] == "Unknown":
                self._judge_patience(key, views.pod_node(pod), tolerates[key], nodes)
        return plan.build()

    def _observe(self, name: str, lease: Object | None) -> Object:
        """Returns the node's Lease as the student's code sees it. A node without one has never renewed it."""
        stamp = nodelifecycle.renew_time(lease) or meta.micro_timestamp(0)
        if name not in self._silences or self._silences[name].stamp != stamp:
            self._silences[name] = _Silence(stamp, self._now)
        if self._lost_for(name) > ROUNDING:
            silence = self._silences[name]
            silence.seen_lost, silence.looks = min(silence.seen_lost, self._now), silence.looks + 1
        absent = {"kind": "Lease", "metadata": {"name": name, "namespace": LEASE_NAMESPACE, "resourceVersion": "1"}}
        return _shown(lease or absent, spec={"renewTime": stamp})

    def _lost_for(self, node: str) -> float:
        return self._now - self._silences[node].since - self._grace

    def _state_in(self, action: Create | Update | shells.Delete, nodes: dict[str, Object]) -> dict[str, str]:
        match action:
            case Update(obj={"metadata": {"name": str(name)}, "status": {"conditions": [*conditions]}}):
                for condition in conditions if name in nodes else ():
                    match condition:
                        case {"type": "Ready", "status": "True" | "Unknown" as status}:
                            return {name: status}
        self._seam.nonsense(f"it may set a node's condition Ready and delete pods that exist, not {action}")

    def _judge_state(self, name: str, state: str, before: str) -> None:
        lost = self._lost_for(name)
        text = f"has {name} as Ready={state} {lost + self._grace:.1f} s after its last renewal, on the lab's clock"
        if state == "Unknown" != before and lost < -ROUNDING:
            self._seam.broken("lost-in-time", text)
        if state == "True" and self._silences[name].looks > 2:
            self._seam.broken("lost-in-time", text, f"kubectl shows the lost node {name} as Ready")

    def _judge_eviction(self, key: str, node: str, tolerates: float, nodes: dict[str, Object]) -> None:
        text, lost = f"evicts {key} from {node}", self._lost_for(node)
        if min(map(self._lost_for, nodes)) > ROUNDING:
            self._seam.broken("no-mass-eviction", f"{text} while all nodes are silent")
        if lost < tolerates - ROUNDING:
            text += f" after {lost + self._grace:.1f} s of silence; it tolerates {self._grace:g} + {tolerates:g} s"
            self._seam.broken("evicted-by-the-rules", f"{text} on the lab's clock")

    def _judge_patience(self, key: str, node: str, tolerates: float, nodes: dict[str, Object]) -> None:
        overdue = self._now - self._silences[node].seen_lost - tolerates
        if overdue > 2 * PERIOD and min(map(self._lost_for, nodes)) < -ROUNDING:
            text = f"has not evicted {key}, which was due {overdue:.1f} s ago on the lab's clock"
            self._seam.broken("evicted-by-the-rules", text, f"{key} is not replaced")

    def _eviction(self, pod: Object) -> Iterator[Action]:
        yield Delete("Pod", meta.namespace_of(pod), meta.name_of(pod), meta.uid_of(pod))
        yield Emit(pod, "Normal", "Evicted", f"{self._seam.code.title} evicts it from {views.pod_node(pod)}")


def _ready(node: Object) -> dict[str, str]:
    lost = (meta.condition(node, "Ready") or {}).get("status") == "Unknown"
    return {"type": "Ready", "status": "Unknown" if lost else "True"}


def _tolerates(pod: Object) -> float:
    delay = views.eviction_delay([{"key": UNREACHABLE, "effect": "NoExecute"}], views.tolerations(pod))
    return inf if delay is None else delay


def _shown(obj: Object, **parts: Any) -> Object:
    kept = ("name", "namespace", "uid", "resourceVersion", "labels")
    return {"kind": obj["kind"], "metadata": {k: v for k, v in obj["metadata"].items() if k in kept}, **parts}


def _shown_pod(pod: Object, tolerates: float) -> Object:
    toleration = {"key": UNREACHABLE, **({"tolerationSeconds": tolerates} if tolerates < inf else {})}
    return _shown(pod, spec={"nodeName": views.pod_node(pod), "tolerations": [toleration] * bool(tolerates)})
