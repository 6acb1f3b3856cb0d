"""Causes that lie in there being only one pod."""

from __future__ import annotations

from cluster._experiments.survival.application import Workload, notices_hangs
from cluster._experiments.survival.causes.evidence import Case
from cluster._experiments.survival.causes.kind import Account, Kind, Mend
from cluster._experiments.survival.causes.subject import ROLLS_OUT, Subject
from cluster._kubernetes.api.meta import Object

DOUBLES = f"It doubles the workload's resources and connections. {ROLLS_OUT}"
SEVERAL_COPIES = (
    "Two copies of the program may run at once. It keeps no sessions, counters or other state in its own memory or "
    "files, and does no work that must happen only once."
)
_OVERLAP = (
    "Its rolling update runs two copies for a moment. If that must never happen, use the strategy Recreate, which "
    "makes each rollout an outage."
)


def _lost_its_only_pod(case: Case) -> bool:
    if not case.is_alone or case.workload.ref.kind == "Pod":
        return False
    if case.fault_name == "upgrade":  # it has evicted the pods beside this one too
        return False
    if case.fault_name == "hang":  # otherwise the outage lasts because nothing ends the hang
        return notices_hangs(case.server.get("livenessProbe"))
    return True


def why_not_two(it: Subject) -> str:
    """Returns why a workload gets no patch for a second replica, or ""."""
    if it.workload.autoscaler and (why := it.why_unpatchable(it.workload.autoscaler)):
        return why
    return it.why_not_multiply()


def second_replica(it: Subject) -> tuple[Object, ...]:
    """Returns the patches for two replicas that stay apart. Ask `why_not_two` first."""
    if it.workload.autoscaler is None:
        return (it.pod_patch(it.spread(), replicas=2),)
    scaled = it.patch({"minReplicas": 2}, it.workload.autoscaler)
    return (scaled, it.pod_patch(it.spread())) if it.spread() else (scaled,)


class OneReplica(Kind):
    key = "one-replica"

    def harmed(self, case: Case) -> bool:
        if case.fault.progress == "rollout":
            return False  # a single replica can be rolled out without a gap, so the strategy is the cause
        return _lost_its_only_pod(case) and case.nature is None

    def account(self, it: Subject) -> Account:
        if autoscaler := it.workload.autoscaler:
            return Account(
                f"The autoscaler of {it.title} lets it shrink to one replica.", autoscaler, "spec.minReplicas"
            )
        return Account(f"{it.title} has one replica.", it.ref, "spec.replicas")

    def mend(self, it: Subject) -> Mend:
        advice = "If the program can run twice, run two replicas and keep them apart."
        if why := why_not_two(it):
            return Mend.withheld(advice, why)
        return Mend(advice, second_replica(it), SEVERAL_COPIES, DOUBLES, guards=("rollout",), adds_pods=True)


class SingleInstance(Kind):
    key = "single-instance"
    category = "risk"

    def harmed(self, case: Case) -> bool:
        if case.is_lone_store and case.fault.progress == "rollout":
            return True
        return _lost_its_only_pod(case) and case.nature is not None

    def account(self, it: Subject) -> Account:
        assert it.nature is not None
        sentence = f"{it.title} has one pod, and may be alone on purpose: {it.nature.sign}."
        return Account(sentence, it.ref, "spec.replicas")

    def mend(self, it: Subject) -> Mend:
        assert it.nature is not None
        advice = [it.nature.advice]
        if it.ref.kind == "StatefulSet" or it.workload.has_claims:
            advice.append("On a lost node it stays down until the node is back, deleted or tainted out-of-service.")
        if it.nature.keeps_data and _overlaps(it.workload):
            advice.append(_OVERLAP)
        return Mend(" ".join(advice))


def _overlaps(workload: Workload) -> bool:
    update = (workload.spec.get("strategy") or {}).get("rollingUpdate")
    return update is not None and update.get("maxSurge") not in (0, "0%")


class NoController(Kind):
    key = "no-controller"

    def harmed(self, case: Case) -> bool:
        return case.workload.ref.kind == "Pod" and case.had_no_pod

    def account(self, it: Subject) -> Account:
        return Account(f"{it.title} has no controller that would replace it.", it.ref, "kind")

    def mend(self, it: Subject) -> Mend:
        return Mend("Make it a StatefulSet." if it.nature else "Make it a Deployment.")
