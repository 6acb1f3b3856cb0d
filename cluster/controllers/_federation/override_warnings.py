"""Warns of an override policy that names an unknown cluster, or that selects nothing that is propagated."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.api import meta
from cluster.api._federation import names
from cluster.controllers._federation import overrides, works
from cluster.controllers._federation.reconciler import Reconciler
from cluster.controllers.controller import Context, Controller, View
from cluster.controllers.plan import DONE, Emit, Object, Plan

_POLICIES = (names.OVERRIDE_POLICY, names.CLUSTER_OVERRIDE_POLICY)
_PATIENCE = 2.0
"""A problem is reported after this many seconds, since one file often has a policy before the objects it selects."""


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """The memory holds each policy's problems, and the time at which to report them, or None once that is done."""
    namespace, name = meta.split_key(key)
    policy = view.get(names.OVERRIDE_POLICY if namespace else names.CLUSTER_OVERRIDE_POLICY, namespace, name)
    known, due = ctx.memory.pop(key, ((), None))
    if policy is None or not (problems := tuple(_problems(view, policy))):
        return DONE
    if problems != known:
        due = ctx.monotonic + _PATIENCE
    if due is not None and ctx.monotonic < due:
        ctx.memory[key] = problems, due
        return Plan(requeue_after=max(due - ctx.monotonic, 0.01))
    ctx.memory[key] = problems, None
    return DONE if due is None else Plan(tuple(Emit(policy, "Warning", *problem) for problem in problems))


def _problems(view: View, policy: Object) -> Iterator[tuple[str, str]]:
    affinities = [rule.get("targetCluster") or {} for rule in overrides.rules_of(policy)]
    named = {name for each in affinities for field in ("clusterNames", "exclude") for name in each.get(field) or ()}
    if unknown := sorted(name for name in named if view.get(names.CLUSTER, "", name) is None):
        yield "UnknownCluster", f"there is no cluster {', '.join(unknown)}; kubectl get clusters lists the members"
    namespace, manifests = meta.namespace_of(policy), map(works.manifest_of, view.list(names.WORK))
    if not any(namespace in ("", meta.namespace_of(each)) and overrides.priority(policy, each) for each in manifests):
        yield "NothingSelected", "it selects no object that is propagated; check its namespace and resourceSelectors"


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind in _POLICIES:
        yield meta.key_of(new or old or {})
    elif old is None or new is None:
        yield from (meta.key_of(policy) for each in _POLICIES for policy in view.list(each))


_KINDS = (*_POLICIES, names.CLUSTER, names.WORK)
RECONCILER = Reconciler(Controller("override-manager", _KINDS, _keys, reconcile, memory=dict))
