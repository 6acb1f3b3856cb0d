"""The objects of a hub and its members at one time, and the ways in which they disagree.

It compares what the observers saw, and uses no function of the controllers that it judges.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from capstan.checkers.object_checks import Object, ObjectCache
from capstan.history.run import ObjectEvent, Run
from cluster.api import meta
from cluster.api.kinds import kind_key
from cluster.federation.api import names

MANAGED = "karmada.io/managed"
"""A copy in a member has this label."""
_OVERRIDDEN = ("policy.karmada.io/applied-overrides", "policy.karmada.io/applied-cluster-overrides")
_OWN_REPLICAS = "resourcetemplate.karmada.io/retain-replicas"
_GENERATION = "resourcetemplate.karmada.io/generation"
_SHARES = ("replicas", "parallelism", "completions")
"""These fields of a Work's spec hold its member's share, and not the template's value."""
_SCALED = ("Deployment", "StatefulSet", "ReplicaSet")
_SUMMED = {
    "Deployment": ("replicas", "readyReplicas", "updatedReplicas", "availableReplicas"),
    "StatefulSet": ("replicas", "readyReplicas"),
    "DaemonSet": ("desiredNumberScheduled", "numberReady"),
    "Job": ("active",),
}
"""The hub's object has the sum over its copies in these fields of its status."""
_SERVICE_NAME = "kubernetes.io/service-name"

Identity = tuple[str, str]
"""The kind and the key of an object."""


@dataclass(frozen=True, slots=True)
class State:
    """The objects of all clusters at one moment.

    `recorded` has the kinds of which the run has seen an object in the hub."""

    hub: ObjectCache
    members: Mapping[str, ObjectCache]
    recorded: frozenset[str]

    @property
    def bindings(self) -> list[Object]:
        return [each for kind in (names.BINDING, names.CLUSTER_BINDING) for each in self.hub.by_kind(kind).values()]

    @property
    def joined(self) -> list[str]:
        """The members that the run has observed and the hub has a Cluster for."""
        return [name for name in self.members if name in self.hub.by_kind(names.CLUSTER)]

    def works(self, cluster: str) -> dict[Identity, tuple[Object, Object]]:
        """Returns each manifest in the Works of a member, after its Work."""
        return {
            (kind_key(manifest), meta.key_of(manifest)): (work, manifest)
            for work in self.hub.by_kind(names.WORK).values()
            if meta.namespace_of(work) == names.execution_space(cluster)
            for manifest in work["spec"]["workload"]["manifests"]
        }


def state_at(run: Run, time: float) -> State:
    def cache(events: Iterable[ObjectEvent]) -> ObjectCache:
        objects = ObjectCache()
        for event in (each for each in events if each.time <= time):
            objects.apply(event)
        return objects

    members = {name: cache(member.events) for name, member in run.members.items()}
    return State(cache(run.events), members, frozenset(event.kind for event in run.events))


def bound_to(binding: Object) -> Identity:
    resource = binding["spec"]["resource"]
    return kind_key(resource), meta.key_of({"metadata": resource})


def targets_of(binding: Object) -> dict[str, int]:
    """Returns the replicas that a binding gives to each of its members."""
    return {each["name"]: each.get("replicas") or 0 for each in binding["spec"].get("clusters") or ()}


def is_divided(binding: Object) -> bool:
    scheduling = (binding["spec"].get("placement") or {}).get("replicaScheduling")
    return scheduling is not None and scheduling.get("replicaSchedulingType") != "Duplicated"


def is_copy(kind: str, obj: Object) -> bool:
    """Returns whether the hub has put this object into a member. A member's controllers pass labels on to the objects
    that they make for a copy."""
    return meta.labels_of(obj).get(MANAGED) == "true" and not meta.owners_of(obj) and kind != "Endpoints"


def disagreements(state: State, kinds: Sequence[str] = ()) -> list[str]:
    """Returns a sentence for each way in which hub and members disagree about objects of these kinds, or of all."""
    bindings = {bound_to(each): each for each in state.bindings if not kinds or bound_to(each)[0] in kinds}
    found = [line for cluster in state.joined for line in _of_cluster(state, cluster)]
    found += [line for identity, binding in bindings.items() for line in _of_binding(state, identity, binding)]
    for cluster in state.joined:
        found += _of_member(state, cluster, bindings, kinds)
        found += _of_imports(state, cluster) if not kinds or "Service" in kinds else ()
    return found


