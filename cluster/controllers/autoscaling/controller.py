"""Adapts the number of a workload's pods to their load (Kubernetes: pkg/controller/podautoscaler).

`metrics.py` reads what pods use, `replicas.py` calculates how many are needed, and
`behavior.py` limits how fast the number changes.

Autoscalers are read when their turn comes, not watched, so that a cluster without one has no messages for them. Only
the leader remembers what was recommended: after a failover the window begins with the current number.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

from cluster.api import meta, selectors
from cluster.api.kinds import key_for
from cluster.api.quantity import parse
from cluster.base.errors import StatusError
from cluster.controllers import indexes
from cluster.controllers.autoscaling.behavior import Bounds, History, decide, record_change
from cluster.controllers.autoscaling.metrics import FAILURES, Result, evaluate, failure, request
from cluster.controllers.autoscaling.replicas import Look, MetricError, Tolerances
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Action, Ask, Emit, Object, Plan, Update
from cluster.controllers.reasons import seen, subject_at
from cluster.controllers.view import View
from cluster.journal.decisions.values import Decision

KIND = "HorizontalPodAutoscaler"
TOLERANCE = 0.1
ABOVE, BELOW = "Current number of replicas above Spec.MaxReplicas", "Current number of replicas below Spec.MinReplicas"


@dataclass(slots=True)
class Memory:
    """By autoscaler. `due`: monotonic time of the next look; `selectors`: of its workload's pods."""

    due: dict[str, float] = field(default_factory=dict)
    histories: dict[str, History] = field(default_factory=dict)
    selectors: dict[str, str] = field(default_factory=dict)

    def forget(self, key: str) -> None:
        for entries in (self.due, self.histories, self.selectors):
            entries.pop(key, None)


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """A look at the workload once per `autoscaler_sync`, the first that long after the autoscaler was created."""
    memory: Memory = ctx.memory
    namespace, name = meta.split_key(key)
    found = view.get(KIND, namespace, name)
    if found is None or meta.deleting(found):
        memory.forget(key)
        return DONE
    every = ctx.timing.autoscaler_sync
    left = memory.due.setdefault(key, ctx.monotonic + every) - ctx.monotonic
    if left > 0.001:
        return Plan((), left)
    if left < -every:  # another manager led in between, and knows what this one does not
        memory.histories.pop(key, None)
    memory.due[key] = ctx.monotonic + every

    def look(answers: Sequence[Object | StatusError]) -> Sequence[Action]:
        (answer,) = answers
        if isinstance(answer, StatusError):
            return ()  # it is gone, or there is no answer: the next look follows
        return _Autoscaler(view, key, ctx, answer).read_scale()

    return Plan((Ask((lambda client: client.get(KIND, name, namespace),), look),), every)


