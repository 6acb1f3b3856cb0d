"""Decides to which clusters a binding goes, and says why: filters, then spreading, then the division of replicas."""

import math
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from cluster.api import meta, views
from cluster.api.kinds import kind_key
from cluster.api.meta import Object
from cluster.federation.controllers import division, spreading
from cluster.federation.controllers.detector import depends_on
from cluster.federation.controllers.division import Candidate, Unplaceable
from cluster.federation.controllers.manifests import REPLICAS
from cluster.federation.controllers.selection import cluster_matches, field_values, mismatch

DUPLICATED, STATIC, DYNAMIC, AGGREGATED = "Duplicated", "StaticWeight", "DynamicWeight", "Aggregated"
SUCCESS, NO_FIT = "Success", "NoClusterFit"


@dataclass(frozen=True, slots=True)
class Refusal:
    """The reason why a cluster gets nothing. `filter` has the name of Karmada's plugin."""

    filter: str
    reason: str


@dataclass(frozen=True, slots=True)
class Decision:
    """The result for a binding. `reason` and `message` are those of its condition Scheduled.

    `targets` has the replicas for each chosen cluster, which are 0 for an object without replicas, and for a copy that
    is kept without any. `group` is the affinityName of the chosen group. `weights` has the static weights, or each
    cluster's room where that decides."""

    reason: str
    message: str
    targets: dict[str, int] = field(default_factory=dict)
    refusals: dict[str, Refusal] = field(default_factory=dict)
    weights: dict[str, int] = field(default_factory=dict)
    group: str = ""


def targets_of(spec: Object) -> dict[str, int]:
    return {each["name"]: each.get("replicas", 0) for each in spec.get("clusters") or ()}


def is_workload(spec: Object) -> bool:
    return bool(spec.get("replicas") or spec.get("replicaRequirements"))


def strategy_of(placement: Object) -> str:
    stated = placement.get("replicaScheduling")
    if stated is None or stated.get("replicaSchedulingType") == DUPLICATED:
        return DUPLICATED
    if stated.get("replicaDivisionPreference") == AGGREGATED:
        return AGGREGATED
    return DYNAMIC if stated.get("weightPreference", {}).get("dynamicWeight") else STATIC


def static_weights(placement: Object) -> list[Object]:
    return list(placement.get("replicaScheduling", {}).get("weightPreference", {}).get("staticWeightList", ()))


def describe_targets(targets: dict[str, int]) -> str:
    return ", ".join(f"{name} ({count})" if count else name for name, count in sorted(targets.items())) or "no cluster"


def describe_taint(taint: views.Taint) -> str:
    return f"{taint['key']}{'=' + taint['value'] if taint.get('value') else ''}:{taint['effect']}"


def tolerated_for(tolerations: Sequence[views.Toleration], taint: views.Taint) -> float:
    """Returns the seconds for which a NoExecute taint is tolerated. The first toleration that matches counts."""
    used = next((each for each in tolerations if views.tolerates(each, taint)), {"tolerationSeconds": 0})
    return float(used.get("tolerationSeconds", math.inf))


def schedule(binding: Object, clusters: Sequence[Object], *, failover: bool = False, afresh: bool = False) -> Decision:
    """Returns the decision for a binding that has a placement. `afresh` disregards where its replicas are.

    Of several clusterAffinities the one in use is tried first, so a workload does not move back by itself."""
    spec = binding["spec"]
    groups = spec["placement"].get("clusterAffinities") or [spec["placement"].get("clusterAffinity", {})]
    in_use = "" if afresh else binding.get("status", {}).get("schedulerObservingAffinityName")
    start = next((at for at, group in enumerate(groups) if group.get("affinityName") == in_use), 0)
    failed = []
    for group in (*groups[start:], *groups[:start]):
        found = {meta.name_of(each): _refusal(spec, group, each, failover) for each in clusters}
        refusals = {name: refusal for name, refusal in found.items() if refusal}
        fitting = [each for each in clusters if not found[meta.name_of(each)]]
        decision = _decide(binding, group, fitting, refusals, afresh)
        if decision.reason == SUCCESS:
            return decision
        failed.append(decision)
    if len(failed) == 1:
        return failed[0]
    return replace(failed[0], message=". ".join(f"Group {each.group}: {each.message}" for each in failed))