def failures(state: State, kinds: Sequence[str] = ()) -> list[str]:
    """Returns a sentence for each object that the hub cannot place or apply. Such a federation may well be at rest."""
    bindings = (each for each in state.bindings if not kinds or bound_to(each)[0] in kinds)
    return [f"{' '.join(bound_to(each))} {why}" for each in bindings if (why := _failure(state, each))]


def _failure(state: State, binding: Object) -> str:
    kind, key = bound_to(binding)
    if _has_finished(state.hub.by_kind(kind).get(key)):
        return ""
    if why := why_false(binding, "Scheduled"):
        return f"cannot be placed ({why})"
    why = why_false(binding, "FullyApplied") if _wanted_in(binding) else ""
    return why and f"is not fully applied ({why})"


def why_false(binding: Object, type: str) -> str:
    """Returns the hub's reason if this condition of a binding is False, and "" otherwise."""
    found = meta.condition(binding, type) or {}
    return f"{found.get('reason')}: {found.get('message')}" if found.get("status") == "False" else ""


def is_overridden(work: Object) -> bool:
    return any(name in meta.annotations_of(work) for name in _OVERRIDDEN)


def left_out(state: State, kinds: Sequence[str] = ()) -> Iterator[str]:
    """Yields a sentence for each comparison that `disagreements` does not make."""
    for cluster in state.joined:
        for (kind, key), (work, manifest) in state.works(cluster).items():
            if kinds and kind not in kinds:
                continue
            if is_overridden(work):
                yield f"the Work of {kind} {key} for {cluster} is overridden, and so not compared with its template"
            if work["spec"].get("suspendDispatching"):
                yield f"{kind} {key} in {cluster} is not compared with its Work, since dispatching is suspended"
            elif _OWN_REPLICAS in meta.labels_of(manifest):
                yield f"the replicas of {kind} {key} in {cluster} are not compared, since the member retains its own"
    bound = set(map(bound_to, state.bindings))
    for kind in (each for each in _SUMMED if not kinds or each in kinds):
        for key in state.hub.by_kind(kind):
            if (kind, key) not in bound and meta.split_key(key)[0] != "kube-system":
                yield f"{kind} {key} is not compared, since it has no binding"


def _of_cluster(state: State, name: str) -> Iterator[str]:
    if (ready := names.readiness(state.hub.by_kind(names.CLUSTER)[name])) != "True":
        yield f"the Cluster {name} is not Ready ({ready or 'it has no such condition'})"


def _of_binding(state: State, identity: Identity, binding: Object) -> Iterator[str]:
    (kind, key), what, targets = identity, " ".join(identity), targets_of(binding)
    if kind not in state.recorded:
        return
    template = state.hub.by_kind(kind).get(key)
    if template is None:
        yield f"{what} is gone from the hub, but its binding is not"
        return
    wanted, scheduled = (template.get("spec") or {}).get("replicas"), meta.condition(binding, "Scheduled") or {}
    if not scheduled and "placement" in binding["spec"]:  # a dependency only follows its dependents
        yield f"{what} has not been scheduled"
    if kind in _SCALED and targets and scheduled.get("status") == "True":
        given = {sum(targets.values())} if is_divided(binding) else set(targets.values())
        if given != {wanted}:
            shares = ", ".join(f"{number} to {cluster}" for cluster, number in targets.items())
            yield f"{what} asks for {wanted} replicas, and its binding gives {shares}"
    tasks = _evictions(binding)
    waiting = [name for name, task in tasks.items() if not task.get("suppressDeletion")]
    copies = {name: state.members[name].by_kind(kind).get(key) for name in (*targets, *tasks) if name in state.members}
    if waiting and targets and scheduled.get("status") == "True" and all(_runs(copies.get(name)) for name in targets):
        yield f"{what} runs in {', '.join(targets)}, but its eviction from {', '.join(waiting)} has not ended"
    if tasks or not set(targets) <= set(state.members) or _has_finished(template):
        return
    if targets and all(map(_has_finished, copies.values())):
        yield f"{what} has finished in {', '.join(targets)}, but not in the hub"
    for field in _SUMMED.get(kind, ()):
        total = sum(_count(copy, field) for copy in copies.values())
        if _count(template, field) != total:
            yield f"the hub's {what} has status.{field} {_count(template, field)}, and its copies add up to {total}"