class _Autoscaler:
    """One look at one workload."""

    def __init__(self, view: View, key: str, ctx: Context, obj: Object) -> None:
        self._view = view
        self._key = key
        self._ctx = ctx
        self._memory: Memory = ctx.memory
        self._obj = obj
        self._spec = obj["spec"]
        self._old = obj.get("status") or {}
        self._conditions: list[Object] = list(self._old.get("conditions") or ())
        self._metrics: list[Object] = []
        self._events: list[Action] = []
        self._namespace = meta.namespace_of(obj)
        self._least = 1 if self._spec.get("minReplicas") is None else int(self._spec["minReplicas"])
        self._current = 0
        target = self._spec["scaleTargetRef"]
        self._kind = key_for(target["kind"], target.get("apiVersion") or "v1")

    def read_scale(self) -> Sequence[Action]:
        target, kind = self._spec["scaleTargetRef"], self._kind
        if kind.endswith("."):
            return self._scaled(StatusError("NotFound", f'no matches for kind "{target["kind"]}" in group ""'))
        return [
            Ask((lambda client: client.get_scale(kind, target["name"], self._namespace),), lambda a: self._scaled(a[0]))
        ]

    def _scaled(self, scale: Object | StatusError) -> Sequence[Action]:
        if isinstance(scale, StatusError):
            text = f"the HPA controller was unable to get the target's current scale: {scale.message}"
            self._emit("Warning", "FailedGetScale", scale.message)
            self._set("AbleToScale", "False", "FailedGetScale", text)
            return self._finish(self._old)
        text = "the HPA controller was able to get the target's current scale"
        self._set("AbleToScale", "True", "SucceededGetScale", text)
        self._current = int(scale["spec"].get("replicas") or 0)
        history = self._memory.histories.setdefault(self._key, History())
        if not history.recommended:
            history.recommended.append((self._ctx.monotonic, self._current))
        most = int(self._spec["maxReplicas"])
        if self._current == 0 and not self._may_leave_zero():
            text = "scaling is disabled since the replica count of the target is zero"
            self._set("ScalingActive", "False", "ScalingDisabled", text)
            return self._finish(self._counts(self._current))
        if self._current > most:
            return self._rescale(most, ABOVE)
        if 0 < self._current < self._least:
            return self._rescale(self._least, BELOW)
        return self._measure(scale["status"])

    def _may_leave_zero(self) -> bool:
        """Only if this autoscaler removed the last pod, and not a user, and there is a metric without pods."""
        removed = meta.condition({"status": {"conditions": self._conditions}}, "ScaledToZero") or {}
        return removed.get("status") == "True" and self._has_outer_metric()

    def _has_outer_metric(self) -> bool:
        return any(metric["type"] in ("Object", "External") for metric in self._spec.get("metrics") or ())

    # ── metrics ──────────────────────────────────────────────────────────────────────────────────────────────

    def _measure(self, status: Object) -> Sequence[Action]:
        selector = status.get("selector") or ""
        if not selector:
            self._emit("Warning", "SelectorRequired", "selector is required")
            return self._give_up(
                "InvalidSelector", "the HPA target's scale is missing a selector", "selector is required"
            )
        self._memory.selectors[self._key] = selector
        wanted = selectors.parse_label_selector(selector)
        pods = indexes.selected(self._view, "Pod", self._namespace, wanted)
        if len(others := self._autoscalers_of(pods)) > 1:
            text = f"pods by selector {selector} are controlled by multiple HPAs: [{' '.join(others)}]"
            self._emit("Warning", "AmbiguousSelector", text)
            return self._give_up("AmbiguousSelector", text, text)
        timing = self._ctx.timing
        look = Look(
            self._namespace,
            self._current,
            pods,
            self._tolerances(),
            self._ctx.now,
            timing.autoscaler_initial_readiness,
            timing.autoscaler_cpu_initialization,
        )
        exist = int(status.get("replicas") or 0)
        requests = tuple(request(metric, self._namespace, selector) for metric in self._spec["metrics"])
        return [Ask(requests, lambda answers: self._measured(answers, look, exist))]

    def _autoscalers_of(self, pods: Sequence[Object]) -> list[str]:
        """Those whose workloads select one of these pods, as Kubernetes prints them."""
        found = []
        for key, text in sorted(self._memory.selectors.items()):
            namespace, name = meta.split_key(key)
            selector = selectors.parse_label_selector(text)
            if namespace == self._namespace and any(selector.matches(meta.labels_of(pod)) for pod in pods):
                found.append(f"{{{name} {namespace}}}")
        return found

    def _tolerances(self) -> Tolerances:
        behavior = self._spec.get("behavior") or {}
        given = [(behavior.get(direction) or {}).get("tolerance") for direction in ("scaleDown", "scaleUp")]
        down, up = (TOLERANCE if value is None else float(parse(value)) for value in given)
        return Tolerances(down, up)

    def _measured(self, answers: Sequence[Object | StatusError], look: Look, exist: int) -> Sequence[Action]:
        """The metric that needs the most pods decides. If one fails, the others may only add pods."""
        results: list[Result] = []
        failures: list[tuple[Object, MetricError]] = []
        for metric, answer in zip(self._spec["metrics"], answers, strict=True):
            try:
                results.append(evaluate(metric, answer, look, exist))
                self._metrics.append(results[-1].status)
            except MetricError as error:
                self._emit("Warning", FAILURES[metric["type"]], str(error))
                self._metrics.append({"type": metric["type"]})
                failures.append((metric, error))
        best = max(results, key=lambda result: result.replicas, default=None)
        if best is None or (failures and best.replicas < self._current):
            metric, first = failures[0]
            count = f"{len(failures)} invalid out of {len(answers)}"
            text = f"invalid metrics ({count}), first error is: {failure(metric, first)}"
            return self._give_up(
                FAILURES[metric["type"]], f"the HPA was unable to compute the replica count: {first}", text
            )
        text = f"the HPA was able to successfully calculate a replica count from {best.name}"
        self._set("ScalingActive", "True", "ValidMetricFound", text)
        return self._decide(best)

    def _give_up(self, reason: str, message: str, error: str) -> Sequence[Action]:
        """Leave the number of pods as it is."""
        self._set("ScalingActive", "False", reason, message)
        self._emit("Warning", "FailedComputeMetricsReplicas", error)
        return self._finish(self._counts(int(self._old.get("desiredReplicas") or 0)))

    # ── the new number ───────────────────────────────────────────────────────────────────────────────────────

    def _decide(self, best: Result) -> Sequence[Action]:
        window = self._ctx.timing.autoscaler_scale_down_window
        bounds = Bounds(self._current, self._least, int(self._spec["maxReplicas"]), window)
        if self._ctx.is_disabled("autoscaler-bounds"):
            bounds = Bounds(self._current, 1, bounds.most + 1, window)
        history = self._memory.histories[self._key]
        if self._ctx.is_disabled("autoscaler-window"):
            history.recommended.clear()
        decision = decide(history, self._spec.get("behavior"), bounds, best.replicas, self._ctx.monotonic)
        self._set("AbleToScale", "True", *decision.able)
        self._set("ScalingLimited", "True" if decision.is_limited else "False", *decision.limited)
        replicas, reason = decision.replicas, _reason(best, self._current)
        if self._current == 0 and replicas < self._least:
            replicas, reason = self._least, reason or BELOW
        if replicas == self._current:
            return self._finish(self._counts(self._current))
        return self._rescale(replicas, reason)

    def _rescale(self, replicas: int, reason: str) -> Sequence[Action]:
        """Kubernetes repeats a write that meets a conflict with the newest version; this one names no version."""
        target, kind = self._spec["scaleTargetRef"], self._kind

        def done(answers: Sequence[Object | StatusError]) -> Sequence[Action]:
            return self._rescaled(answers[0], replicas, reason)

        subject = subject_at(kind, self._namespace, target["name"])
        facts = {"before": self._current, "replicas": replicas, "reason": reason}
        decision = Decision(subject, "autoscaled", facts, (seen(self._obj, "created", "spec"),))
        return [
            Ask(
                (lambda client: client.scale(kind, target["name"], self._namespace, replicas),), done, decision=decision
            )
        ]

    def _rescaled(self, answer: Object | StatusError, replicas: int, reason: str) -> Sequence[Action]:
        if isinstance(answer, StatusError):
            text = f"New size: {replicas}; reason: {reason}; error: {answer.message}"
            self._emit("Warning", "FailedRescale", text)
            text = f"the HPA controller was unable to update the target scale: {answer.message}"
            self._set("AbleToScale", "False", "FailedUpdateScale", text)
            return self._finish(self._counts(int(self._old.get("desiredReplicas") or 0)))
        text = f"the HPA controller was able to update the target scale to {replicas}"
        self._set("AbleToScale", "True", "SucceededRescale", text)
        self._emit("Normal", "SuccessfulRescale", f"New size: {replicas}; reason: {reason}")
        history = self._memory.histories.setdefault(self._key, History())
        record_change(history, self._spec.get("behavior"), replicas - self._current, self._ctx.monotonic)
        if replicas == 0 and self._has_outer_metric():
            self._set("ScaledToZero", "True", "ScaledToZero", "the HPA controller scaled the workload to zero")
        else:
            text = "the HPA controller did not scale the workload to zero"
            self._set("ScaledToZero", "False", "NotScaledToZero", text)
        return self._finish({**self._counts(replicas), "lastScaleTime": meta.timestamp(self._ctx.now)})

    # ── the status ───────────────────────────────────────────────────────────────────────────────────────────

    def _counts(self, desired: int) -> Object:
        status: dict[str, Any] = {"currentReplicas": self._current, "desiredReplicas": desired}
        if self._metrics:
            status["currentMetrics"] = self._metrics
        if self._old.get("lastScaleTime"):
            status["lastScaleTime"] = self._old["lastScaleTime"]
        return status

    def _finish(self, status: Object) -> Sequence[Action]:
        status = {**status, "conditions": self._conditions}
        return (
            self._events if status == self._old else [*self._events, Update({**self._obj, "status": status}, "status")]
        )

    def _set(self, type: str, status: str, reason: str, message: str) -> None:
        now = meta.timestamp(self._ctx.now)
        self._conditions = meta.set_condition(self._conditions, type, status, reason, message, now)

    def _emit(self, type: Any, reason: str, message: str) -> None:
        self._events.append(Emit(self._obj, type, reason, message))


def _reason(best: Result, current: int) -> str:
    if best.replicas > current:
        return f"{best.name} above target"
    return "All metrics below target" if best.replicas < current else ""


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind == KIND:
        yield meta.key_of(new or old or {})


CONTROLLER = Controller(
    name="horizontal-pod-autoscaler",
    kinds=("Pod",),
    keys=_keys,
    reconcile=reconcile,
    memory=Memory,
    all_kinds=True,
)