def _is_scaled_to_zero(spec: Object) -> bool:
    return kind_key(spec["resource"]) in REPLICAS and not spec.get("replicas")


def _keeps_empty_copies(binding: Object) -> bool:
    """Returns whether a member whose share falls to zero keeps its copy. Removing a copy removes the claims that
    went with it, and those that a StatefulSet owns."""
    spec = binding["spec"]
    has_claims = any(key.startswith("PersistentVolumeClaim/") for key in depends_on(binding))
    return has_claims or kind_key(spec["resource"]) == "StatefulSet" or _is_scaled_to_zero(spec)


def _new_copies(spec: Object, strategy: str, given: dict[str, int], kept: dict[str, int]) -> dict[str, int]:
    """Returns the shares to hand out. Without replicas and requests a workload looks like any other object, which
    every member gets, but scaling a divided one to zero must not send its claims to further members."""
    return {} if kept and strategy != DUPLICATED and _is_scaled_to_zero(spec) else given


def _decide(
    binding: Object, group: Object, fitting: list[Object], refusals: dict[str, Refusal], afresh: bool
) -> Decision:
    spec = binding["spec"]
    placement, name = spec["placement"], group.get("affinityName", "")
    strategy, replicas = strategy_of(placement), spec.get("replicas", 0)
    if not fitting:
        unknown = [f"there is no cluster {each}" for each in group.get("clusterNames", ()) if each not in refusals]
        reasons = [*unknown, *(f"{cluster}: {refusal.reason}" for cluster, refusal in refusals.items())]
        message = f"No cluster fits: {'; '.join(reasons) or 'the federation has no member'}"
        return Decision(NO_FIT, message, refusals=refusals, group=name)
    chosen = candidates = spreading.ranked(_candidate(spec, group, each) for each in fitting)
    holders = [each for each in candidates if each.held is not None]
    weights: dict[str, int] = {}
    try:
        if placement.get("spreadConstraints") and strategy != STATIC:
            if holders and _is_scaled_to_zero(spec):  # every region has room for none, so the scores would move it
                chosen = holders
            else:
                chosen = spreading.spread(candidates, placement["spreadConstraints"], replicas, strategy != DUPLICATED)
        if strategy == DUPLICATED or not is_workload(spec):
            targets = {each.name: replicas for each in chosen}
        elif strategy == STATIC:
            weights = _weights(static_weights(placement), fitting)
            if not any(weights.values()):
                raise Unplaceable("Unschedulable", f"the weights of {', '.join(weights)} are zero; give one at least 1")
            targets = division.by_weight(replicas, weights, spec["resource"].get("uid", ""))
        else:
            weights = {each.name: each.room for each in chosen}
            targets = _by_tiers(spec, chosen, strategy == AGGREGATED, afresh)
    except Unplaceable as error:
        return Decision(error.reason, f"It cannot be placed: {error}", {}, refusals, weights, name)
    left_out = Refusal("SpreadConstraint", "spreadConstraints are met without it")
    refusals = refusals | {each.name: left_out for each in candidates if each not in chosen}
    kept = {each.name: 0 for each in holders if each in chosen} if _keeps_empty_copies(binding) else {}
    given = {cluster: count for cluster, count in targets.items() if count or not is_workload(spec)}
    targets = dict(sorted((kept | _new_copies(spec, strategy, given, kept)).items()))
    return Decision(SUCCESS, f"It goes to {describe_targets(targets)}", targets, refusals, weights, name)