def _evictions(binding: Object) -> dict[str, Object]:
    return {task["fromCluster"]: task for task in binding["spec"].get("gracefulEvictionTasks") or ()}


def _has_finished(obj: Object | None) -> bool:
    """Returns whether it is a Job that has ended. The hub does not start such a Job anywhere else."""
    ends = (meta.condition(obj, end) or {} for end in ("Complete", "Failed")) if obj and obj["kind"] == "Job" else ()
    return any(end.get("status") == "True" for end in ends)


def _wanted_in(binding: Object) -> set[str]:
    """Returns the binding's targets, and those of the objects that depend on it."""
    others = binding["spec"].get("requiredBy") or ()
    return {*targets_of(binding), *(each["name"] for other in others for each in other.get("clusters") or ())}


def _count(obj: Object | None, field: str) -> int:
    return int(((obj or {}).get("status") or {}).get(field) or 0)


def _runs(copy: Object | None) -> bool:
    replicas = ((copy or {}).get("spec") or {}).get("replicas")
    return replicas is not None and _count(copy, "readyReplicas") == _count(copy, "updatedReplicas") == replicas


def _of_member(state: State, cluster: str, bindings: Mapping[Identity, Object], kinds: Sequence[str]) -> Iterator[str]:
    objects, works = state.members[cluster], state.works(cluster)
    for (kind, key), binding in bindings.items():
        has_finished = _has_finished(state.hub.by_kind(kind).get(key))
        if cluster in _wanted_in(binding) and (kind, key) not in works and not has_finished:
            yield f"{kind} {key} is bound to {cluster}, but has no Work there"
    for (kind, key), (work, manifest) in works.items():
        what, bound, template = f"{kind} {key}", bindings.get((kind, key)), state.hub.by_kind(kind).get(key)
        if kinds and kind not in kinds:
            continue
        if bound is not None and cluster in _wanted_in(bound):
            if template and (field := _stale_field(work, manifest, template, targets_of(bound).get(cluster))):
                yield f"the Work of {what} for {cluster} differs in {field} from the hub's object and its binding"
        elif (bound is None and kind != "Namespace") or (bound is not None and cluster not in _evictions(bound)):
            yield f"{what} is not bound to {cluster}, but still has a Work there"
        if kind not in state.recorded or meta.deleting(work) or work["spec"].get("suspendDispatching"):
            continue
        if (copy := objects.by_kind(kind).get(key)) is None:
            yield f"{cluster} lacks {what}, which its Work asks for"
        elif field := _changed_field(manifest, copy):
            yield f"{what} in {cluster} differs from its Work in {field}"
    for kind, found in objects.kinds.items():
        for key, obj in found.items() if not kinds or kind in kinds else ():
            if is_copy(kind, obj) and (kind, key) not in works:
                yield f"{cluster} still has {kind} {key}, which no Work asks for"


def _changed_field(manifest: Object, copy: Object) -> str:
    """Returns a field in which a copy differs. A member adds defaults to a copy, but no keys to a ConfigMap."""
    data = {"data": copy.get("data")} if manifest["kind"] == "ConfigMap" else {}
    wanted = _content(manifest, _OWN_REPLICAS in meta.labels_of(manifest))
    return _first_difference(wanted, copy) or _first_difference(data, manifest)


