"""Planted bugs of the controllers, the leader election and the informers."""

import math
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any

from cluster.api import meta
from cluster.client.cache import Cache
from cluster.client.election import Candidate
from cluster.client.informer import Informer
from cluster.controllers import garbage, namespace, replicaset
from cluster.controllers.autoscaling import behavior as autoscaling_behavior
from cluster.controllers.controller import Context
from cluster.controllers.daemonset import controller as daemonset
from cluster.controllers.deployment import controller as deployment
from cluster.controllers.deployment import rollout
from cluster.controllers.endpoint import endpointslice
from cluster.controllers.nodelifecycle import pods as nodelifecycle_pods
from cluster.controllers.nodelifecycle import tainteviction
from cluster.controllers.nodelifecycle.zones import Zones
from cluster.controllers.plan import Delete, Plan, Purge, Verify
from cluster.controllers.plan_executor import PlanExecutor
from cluster.controllers.view import View
from tests.store.raft.bugs import Patch
from tests.zoo.bug import Bug, register

BUGS: dict[str, Bug] = {}
planted = register("controllers", BUGS)
Object = dict[str, Any]


# ── deleting ───────────────────────────────────────────────────────────────────────────────────────────────────


@planted(
    "delete-without-uid",
    "a controller deletes the object that it has seen, not a new one of the same name",
    "Kubernetes: Preconditions.UID",
    scenario="families",
    check="controllers-spare",
)
def delete_without_uid(patch: Patch) -> None:
    right = PlanExecutor._delete

    async def delete(executor: PlanExecutor, action: Delete) -> None:
        await right(executor, replace(action, uid=""))

    patch.setattr(PlanExecutor, "_delete", delete)


@planted(
    "gc-trusts-its-cache",
    "the garbage collector reads the owner from the API before it deletes a dependent",
    "Kubernetes: garbage collector (absentOwnerCache, attemptToDeleteItem)",
    scenario="families",
    check="controllers-spare",
)
def gc_trusts_its_cache(patch: Patch) -> None:
    right = PlanExecutor._verify

    async def verify(executor: PlanExecutor, action: Verify) -> None:
        if action.expect != "gone":
            await right(executor, action)

    patch.setattr(PlanExecutor, "_verify", verify)


@planted(
    "gc-ignores-uid",
    "an owner is identified by its uid: a new object of the same name is not the owner",
    "Kubernetes: Owners and Dependents",
    scenario="families",
    check="garbage-collected",
)
def gc_ignores_uid(patch: Patch) -> None:
    right = garbage._dependent

    class ByName:
        """A view in which every object with the name of an owner has the owner's uid."""

        def __init__(self, view: View, obj: Object) -> None:
            self._view = view
            self._uids = {owner["name"]: owner["uid"] for owner in meta.owners_of(obj)}

        def __getattr__(self, name: str) -> Any:
            return getattr(self._view, name)

        def get(self, kind: str, namespace: str, name: str) -> Object | None:
            found = self._view.get(kind, namespace, name)
            if found is None:
                return None
            return {**found, "metadata": {**found["metadata"], "uid": self._uids.get(name, meta.uid_of(found))}}

    patch.setattr(garbage, "_dependent", lambda view, obj: right(ByName(view, obj), obj))


@planted(
    "foreground-does-not-wait",
    "with foreground deletion an owner is removed after the dependents that block it",
    "Kubernetes: Foreground cascading deletion",
    scenario="families",
    check="foreground-waits",
)
def foreground_does_not_wait(patch: Patch) -> None:
    right = garbage._foreground

    def foreground(view: View, owner: Object) -> Plan:
        plan = right(view, owner)
        return Plan((garbage._without_finalizer(owner, garbage.FOREGROUND), *plan.actions))

    patch.setattr(garbage, "_foreground", foreground)


@planted(
    "namespace-let-go",
    "a namespace is finalized when all objects in it are gone",
    "Kubernetes: namespace controller",
    scenario="namespaces",
    check="namespaces-emptied",
)
def namespace_let_go(patch: Patch) -> None:
    right = namespace.reconcile

    def reconcile(view: View, key: str, ctx: Context) -> Plan:
        plan = right(view, key, ctx)
        return Plan(tuple(action for action in plan.actions if not isinstance(action, Purge)))

    patch.setattr(namespace, "reconcile", reconcile)
    _replace_in_manager(patch, namespace, reconcile)


def _replace_in_manager(patch: Patch, module: Any, reconcile: Any) -> None:
    """Replace the function in the table of the manager too."""
    from cluster.controllers import manager

    rows = tuple(
        replace(row, reconcile=reconcile) if row.name == module.CONTROLLER.name else row for row in manager.CONTROLLERS
    )
    patch.setattr(manager, "CONTROLLERS", rows)


# ── workloads ──────────────────────────────────────────────────────────────────────────────────────────────────


