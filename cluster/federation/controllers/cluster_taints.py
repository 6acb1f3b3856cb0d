"""Taints a Cluster: with NoSchedule while it is not Ready, and under failover as the ClusterTaintPolicies say."""

from collections.abc import Iterator, Sequence
from functools import partial

from cluster.api import meta, views
from cluster.config.spec import FederationSettings
from cluster.controllers.controller import Context, Controller, fields_changed
from cluster.controllers.plan import DONE, Action, Create, Emit, Object, Patch, Plan
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers.reconciler import Reconciler
from cluster.federation.controllers.scheduling import describe_taint
from cluster.federation.controllers.selection import cluster_matches

DEFAULT_POLICY: Object = {
    "apiVersion": names.API_VERSIONS[names.TAINT_POLICY],
    "kind": "ClusterTaintPolicy",
    "metadata": {"name": "default-failover"},
    "spec": {
        "addOnConditions": [{"conditionType": "Ready", "operator": "In", "statusValues": ["False", "Unknown"]}],
        "removeOnConditions": [{"conditionType": "Ready", "operator": "In", "statusValues": ["True"]}],
        "taints": [{"key": names.NOT_READY, "effect": "NoExecute"}],
    },
}
_CREATED = "federation.capstan.io/default-failover"
"""This annotation of the hub's namespace kube-system keeps the default policy from coming back after its deletion."""
_OF_POLICIES = "/policies"
_REMEDY = "failover is off; start the hub with `capstan federation up --failover`, or give a scenario `failover: true`"
Warned = dict[str, set[str]]
"""The subjects for which each key has had its warning."""


def reconciler(settings: FederationSettings) -> Reconciler:
    kinds, work = (names.CLUSTER, names.TAINT_POLICY, "Namespace"), partial(reconcile, settings.failover)
    return Reconciler(Controller("cluster-taint-controller", kinds, _keys, work, memory=dict))


def reconcile(failover: bool, view: View, key: str, ctx: Context) -> Plan:
    policies = view.list(names.TAINT_POLICY)
    if key == _OF_POLICIES:
        if failover:
            return Plan(tuple(_create_default(view)))
        idle = {meta.uid_of(policy): _warning(policy, "this policy adds no taints") for policy in policies}
        return Plan(_once(ctx.memory, key, idle))
    cluster = view.get(names.CLUSTER, "", key)
    if cluster is None:
        ctx.memory.pop(key, None)
        return DONE
    taints = wanted_taints(cluster, policies if failover else (), meta.timestamp(ctx.now))
    evicting = [describe_taint(taint) for taint in taints if taint["effect"] == "NoExecute" and not failover]
    warnings = _once(
        ctx.memory, key, {each: _warning(cluster, f"the taint {each} evicts nothing") for each in evicting}
    )
    if taints == list(views.taints(cluster)):
        return Plan(warnings)
    patch = {
        "metadata": {"resourceVersion": cluster["metadata"]["resourceVersion"]},
        "spec": {"taints": taints or None},
    }
    message = f"its taints are now {', '.join(map(describe_taint, taints))}" if taints else "it has no taints any more"
    return Plan(
        (*warnings, Patch(names.CLUSTER, "", key, patch), Emit(cluster, "Normal", "TaintClusterSucceed", message))
    )


def wanted_taints(cluster: Object, policies: Sequence[Object], now: str) -> list[Object]:
    """Returns the taints that a Cluster is to have. Where policies disagree, the youngest counts, and within one policy
    the removal. A taint that the Cluster already has keeps its value, its time and its place."""
    present = {(taint["key"], taint["effect"]): dict(taint) for taint in views.taints(cluster)}
    decided: dict[tuple[str, str], Object | None] = {}
    for policy in sorted(policies, key=lambda each: each["metadata"]["creationTimestamp"]):
        spec = policy["spec"]
        if cluster_matches(spec.get("targetClusters"), cluster):
            if _all_hold(cluster, spec.get("addOnConditions")):
                decided |= {(taint["key"], taint["effect"]): taint for taint in spec["taints"]}
            if _all_hold(cluster, spec.get("removeOnConditions")):
                decided |= {(taint["key"], taint["effect"]): None for taint in spec["taints"]}
    own = {"True": "", "Unknown": names.UNREACHABLE}.get(names.readiness(cluster), names.NOT_READY)
    for key in (names.NOT_READY, names.UNREACHABLE):
        decided[key, "NoSchedule"] = {"key": key, "effect": "NoSchedule"} if key == own else None
    kept = [taint for identity, taint in present.items() if decided.get(identity, taint)]
    return kept + [{**new, "timeAdded": now} for identity, new in decided.items() if new and identity not in present]


def _all_hold(cluster: Object, wanted: Sequence[Object] | None) -> bool:
    """A condition that the Cluster lacks satisfies neither In nor NotIn, and an empty list never holds."""
    for each in wanted or ():
        found = meta.condition(cluster, each["conditionType"])
        if found is None or (found["status"] in each["statusValues"]) != (each["operator"] == "In"):
            return False
    return bool(wanted)


def _create_default(view: View) -> Iterator[Action]:
    system = view.get("Namespace", "", "kube-system")
    if system is not None and _CREATED not in meta.annotations_of(system):
        if view.get(names.TAINT_POLICY, "", meta.name_of(DEFAULT_POLICY)) is None:
            yield Create(DEFAULT_POLICY)
        yield Patch("Namespace", "", "kube-system", {"metadata": {"annotations": {_CREATED: "created"}}})


def _warning(about: Object, consequence: str) -> Emit:
    return Emit(about, "Warning", "FailoverDisabled", f"{consequence}, since {_REMEDY}")


def _once(warned: Warned, key: str, warnings: dict[str, Emit]) -> tuple[Emit, ...]:
    before, warned[key] = warned.get(key, set()), set(warnings)
    return tuple(warning for subject, warning in warnings.items() if subject not in before)


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    name = meta.name_of(new or old or {})
    if kind == names.CLUSTER:
        if fields_changed(old, new, "status.conditions", "spec", "metadata.labels"):
            yield name
    elif kind == names.TAINT_POLICY:
        yield from (_OF_POLICIES, *map(meta.name_of, view.list(names.CLUSTER)))
    elif name == "kube-system":
        yield _OF_POLICIES