def _stale_field(work: Object, manifest: Object, template: Object, replicas: int | None) -> str:
    if is_overridden(work):
        made_from = meta.annotations_of(manifest).get(_GENERATION)
        is_current = made_from in (None, str(meta.generation_of(template))) or _has_finished(template)
        return "" if is_current else "its generation"
    spec, own = manifest.get("spec") or {}, template.get("spec") or {}
    if manifest["kind"] in _SCALED and replicas not in (None, spec.get("replicas")):
        return "spec.replicas"
    # A Work leaves out what a member assigns itself. So only a pod's spec and the data have to be there in full.
    whole = {"data": template.get("data"), "spec": {"template": {"spec": (own.get("template") or {}).get("spec")}}}
    return _first_difference(_content(manifest, without_shares=True), template) or _first_difference(whole, manifest)


def _content(manifest: Object, without_shares: bool) -> Object:
    content = {field: value for field, value in manifest.items() if field not in ("metadata", "status")}
    if without_shares and isinstance(content.get("spec"), Mapping):
        content["spec"] = {field: value for field, value in content["spec"].items() if field not in _SHARES}
    return content


def _first_difference(wanted: Any, actual: Any, path: str = "") -> str:
    """Returns the path of a value of `wanted` that `actual` does not have, or "". That may have more fields."""
    if isinstance(wanted, Mapping):
        fields = actual if isinstance(actual, Mapping) else {}
        inner = (_first_difference(value, fields.get(name), f"{path}.{name}") for name, value in wanted.items())
    elif isinstance(wanted, list) and isinstance(actual, list) and len(wanted) == len(actual):
        inner = (_first_difference(value, actual[i], f"{path}[{i}]") for i, value in enumerate(wanted))
    else:
        return "" if wanted is None or wanted == actual or not (wanted or actual) else path.removeprefix(".")
    return next(filter(None, inner), "")


def exported_services(state: State) -> dict[str, list[str]]:
    """Returns the members that export each Service, by its key."""
    found: dict[str, list[str]] = {}
    for cluster in state.joined:
        objects = state.members[cluster]
        for key in objects.by_kind(names.SERVICE_EXPORT):
            service = objects.by_kind("Service").get(key)
            is_own = service is not None and names.IMPORTED_SERVICE not in meta.labels_of(service)
            if service is not None and is_own and service["spec"].get("type") != "ExternalName":
                found.setdefault(key, []).append(cluster)
    return found


def _of_imports(state: State, cluster: str) -> Iterator[str]:
    objects, exported = state.members[cluster], exported_services(state)
    for key, exporters in exported.items():
        namespace, name = meta.split_key(key)
        if namespace not in objects.by_kind("Namespace"):
            continue
        if (imported := objects.by_kind(names.SERVICE_IMPORT).get(key)) is None:
            yield f"{cluster} has no ServiceImport {key}, though {exporters[0]} exports that Service"
            continue
        listed = sorted(each["cluster"] for each in (imported.get("status") or {}).get("clusters") or ())
        if listed != sorted(exporters):
            named, real = ", ".join(listed) or "no cluster", ", ".join(sorted(exporters))
            yield f"the ServiceImport {key} in {cluster} names {named}, and the exports are in {real}"
        for source in exporters:
            there = _ready_addresses(state.members[source], namespace, {_SERVICE_NAME: name})
            here = _ready_addresses(objects, namespace, {names.IMPORTED_SERVICE: name, names.SOURCE_CLUSTER: source})
            if here != there:
                yield f"{cluster} has {here} as ready endpoints of Service {key} in {source}, which has {there}"
    for each in objects.by_kind("EndpointSlice").values():
        labels = meta.labels_of(each)
        service, source = labels.get(names.IMPORTED_SERVICE, ""), labels.get(names.SOURCE_CLUSTER, "")
        key = f"{meta.namespace_of(each)}/{service}"
        if service and source in state.members and source not in exported.get(key, ()):
            yield f"{cluster} still has endpoints of Service {key} in {source}, which does not export it"


def _ready_addresses(objects: ObjectCache, namespace: str, labels: Mapping[str, str]) -> str:
    addresses = {
        endpoint["addresses"][0]
        for each in objects.by_kind("EndpointSlice").values()
        if meta.namespace_of(each) == namespace and labels.items() <= meta.labels_of(each).items()
        for endpoint in each.get("endpoints") or ()
        if (endpoint.get("conditions") or {}).get("ready") is not False
    }
    return ", ".join(sorted(addresses)) or "none"
