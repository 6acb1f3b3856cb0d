"""Causes that lie in a wait which the manifest makes far longer than Kubernetes' default."""

import math

from capstan.scenario.user_workloads import notices_hangs
from capstan.survival.application.pod_timing import lost_node_toleration, stays_on_lost_node
from capstan.survival.causes.kinds.evidence import Case
from capstan.survival.causes.kinds.inherent import ProbePeriod
from capstan.survival.causes.kinds.kind import Account, Kind, Mend
from capstan.survival.causes.kinds.replicas import name_of_one_pod
from capstan.survival.causes.kinds.subject import ROLLS_OUT, Subject
from capstan.survival.trials import grounds
from cluster.api.meta import Object
from cluster.config.spec import PROFILES

_DEFAULTS = {"periodSeconds": 10, "failureThreshold": 3}
_LONG = 60
"""Twice the seconds in which a probe with the defaults gives up."""
_LONG_FOR_A_RESTART = 120
"""A needless restart does more harm than a needless loss of readiness, so more patience is usual there."""
_USUAL_TOLERATION = PROFILES["kubernetes"].default_toleration


def _until_failed(probe: Object | None) -> int:
    """Returns the seconds for which a probe bears with a hang, or 0 if it notices none."""
    if probe is None or not notices_hangs(probe):
        return 0
    return int(probe["failureThreshold"] * max(probe["periodSeconds"], probe["timeoutSeconds"]))


def _slowest_field(probe: Object) -> str:
    usual = _DEFAULTS | {"timeoutSeconds": _DEFAULTS["periodSeconds"]}
    return max(usual, key=lambda field: probe[field] / usual[field])


def _account_of_probe(it: Subject, kind: str, deed: str) -> Account:
    probe = it.container[f"{kind}Probe"]
    field = _slowest_field(probe)
    sentence = f"With {field} {probe[field]}, the {kind} probe of {it.title} needs {_until_failed(probe)} s to {deed}."
    return Account(sentence, it.ref, it.path(f"{kind}Probe.{field}"))


def _failed_after(case: Case, seconds: float) -> bool:
    return bool(case.failures_between(case.seen.since + seconds, math.inf))


class SlowReadinessProbe(Kind):
    key = "slow-readiness-probe"
    trait = "a readiness probe that needs more than a minute to notice a hang"
    gain = "the probe noticed the hang sooner"

    def harmed(self, case: Case) -> bool:
        is_slow = _until_failed(case.server.get("readinessProbe")) > _LONG
        return case.fault_name == "hang" and is_slow and not case.had_no_pod

    def account(self, it: Subject) -> Account:
        return _account_of_probe(it, "readiness", "stop the requests to a pod that hangs")

    def formerly(self, it: Subject) -> str:
        return ProbePeriod.key

    def mend(self, it: Subject) -> Mend:
        advice = "Let it give up within 30 s. A slow start needs no high failureThreshold in a readiness probe."
        if why := it.why_not_restart():
            return Mend.withheld(advice, why)
        probe = it.container["readinessProbe"]
        lowered = {field: usual for field, usual in _DEFAULTS.items() if probe[field] > usual}
        if _until_failed(probe | lowered) > _LONG:
            return Mend.withheld(advice, "only you know how long its answer may take")
        condition = "The probe does not fail in all pods at once, as it would if it asked a dependency."
        cost = f"A pod that is only busy loses its requests sooner. {ROLLS_OUT}"
        return Mend(advice, (it.container_patch({"readinessProbe": lowered}),), condition, cost)


class _LongerOutage(Kind):
    """Such a cause shows beside the one that has left the clients without a pod."""

    only_prolongs = True

    def formerly(self, it: Subject) -> str:
        return name_of_one_pod(it)


