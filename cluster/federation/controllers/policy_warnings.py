"""Records a Warning Event about a propagation or override policy for each part of it that has no effect.

A policy has no status, and the objects and clusters that it names may come later. So it is accepted, and each problem
is reported once for as long as it lasts. A key is KIND/NAMESPACE/NAME of a policy.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from cluster.api import meta
from cluster.api.kinds import KINDS, kind_key
from cluster.controllers.controller import Context, Controller, fields_changed
from cluster.controllers.plan import DONE, Emit, Object, Plan
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers import claims, overrides, scheduler, scheduling
from cluster.federation.controllers.reconciler import Reconciler
from cluster.federation.controllers.selection import is_propagated, selector_priority

GRACE = 2.0
"""A problem is reported after this many seconds, because a policy often comes just before the objects it selects."""
_CHECKED = (*claims.POLICIES, *claims.OVERRIDES)
_WITHOUT_EFFECT = {
    "schedulePriority": "bindings are scheduled in the order in which they change",
    "placement.workloadAffinity": "each workload is placed by itself",
    "failover.cluster.statePreservation": "no state is carried to the next cluster",
    "failover.application.statePreservation": "no state is carried to the next cluster",
}


@dataclass(frozen=True, slots=True)
class Problem:
    """The reason and the message of an Event."""

    reason: str
    message: str


def reconciler(failover: bool) -> Reconciler:
    def reconcile(view: View, key: str, ctx: Context) -> Plan:
        kind, namespace, name = key.split("/", 2)
        before: dict[tuple[str, Problem], float | None] = ctx.memory.pop(key, {})
        if (policy := view.get(kind, namespace, name)) is None:
            return DONE
        found = ((meta.uid_of(policy), problem) for problem in problems(view, policy, failover))
        due = {each: before.get(each, ctx.monotonic + GRACE) for each in found}  # None when it has been reported
        ripe = [each for each, at in due.items() if at is not None and at <= ctx.monotonic]
        ctx.memory[key] = due = due | dict.fromkeys(ripe)
        wait = min((at - ctx.monotonic for at in due.values() if at is not None), default=None)
        return Plan(tuple(Emit(policy, "Warning", problem.reason, problem.message) for _, problem in ripe), wait)

    kinds = (*_CHECKED, names.CLUSTER)
    return Reconciler(Controller("policy-checker", kinds, _keys, reconcile, memory=dict), _more_kinds)


def problems(view: View, policy: Object, failover: bool) -> Iterator[Problem]:
    """Yields all that is wrong with a policy. The view needs the kinds that the policy selects."""
    spec = policy["spec"]
    for at, selector in enumerate(spec.get("resourceSelectors", ())):
        if why := _selects_nothing(view, policy, selector):
            yield Problem("NothingSelected", f"resourceSelectors[{at}] selects nothing: {why}")
    for name in dict.fromkeys(_cluster_names(policy)):
        if view.get(names.CLUSTER, "", name) is None:
            yield Problem("UnknownCluster", f"There is no cluster {name}; see `kubectl get clusters`")
    if kind_key(policy) in claims.OVERRIDES:
        return
    for name in claims.missing_overrides(view, policy):
        yield Problem("MissingOverride", f"It claims nothing new until the override policy {name} exists")
    for at, rule in enumerate(scheduling.static_weights(spec.get("placement", {}))):
        if not rule["weight"]:
            message = f"staticWeightList[{at}] has the weight 0, which gives no replicas. Karmada demands at least 1"
            yield Problem("ZeroWeight", message)
    for field, why in _without_effect(spec, failover):
        yield Problem("NotActedOn", f"spec.{field} has no effect: {why}")


def _selects_nothing(view: View, policy: Object, selector: Object) -> str:
    namespace = meta.namespace_of(policy)
    kind, within = kind_key(selector), selector.get("namespace") or namespace
    if not is_propagated(kind):
        return f"objects of the kind {selector['kind']} are never propagated"
    if namespace and within != namespace:
        return f"this policy reaches only the namespace {namespace}; use a Cluster{policy['kind']}"
    if namespace and kind in KINDS and not KINDS[kind].namespaced:
        return f"a {kind} is in no namespace; use a Cluster{policy['kind']}"
    if kind in KINDS and not view.last_sync_revision(kind):
        return ""  # it is being listed
    forbidden = ""
    for obj in view.list(kind, within or None):
        if selector_priority([selector], obj) and not (forbidden := claims.never_placed(obj)):
            return ""
    which = (
        f" named {selector['name']}" if selector.get("name") else " with these labels" * ("labelSelector" in selector)
    )
    where = f" in the namespace {within}" if within else ""
    return forbidden or f"the hub has no {selector['kind']} of {selector['apiVersion']}{which}{where}"


def _cluster_names(policy: Object) -> Iterator[str]:
    spec = policy["spec"]
    placement = spec.get("placement", {})
    groups = placement.get("clusterAffinities", ())
    for affinity in (
        placement.get("clusterAffinity", {}),
        *groups,
        *(overflow for group in groups for overflow in group.get("overflowAffinities", ())),
        *(rule["targetCluster"] for rule in scheduling.static_weights(placement)),
        spec.get("suspension", {}).get("dispatchingOnClusters", {}),
        *(rule.get("targetCluster", {}) for rule in overrides.rules_of(policy)),
    ):
        yield from (*affinity.get("clusterNames", ()), *affinity.get("exclude", ()))


def _without_effect(spec: Object, failover: bool) -> Iterator[tuple[str, str]]:
    yield from ((path, why) for path, why in _WITHOUT_EFFECT.items() if fields_changed({}, spec, path))
    if "cluster" in spec.get("failover", {}) and not failover:
        yield "failover.cluster", "this federation was started without --failover"
    if why := scheduler.left_alone({"spec": {"placement": {}, **spec}}):
        yield "placement", why
    placement = spec.get("placement", {})
    strategy = scheduling.strategy_of(placement)
    if strategy in (scheduling.DUPLICATED, scheduling.AGGREGATED):
        if placement.get("replicaScheduling", {}).get("weightPreference"):
            yield "placement.replicaScheduling.weightPreference", f"the replicas are {strategy}"
    elif strategy == scheduling.DYNAMIC and scheduling.static_weights(placement):
        yield "placement.replicaScheduling.weightPreference.staticWeightList", "dynamicWeight takes its place"
    for at, constraint in enumerate(placement.get("spreadConstraints", ())):
        if strategy == scheduling.STATIC:
            yield f"placement.spreadConstraints[{at}]", "static weights alone choose the clusters, as in Karmada"
        elif (field := constraint["spreadByField"]) in ("zone", "provider"):
            why = f"it leaves out clusters without a {field}, but groups are counted only by cluster and by region"
            yield f"placement.spreadConstraints[{at}].minGroups and maxGroups", why


def _more_kinds(kind: str, obj: Object) -> list[str]:
    return claims.selected_kinds(obj) if kind in _CHECKED and "resourceSelectors" in obj["spec"] else []


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    policies = [new or old or {}] if kind in _CHECKED else []
    if kind not in claims.POLICIES and fields_changed(old, new, "metadata.labels"):
        others = [policy for listed in _CHECKED for policy in view.list(listed)]
        if is_propagated(kind):
            others = [each for each in others if any(overrides.priority(each, obj) for obj in (old, new) if obj)]
        policies += others
    yield from (f"{kind_key(each)}/{meta.namespace_of(each)}/{meta.name_of(each)}" for each in policies)
