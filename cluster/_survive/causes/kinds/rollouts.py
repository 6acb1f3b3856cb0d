"""Causes that lie in a rollout's strategy, or that keep a rollout from ending."""

from __future__ import annotations

from cluster._kubernetes.api import views
from cluster._survive.application import placement
from cluster._survive.application.model import Ref
from cluster._survive.application.placement import ZONE_KEYS
from cluster._survive.causes.kinds.evidence import Case
from cluster._survive.causes.kinds.kind import Account, Kind, Mend
from cluster._survive.causes.kinds.replicas import SEVERAL_COPIES
from cluster._survive.causes.kinds.subject import Subject
from cluster._survive.trials import grounds

_TWO_VERSIONS = "The old and the new version may run side by side for a while."


def _stopped_all_first(case: Case, strategy: str) -> bool:
    workload = case.workload
    if case.fault.progress != "rollout" or workload.ref.kind != "Deployment" or not case.is_emptied:
        return False
    if workload.replicas == 1 and case.nature:
        return False  # it is right that such a workload stops its pod first
    return bool(workload.strategy["type"] == strategy)


def _one_by_one(it: Subject, advice: str, condition: str = "") -> Mend:
    """Returns a rolling update without a surge, which needs no spare zone, node or quota."""
    if it.nature:
        return Mend.withheld(advice, it.nature.sign)
    if why := it.why_unpatchable():
        return Mend.withheld(advice, why)
    strategy = {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
    cost = f"During a rollout, {it.workload.replicas - 1} of the {it.workload.replicas} pods carry the load."
    return Mend(advice, (it.patch({"strategy": strategy}),), condition, cost, guards=("rollout",))


class Recreate(Kind):
    key = "recreate"
    trait = "the strategy Recreate"

    def harmed(self, case: Case) -> bool:
        return _stopped_all_first(case, "Recreate")

    def account(self, it: Subject) -> Account:
        sentence = f"The strategy Recreate of {it.title} stops all old pods before a new one is ready."
        return Account(sentence, it.ref, "spec.strategy.type")

    def mend(self, it: Subject) -> Mend:
        return _one_by_one(it, "If two versions may run at once, replace one pod at a time.", _TWO_VERSIONS)


class MaxUnavailable(Kind):
    key = "max-unavailable"
    trait = "rollouts that stop all old pods first"

    def harmed(self, case: Case) -> bool:
        return _stopped_all_first(case, "RollingUpdate")

    def account(self, it: Subject) -> Account:
        sentence = f"The maxUnavailable of {it.title} stops all old pods before a new one is ready."
        return Account(sentence, it.ref, "spec.strategy.rollingUpdate.maxUnavailable")

    def mend(self, it: Subject) -> Mend:
        if it.workload.replicas > 1:
            return self._lowered(it, 1, "Let a rollout stop only one pod at a time.", _TWO_VERSIONS)
        return self._lowered(it, 0, "Let a rollout keep the old pod until the new one is ready.", SEVERAL_COPIES)

    def _lowered(self, it: Subject, most: int, advice: str, condition: str) -> Mend:
        if why := it.why_not_multiply():
            return Mend.withheld(advice, why)
        patch = it.patch({"strategy": {"rollingUpdate": {"maxUnavailable": most}}})
        return Mend(advice, (patch,), condition, "Rollouts take longer.", guards=("rollout",))


class _BlockedSurge(Kind):
    gain = "the rollout ended"
    ends_a_stall = True

    def _without_surge(self, it: Subject, other_way: str) -> Mend:
        advice = f"Let a rollout stop an old pod first, with maxUnavailable 1 and no surge, or {other_way}."
        if it.ref.kind != "Deployment" or it.workload.replicas == 1:
            return Mend.withheld(advice, "its clients would then have no pod during a rollout")
        return _one_by_one(it, advice)


class QuotaBlocksSurge(_BlockedSurge):
    key = "quota-blocks-surge"
    trait = "no quota for the extra pod of a rollout"

    def blocked(self, case: Case) -> bool:
        has_quota = bool(case.setup.application.objects("ResourceQuota", case.workload.ref.namespace))
        return case.fault.progress == "rollout" and has_quota and case.is_stuck_for("FailedCreate")

    def account(self, it: Subject) -> Account:
        quota = Ref.of(it.application.objects("ResourceQuota", it.ref.namespace)[0])
        sentence = (
            f"A ResourceQuota has no room for the extra pod of a rollout of {it.title}, so the rollout never ends."
        )
        return Account(sentence, quota, "spec.hard")

    def mend(self, it: Subject) -> Mend:
        return self._without_surge(it, "raise the quota")


class AntiAffinityBlocksSurge(_BlockedSurge):
    key = "anti-affinity-blocks-surge"
    trait = "no place for the extra pod of a rollout"

    def blocked(self, case: Case) -> bool:
        is_exclusive = bool(placement.exclusive_keys(case.workload))
        return case.fault.progress == "rollout" and is_exclusive and case.is_stuck_for("FailedScheduling")

    def account(self, it: Subject) -> Account:
        place, key = "node", grounds.NODES
        if placement.exclusive_keys(it.workload).intersection(ZONE_KEYS):
            place, key = "zone", grounds.ZONES
        path = f"{it.workload.pod_path}.affinity.podAntiAffinity"
        if views.host_ports({"spec": it.workload.pod}) and place == "node":
            path = it.path("ports")
        sentence = f"Each pod of {it.title} needs a {place} of its own, and none is left for the extra pod of a "
        sentence += "rollout, so the rollout never ends."
        return Account(sentence, it.ref, path, grounds.cluster_assumed(it.setup, key))

    def mend(self, it: Subject) -> Mend:
        return self._without_surge(it, "only prefer that the pods stay apart")
