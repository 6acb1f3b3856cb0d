"""Keeps one Work in each target cluster of a binding, and gathers what the members report of them."""

from collections.abc import Iterator
from dataclasses import dataclass, field

from cluster.api import meta
from cluster.api.kinds import kind_key
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Action, Emit, Object, Plan, Update, Verify
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers import claims, copy_health, manifests, template_status, works
from cluster.federation.controllers.overrides import OverrideFailed
from cluster.federation.controllers.reconciler import Reconciler
from cluster.federation.controllers.selection import BINDINGS, binding_kind, binding_name

_NOT_YET = "the member has not applied the Work yet"
_HELD_BACK = "the hub holds its Work back, since an override fails for another cluster"


@dataclass(slots=True)
class _Wanted:
    """The Works that a binding should have, and for each other target cluster the reason why it gets none."""

    works: dict[str, Object] = field(default_factory=dict)
    without: dict[str, str] = field(default_factory=dict)
    failed_override: str = ""

    @property
    def clusters(self) -> list[str]:
        return sorted({*self.works, *self.without})


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    namespace, name = meta.split_key(key)
    kind = binding_kind(namespace)
    binding = view.get(kind, namespace, name)
    existing = {works.cluster_of(work): work for work in view.by_index(names.WORK, works.binding_of, key)}
    if binding is None or meta.deleting(binding):
        removals = [action for work in existing.values() for action in works.remove(work)]
        confirm = [Verify(kind, namespace, name, "unchanged")] if removals and binding is None else []
        return Plan((*confirm, *removals))
    template = _template(view, binding)
    if template is None:  # the cache lags, or the binding is about to follow its template
        return DONE
    why = claims.never_placed(template) or _why_stray(template, binding) or manifests.why_indivisible(template, binding)
    if why:
        return Plan(tuple(_report(binding, template, [], ("SyncWorkFailed", why), ctx.now)))
    wanted = _wanted(view, template, binding, existing)
    writes, waits_for = _writes(view, binding, wanted, existing)
    refused = ctx.failure if writes and ctx.failure and ctx.failure.reason in ("Invalid", "TooLarge") else None
    if writes and not refused:
        return Plan(tuple(writes))
    items = _aggregate(binding, wanted, existing)
    if wanted.failed_override:
        problem = "ApplyOverridePolicyFailed", wanted.failed_override
    elif refused and refused.kind == names.WORK:
        problem = "SyncWorkFailed", f"the hub refuses a Work: {refused.message}"
    else:
        problem = "FullyAppliedFailed", waits_for or _refusals(items)
    report = _report(binding, template, items, problem, ctx.now)
    targets = [item for item in items if item["clusterName"] in wanted.clusters]
    evicted = [item for item in items if item not in targets]
    status = template_status.gather(template, targets, evicted, _is_scheduled(template, binding), ctx.now)
    gathered = [] if status is None else [Update({**template, "status": status}, "status")]
    return Plan((*report, *writes, *gathered))


def _template(view: View, binding: Object) -> Object | None:
    resource = binding["spec"]["resource"]
    template = view.get(*next(_template_of(binding)))
    if template is None or resource.get("uid") not in (None, meta.uid_of(template)):
        return None
    return template


def _why_stray(template: Object, binding: Object) -> str:
    """Returns why the binding may not write the template's Works, or "". Two bindings would take turns for ever."""
    own = "/".join(filter(None, (meta.namespace_of(template), binding_name(template))))
    if meta.key_of(binding) == own:
        return ""
    return f"the binding {meta.key_of(binding)} has no effect, since that of this object has to be named {own}"


def _wanted(view: View, template: Object, binding: Object, existing: dict[str, Object]) -> _Wanted:
    spec, wanted = binding["spec"], _Wanted()
    required = {each["name"] for other in spec.get("requiredBy") or () for each in other.get("clusters") or ()}
    shares: dict[str, Object] = {name: {} for name in sorted(required)}
    shares |= manifests.shares(template, binding)
    resolution = meta.annotations_of(template).get(works.CONFLICT_RESOLUTION)
    if resolution not in ("overwrite", "abort"):
        resolution = spec.get("conflictResolution", "Abort").lower()
    notes = {**works.binding_annotations(binding), works.CONFLICT_RESOLUTION: resolution}
    if copy_health.is_finished_job(template):  # it is not run in a new cluster, and its copies need no change
        return _Wanted({name: existing[name] for name in shares if name in existing})
    for name, share in shares.items():
        if (cluster := works.open_cluster(view, name)) is None:
            wanted.without[name] = "the cluster has not joined, or is leaving"
        else:
            try:
                work = works.build(view, template, cluster, share, notes)
            except OverrideFailed as error:
                wanted.without[name] = str(error)
                wanted.failed_override = wanted.failed_override or str(error)
            else:
                wanted.works[name] = {**work, "spec": work["spec"] | _switches(spec, name)}
    for name, work in list(wanted.works.items()) if _has_lost_its_policy(binding) else ():
        if name in existing and not works.is_as(existing[name], work):
            wanted.without[name] = "no policy selects the template any more, so its copy stays as it is"
            del wanted.works[name]
    return wanted


def _has_lost_its_policy(binding: Object) -> bool:
    is_claimed = any(key.endswith("propagationpolicy.karmada.io/permanent-id") for key in meta.labels_of(binding))
    return "placement" in binding["spec"] and not is_claimed and not binding["spec"].get("requiredBy")


def _switches(spec: Object, cluster: str) -> Object:
    suspension = spec.get("suspension") or {}
    suspended = (suspension.get("dispatchingOnClusters") or {}).get("clusterNames") or ()
    switches = {
        "suspendDispatching": suspension.get("dispatching") or cluster in suspended,
        "preserveResourcesOnDeletion": spec.get("preserveResourcesOnDeletion"),
    }
    return {name: True for name, value in switches.items() if value}