@planted(
    "no-expectations",
    "a controller counts the pods that it has just created, before its watch shows them",
    "Kubernetes: ControllerExpectations",
    scenario="scaling",
    check="replicas-not-exceeded",
)
def no_expectations(patch: Patch) -> None:
    patch.setattr(Cache, "record_write", lambda cache, obj: None)


@planted(
    "takes-over-at-once",
    "a new leader waits until its cache has the writes of the one before",
    "Kubernetes: KEP-5647, stale controller mitigation",
    scenario="takeovers",
    check="replicas-not-exceeded",
)
def takes_over_at_once(patch: Patch) -> None:
    _without_takeover_guard(patch)


def _without_takeover_guard(patch: Patch) -> None:
    from cluster.controllers.manager import Runner

    patch.setattr(Runner, "take_over", Runner.lead)


@planted(
    "window-forgotten",
    "an autoscaler shrinks a workload to the highest number that it has wanted within the window",
    "Kubernetes: Horizontal Pod Autoscaling, stabilization window",
    scenario="loads",
    check="autoscaler-shrinks-late",
)
def window_forgotten(patch: Patch) -> None:
    patch.setattr(
        autoscaling_behavior,
        "_stabilize",
        lambda history, current, wanted, windows, now: (wanted, autoscaling_behavior.READY),
    )


@planted(
    "maximum-ignored",
    "an autoscaler asks for at most maxReplicas pods",
    "Kubernetes: HorizontalPodAutoscalerSpec",
    scenario="loads",
    check="autoscaler-in-bounds",
)
def maximum_ignored(patch: Patch) -> None:
    right = autoscaling_behavior._limit_by_rules
    patch.setattr(
        autoscaling_behavior,
        "_limit_by_rules",
        lambda bounds, wanted: right(replace(bounds, most=1000), wanted),
    )


@planted(
    "daemon-names-random",
    "a DaemonSet has one pod on a node, also after a failover or a repeated create",
    "docs/contributing/decisions.md: names of a DaemonSet's pods",
    scenario="daemons",
    check="daemonset-coverage",
)
def daemon_names_random(patch: Patch) -> None:
    _without_takeover_guard(patch)
    right = daemonset._creations
    patch.setattr(
        daemonset, "_creations", lambda view, state: right(view, replace(state, ctx=replace(state.ctx, failure=None)))
    )


@planted(
    "max-unavailable-ignored",
    "a rollout keeps all but maxUnavailable pods available",
    "Kubernetes: Deployments, max unavailable",
    scenario="rollouts",
    check="rollout-available",
)
def max_unavailable_ignored(patch: Patch) -> None:
    def old_sizes(owner: Object, old: Sequence[Object], new: Object | None) -> dict[str, int]:
        return {meta.name_of(rs): 0 for rs in old if rollout.replicas_of(rs)}

    for module in (rollout, deployment):
        if hasattr(module, "old_sizes"):
            patch.setattr(module, "old_sizes", old_sizes)


@planted(
    "unready-first-kept",
    "a ReplicaSet that is scaled down deletes pods that are not ready first",
    "Kubernetes: ActivePodsWithRanks",
    scenario="rollouts",
    check="rollout-available",
)
def unready_first_kept(patch: Patch) -> None:
    right = replicaset.deletion_order
    patch.setattr(replicaset, "deletion_order", lambda pods, related: right(pods, related)[::-1])


@planted(
    "endpoints-of-the-unready",
    "the endpoint of a pod that is not ready is not ready",
    "Kubernetes: EndpointSlices, conditions",
    scenario="silences",
    check="proxies-follow",
)
def endpoints_of_the_unready(patch: Patch) -> None:
    right = endpointslice._endpoint

    def endpoint(view: View, service: Object, pod: Object) -> Object:
        found = right(view, service, pod)
        return {**found, "conditions": {**found["conditions"], "ready": not meta.deleting(pod), "serving": True}}

    patch.setattr(endpointslice, "_endpoint", endpoint)


@planted(
    "endpoints-of-the-ended",
    "the endpoint of a terminating pod is not ready",
    "Kubernetes: EndpointSlices, terminating",
    scenario="services",
    check="proxies-follow",
)
def endpoints_of_the_ended(patch: Patch) -> None:
    """An endpoint that was ready once remains in the slices as ready."""
    right = endpointslice._desired_endpoints
    known: dict[str, dict[str, dict[str, Object]]] = {}

    def desired(view: View, service: Object) -> dict[str, dict[str, Object]]:
        kept = known.setdefault(meta.uid_of(service), {})
        for ports, found in right(view, service).items():
            ready = {identity: entry for identity, entry in found.items() if entry["conditions"]["ready"]}
            kept.setdefault(ports, {}).update(ready)
        return {ports: dict(found) for ports, found in kept.items()}

    patch.setattr(endpointslice, "_desired_endpoints", desired)