class SlowLivenessProbe(_LongerOutage):
    key = "slow-liveness-probe"
    trait = "a liveness probe that needs minutes to notice a hang"

    def harmed(self, case: Case) -> bool:
        is_slow = _until_failed(case.server.get("livenessProbe")) >= _LONG_FOR_A_RESTART
        return case.fault_name == "hang" and is_slow and case.had_no_pod

    def account(self, it: Subject) -> Account:
        return _account_of_probe(it, "liveness", "restart a pod that hangs")

    def mend(self, it: Subject) -> Mend:
        advice = "If that time is meant for a slow start, give it to a startup probe instead."
        return Mend.withheld(advice, "a probe that is too strict would kill healthy pods")


class LongGracePeriod(_LongerOutage):
    key = "long-grace-period"
    trait = "a grace period that lets a hang last"

    def harmed(self, case: Case) -> bool:
        stops = [time for pod in case.pods for time in pod.killed]
        was_stopped = any(case.seen.since < time < case.seen.until for time in stops)
        is_long = case.workload.grace_period(case.server.get("livenessProbe")) >= _LONG_FOR_A_RESTART
        return case.fault_name == "hang" and case.had_no_pod and was_stopped and is_long

    def account(self, it: Subject) -> Account:
        grace = it.workload.grace_period(it.container.get("livenessProbe"))
        sentence = f"A pod of {it.title} that hangs is restarted only after its grace period of {grace} s."
        is_of_probe = it.container.get("livenessProbe", {}).get("terminationGracePeriodSeconds") is not None
        holder = it.path("livenessProbe") if is_of_probe else it.workload.pod_path
        return Account(sentence, it.ref, f"{holder}.terminationGracePeriodSeconds")

    def mend(self, it: Subject) -> Mend:
        advice = "Give the liveness probe a shorter terminationGracePeriodSeconds of its own."
        return Mend.withheld(advice, "only you know how long the program needs to end safely")


def _longest_delay(container: Object) -> tuple[int, str]:
    """Returns the longest initial delay that keeps a container from being ready, with the name of its probe."""
    kinds = ("readinessProbe", "startupProbe")
    return max((container.get(kind, {}).get("initialDelaySeconds", 0), kind) for kind in kinds)


class LongInitialDelay(_LongerOutage):
    key = "long-initial-delay"
    trait = "a probe whose initial delay prolongs each outage"

    def harmed(self, case: Case) -> bool:
        if case.fault_name not in ("kill", "delete", "rollout", "drain") or not case.had_no_pod:
            return False  # under the other faults, most of the outage has another cause
        delay, _ = _longest_delay(case.server)
        return delay - case.setup.options.start_of(case.workload) > _LONG and _failed_after(case, _LONG)

    def account(self, it: Subject) -> Account:
        delay, kind = _longest_delay(it.container)
        sentence = f"The {kind} of {it.title} keeps each new pod from getting requests for {delay} s."
        assumes = grounds.start_assumed(it.setup, it.workload)
        return Account(sentence, it.ref, it.path(f"{kind}.initialDelaySeconds"), assumes)

    def mend(self, it: Subject) -> Mend:
        advice = "Lower its initialDelaySeconds, and allow for a slow start with a startup probe's failureThreshold."
        return Mend.withheld(advice, "the program may pass its probe before it can serve")


class LongToleration(_LongerOutage):
    key = "long-toleration"
    trait = "a toleration that keeps pods on a lost node"

    def harmed(self, case: Case) -> bool:
        if case.workload.ref.kind != "Deployment" or any(disk.is_exclusive for disk in case.disks):
            return False  # no successor could start while the node is away
        is_long = stays_on_lost_node(case.workload) or (lost_node_toleration(case.workload) or 0) > _USUAL_TOLERATION
        return case.fault.is_slow and case.struck_nodes_had_all and is_long

    def account(self, it: Subject) -> Account:
        seconds = lost_node_toleration(it.workload)
        time = "ever" if seconds is None else f"{seconds:g} s"
        sentence = f"A toleration of {it.title} keeps its pods on a lost node for {time}."
        return Account(sentence, it.ref, f"{it.workload.pod_path}.tolerations")

    def mend(self, it: Subject) -> Mend:
        advice = f"Tolerate node.kubernetes.io/unreachable for {_USUAL_TOLERATION:g} s at most."
        return Mend.withheld(advice, "only you know which taints the toleration is meant for")