def _evicted(binding: Object, *, directly: bool) -> list[str]:
    tasks = binding["spec"].get("gracefulEvictionTasks") or ()
    return [task["fromCluster"] for task in tasks if (task.get("purgeMode") == "Directly") == directly]


def _writes(view: View, binding: Object, wanted: _Wanted, existing: dict[str, Object]) -> tuple[list[Action], str]:
    """Returns the writes of Works, and what the others wait for."""
    if wanted.failed_override:  # nor is a Work removed, since nothing would take its place
        return [], ""
    kept = {*wanted.clusters, *_evicted(binding, directly=False)}
    removals = [action for name, work in existing.items() if name not in kept for action in works.remove(work)]
    if purged := [name for name in _evicted(binding, directly=True) if name in existing and name not in kept]:
        return removals, f"with the purgeMode Directly, the copy in {', '.join(purged)} has to be deleted first"
    return [*(action for work in wanted.works.values() for action in works.write(view, work)), *removals], ""


def _aggregate(binding: Object, wanted: _Wanted, existing: dict[str, Object]) -> list[Object]:
    items, unwritten = [], _HELD_BACK if wanted.failed_override else _NOT_YET
    for name in sorted({*wanted.clusters, *(name for name in _evicted(binding, directly=False) if name in existing)}):
        work = existing.get(name)
        if work is None or meta.deleting(work):
            items.append(_item(name, {}, wanted.without.get(name, unwritten)))
            continue
        applied = meta.condition(work, "Applied") or {}
        why_not = "" if applied.get("status") == "True" else applied.get("message") or _NOT_YET
        is_old = name in wanted.works and not works.is_as(work, wanted.works[name])
        if is_old or applied.get("observedGeneration") != meta.generation_of(work):
            why_not = unwritten if is_old else _NOT_YET
        items.append(_item(name, works.report_of(work), wanted.without.get(name, why_not)))
    return items


def _item(cluster: str, report: Object, why_not: str) -> Object:
    item = {"clusterName": cluster, **({"status": report["status"]} if "status" in report else {})}
    if why_not:
        return item | {"applied": False, "appliedMessage": why_not, "health": "Unknown"}
    return item | {"applied": True, "health": report.get("health", "Unknown")}


def _refusals(items: list[Object]) -> str:
    failed = [item for item in items if item.get("appliedMessage", _NOT_YET) != _NOT_YET]
    return "; ".join(f"{item['clusterName']}: {item['appliedMessage']}" for item in failed)


def _report(
    binding: Object, template: Object, items: list[Object], problem: tuple[str, str], now: float
) -> list[Action]:
    """Returns the write of the binding's status. A new problem is also an Event of the template, where users look."""
    reason, message = problem
    if message:
        condition = "False", reason, message[:4096]
    elif not items:
        condition = "False", reason, "the binding has no target cluster"
    elif late := [item["clusterName"] for item in items if not item["applied"]]:
        condition = "False", reason, f"the Work is not applied yet in {', '.join(late)}"
    else:
        condition = "True", "FullyAppliedSuccess", "every member has applied its Work"
    old = binding.get("status") or {}
    conditions = works.with_condition(binding, old.get("conditions") or [], "FullyApplied", condition, now)
    if conditions == old.get("conditions") and items == old.get("aggregatedStatus", []):
        return []
    update = Update({**binding, "status": {**old, "conditions": conditions, "aggregatedStatus": items}}, "status")
    if message and (meta.condition(binding, "FullyApplied") or {}).get("message") != condition[2]:
        return [update, Emit(template, "Warning", reason, message)]
    return [update]


def _is_scheduled(template: Object, binding: Object) -> bool:
    """Returns whether the binding's clusters have the replicas that the template has now."""
    if (name := manifests.REPLICAS.get(kind_key(template))) is None or not binding["spec"].get("clusters"):
        return True
    total = binding["spec"].get("replicas", 0)
    if name == "replicas" and total != template["spec"].get(name, 1):
        return False
    counts = [each.get("replicas", 0) for each in binding["spec"]["clusters"]]
    return sum(counts) == total if manifests.is_divided(binding) else set(counts) == {total}


def _template_of(binding: Object) -> Iterator[tuple[str, str, str]]:
    """Yields the kind, namespace and name of a binding's template. It is an index."""
    resource = binding["spec"]["resource"]
    yield kind_key(resource), resource.get("namespace", ""), resource["name"]


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    obj = new or old or {}
    if kind in BINDINGS:
        yield meta.key_of(obj)
    elif kind == names.WORK:
        yield from (key for work in (old, new) if work is not None for key in works.binding_of(work))
        manifest = works.manifest_of(obj)  # the name that a binding waits for may be free now
        kind, obj = kind_key(manifest), manifest
    elif kind == names.OVERRIDE_POLICY:
        yield from map(meta.key_of, view.list(names.BINDING, meta.namespace_of(obj)))
    elif kind == names.CLUSTER_OVERRIDE_POLICY or works.changes_clusters(kind, old, new):
        yield from (meta.key_of(binding) for each in BINDINGS for binding in view.list(each))
    for each in BINDINGS:
        yield from map(meta.key_of, view.by_index(each, _template_of, (kind, *meta.split_key(meta.key_of(obj)))))


def _template_kinds(kind: str, obj: Object) -> list[str]:
    return [kind_key(obj["spec"]["resource"])] if kind in BINDINGS else []


_KINDS = (*BINDINGS, *claims.OVERRIDES, names.WORK, names.CLUSTER, "Namespace")
RECONCILER = Reconciler(Controller("binding-controller", _KINDS, _keys, reconcile), _template_kinds)