def _tier(group: Object, cluster: Object) -> int | None:
    affinities = (group, *group.get("overflowAffinities", ()))
    return next((at for at, affinity in enumerate(affinities) if cluster_matches(affinity, cluster)), None)


def _candidate(spec: Object, group: Object, cluster: Object) -> Candidate:
    name, requests = meta.name_of(cluster), spec.get("replicaRequirements", {}).get("resourceRequest", {})
    room = division.room_in(cluster, requests) if spec.get("replicas") else 0
    region = cluster.get("spec", {}).get("region", "")
    return Candidate(name, room, targets_of(spec).get(name), region, _tier(group, cluster) or 0)


def _refusal(spec: Object, group: Object, cluster: Object, failover: bool) -> Refusal | None:
    name, placement = meta.name_of(cluster), spec["placement"]
    if meta.deleting(cluster):
        return Refusal("ClusterLeaving", "it is leaving the federation")
    if _tier(group, cluster) is None:
        return Refusal("ClusterAffinity", mismatch(group, cluster))
    if any(task["fromCluster"] == name for task in spec.get("gracefulEvictionTasks") or ()):
        return Refusal("ClusterEviction", "its copy is being evicted")
    for wanted in (each["spreadByField"] for each in placement.get("spreadConstraints", ())):
        if wanted != "cluster" and not field_values(cluster.get("spec", {}), wanted):
            return Refusal("SpreadConstraint", f"it has no {wanted}")
    if name in targets_of(spec):  # a taint takes a copy away only by eviction, so a short outage moves nothing
        return None
    taints, tolerations = views.taints(cluster), placement.get("clusterTolerations", ())
    if taint := views.untolerated_taint(taints, tolerations):
        return Refusal("TaintToleration", f"the policy does not tolerate its taint {describe_taint(taint)}")
    for taint in taints if failover else ():
        # Without this, a copy would be placed here, be evicted, and be placed here again.
        if taint["effect"] == "NoExecute" and tolerated_for(tolerations, taint) < math.inf:
            return Refusal("TaintToleration", f"its taint {describe_taint(taint)} is tolerated only for a time")
    return _lacks_kind(spec["resource"], cluster)


def _lacks_kind(resource: Object, cluster: Object) -> Refusal | None:
    served = cluster.get("status", {}).get("apiEnablements")
    if not served:
        return Refusal("APIEnablement", "it has not reported which kinds it serves")
    of_version = (each for each in served if each["groupVersion"] == resource["apiVersion"])
    if any(kind["kind"] == resource["kind"] for each in of_version for kind in each.get("resources", ())):
        return None
    return Refusal("APIEnablement", f"it does not serve {resource['kind']} in {resource['apiVersion']}")


def _weights(rules: list[Object], fitting: list[Object]) -> dict[str, int]:
    """Returns each cluster's highest weight. If none has a weight, those that no rule matches count equally."""
    matched = {
        meta.name_of(cluster): [rule["weight"] for rule in rules if cluster_matches(rule["targetCluster"], cluster)]
        for cluster in fitting
    }
    weights = {name: max(found, default=0) for name, found in matched.items()}
    if not any(weights.values()) and (not rules or any(rule["weight"] for rule in rules)):
        weights = {name: int(not found) for name, found in matched.items()}
    return weights


def _by_tiers(spec: Object, chosen: list[Candidate], aggregated: bool, afresh: bool) -> dict[str, int]:
    """Fills the group's own clusters, and then those of each of its overflowAffinities."""
    targets: dict[str, int] = {}
    tiers = sorted({each.tier for each in chosen})
    for tier in tiers:
        clusters, count = (
            [each for each in chosen if each.tier == tier],
            spec.get("replicas", 0) - sum(targets.values()),
        )
        if tier != tiers[-1]:
            count = min(count, sum(each.capacity for each in clusters))
        uid = spec["resource"].get("uid", "")
        targets |= division.by_room(count, clusters, uid, aggregated=aggregated, afresh=afresh)
    return targets