# ── nodes ──────────────────────────────────────────────────────────────────────────────────────────────────────


@planted(
    "evicts-everywhere",
    "no pods are evicted while no node is Ready, because then the control plane is cut off",
    "Kubernetes: Nodes, rate limits on eviction",
    scenario="blackout",
    check="evicted-by-the-rules",
)
def evicts_everywhere(patch: Patch) -> None:
    patch.setattr(Zones, "all_down", property(lambda zones: False))
    patch.setattr(Zones, "interval", lambda zones, zone, normal: normal)


@planted(
    "toleration-seconds-ignored",
    "a pod stays on a node with a NoExecute taint for its tolerationSeconds",
    "Kubernetes: Taint based Evictions",
    scenario="evictions",
    check="evicted-by-the-rules",
)
def toleration_seconds_ignored(patch: Patch) -> None:
    right = tainteviction.eviction_time

    def eviction_time(pod: Object, node: Object, now: float) -> float | None:
        found = right(pod, node, now)
        return None if found is None else now

    patch.setattr(tainteviction, "eviction_time", eviction_time)


@planted(
    "pods-of-the-silent-stay-ready",
    "pods on an unreachable node are not ready",
    "Kubernetes: node lifecycle controller, MarkPodsNotReady",
    scenario="silences",
    check="no-dead-endpoints",
)
def pods_of_the_silent_stay_ready(patch: Patch) -> None:
    patch.setattr(nodelifecycle_pods, "_is_wrongly_ready", lambda pod, node: False)


# ── leader election ────────────────────────────────────────────────────────────────────────────────────────────


@planted(
    "no-renew-deadline",
    "a leader that cannot renew its lease stops leading after the renew deadline",
    "Kubernetes: client-go leaderelection, RenewDeadline",
    scenario="renewals",
    check="one-holder-per-lease",
)
def no_renew_deadline(patch: Patch) -> None:
    def expires(candidate: Candidate) -> float:
        return -math.inf if candidate.leading_since is None else candidate.leading_since + 1e6

    patch.setattr(Candidate, "leading_until", expires)


@planted(
    "woken-leads-on",
    "a leader that wakes from a pause and finds another holder stops at its deadline",
    "Kubernetes: client-go leaderelection, renew",
    scenario="leaders",
    check="one-holder-per-lease",
)
def woken_leads_on(patch: Patch) -> None:
    right = Candidate.leading_until

    def expires(candidate: Candidate) -> float:
        return right(candidate) + (1e6 if candidate.has_rival else 0.0)

    patch.setattr(Candidate, "leading_until", expires)


# ── caches ─────────────────────────────────────────────────────────────────────────────────────────────────────


@planted(
    "missed-deletions",
    "an object that is missing in a new list was deleted, also without an event",
    "Kubernetes: client-go, Replace (Sieve: unobserved states)",
    scenario="caches",
    check="caches-follow",
)
def missed_deletions(patch: Patch) -> None:
    def replaced(cache: Cache, kind: str, objects: Iterable[Object], revision: int) -> None:
        for obj in objects:
            cache._put(kind, cache._stores[kind], obj)
        cache.advance_revision(kind, revision)

    patch.setattr(Cache, "replace", replaced)


@planted(
    "goes-back-in-time",
    "an informer that lists again does not go back to an older version",
    "Kubernetes: client-go, relistResourceVersion (Sieve: stale states)",
    scenario="caches",
    check="caches-follow",
)
def goes_back_in_time(patch: Patch) -> None:
    """After each broken watch the informer takes over the state of the next apiserver, even if it is older."""
    listed, watched, put = Informer._list, Informer._watch, Cache._put
    replaced = Cache.replace

    async def relist(informer: Informer) -> None:
        informer.revision = 0
        await listed(informer)

    async def watch(informer: Informer) -> None:
        informer.relist = True
        await watched(informer)

    def put_always(cache: Cache, kind: str, stored: Any, obj: Object) -> None:
        old = stored.objects.get(meta.key_of(obj))
        if old is None or meta.revision_of(old) <= meta.revision_of(obj):
            put(cache, kind, stored, obj)
            return
        stored.objects[meta.key_of(obj)] = obj
        for callback in stored.callbacks:
            callback(old, obj)

    def replace_always(cache: Cache, kind: str, objects: Iterable[Object], revision: int) -> None:
        stored, listed = cache._stores[kind], list(objects)
        names = [meta.key_of(obj) for obj in listed]
        for key in [key for key in stored.keys if key not in names]:
            cache._drop(kind, stored, key, meta.revision_of(stored.objects[key]))
        stored.tombstones.clear()
        replaced(cache, kind, listed, revision)

    patch.setattr(Cache, "replace", replace_always)
    patch.setattr(Informer, "_list", relist)
    patch.setattr(Informer, "_watch", watch)
    patch.setattr(Cache, "_put", put_always)
