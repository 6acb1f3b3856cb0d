"""The detector gives each template that a policy claims, or that such a template depends on, a binding.

A binding belongs to its template, so the garbage collector deletes it with the template. A binding whose policy is gone
stays as it is, and so do the copies in the members. A key is KIND/NAMESPACE/NAME of a template.
"""

import hashlib
import json
from collections.abc import Iterator

from cluster.api import meta
from cluster.api.kinds import KINDS, kind_key
from cluster.api.patching.patch import merge
from cluster.controllers.controller import Context, Controller, fields_changed
from cluster.controllers.plan import DONE, Action, Create, Delete, Emit, Object, Patch, Plan, Update
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers import claims, template_needs
from cluster.federation.controllers.reconciler import Reconciler
from cluster.federation.controllers.selection import BINDINGS, binding_kind, binding_name, is_propagated

DEPENDENCIES = "resourcebinding.karmada.io/dependencies"
"""This annotation of a binding lists, as JSON, the objects that go wherever its template goes."""

_ACTIVATED_BY = "federation.capstan.io/activated-by"
"""Under a Lazy policy or none, this annotation of a binding has a digest of the template as it was last placed."""
_FROM_POLICY = ("propagateDeps", "failover", "conflictResolution", "preserveResourcesOnDeletion", "schedulerName")
_IN_THE_WAY_RETRY = 5.0


def reconciler() -> Reconciler:
    kinds = (*claims.POLICIES, *BINDINGS, *claims.OVERRIDES)
    return Reconciler(Controller("resource-detector", kinds, _keys, reconcile, memory=dict), _more_kinds)


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    kind, namespace, name = key.split("/", 2)
    template = view.get(kind, namespace, name)
    warned = ctx.memory.pop(key, "")
    if template is None or meta.deleting(template):
        return DONE
    policy = claims.claimant(view, template)
    needed_by = () if claims.never_placed(template) else view.by_index(names.BINDING, depends_on, key)
    users = [each for each in needed_by if not meta.deleting(each)]
    old = view.get(binding_kind(namespace), namespace, binding_name(template))
    actions = _claim(view, template, policy)
    problem, retry = "", None
    if old is not None and _key_of(old["spec"]["resource"]) != key:
        if policy is not None or users:
            problem = f"the name of its binding, {meta.name_of(old)}, is taken by another object's; rename one of them"
            retry = _IN_THE_WAY_RETRY
    elif old is None or not (meta.deleting(old) or _of_predecessor(old, template)):
        actions += _write_binding(template, policy, users, old)
        if actions and ctx.failure and ctx.failure.reason in ("Invalid", "Forbidden"):
            problem = ctx.failure.message
    if problem:
        ctx.memory[key] = problem
        if problem != warned:
            actions.insert(0, Emit(template, "Warning", "ApplyPolicyFailed", f"It is not propagated: {problem}"))
    return Plan(tuple(actions), retry)


def _of_predecessor(binding: Object, template: Object) -> bool:
    """Returns whether the binding belongs to a deleted template of the same name, and is about to be collected."""
    owner = meta.controller_of(binding)
    return owner is not None and owner["uid"] != meta.uid_of(template)


def _claim(view: View, template: Object, policy: Object | None) -> list[Action]:
    if not (changes := claims.claim_changes(template, policy)):
        return []
    patch = {"metadata": {**changes, "uid": meta.uid_of(template)}}
    write = Patch(kind_key(template), meta.namespace_of(template), meta.name_of(template), patch)
    if policy is None:
        message = "No policy selects it any more. Its copies stay in the members until it is deleted"
        return [write, Emit(template, "Normal", "PolicyReleased", message)]
    before = claims.holder(claims.candidates(view, template), template)
    if before is not None and before is not policy:
        message = f"{claims.title(policy)} has taken it from {claims.title(before)}"
        return [write, Emit(template, "Normal", "PreemptPolicySucceed", message)]
    return [write, Emit(template, "Normal", "ApplyPolicySucceed", f"{claims.title(policy)} has claimed it")]


def _write_binding(template: Object, policy: Object | None, users: list[Object], old: Object | None) -> list[Action]:
    namespace, name = meta.namespace_of(template), binding_name(template)
    kind = binding_kind(namespace)
    spec = dict(old["spec"]) if old else {}
    notes, seen = {}, meta.annotations_of(old or {}).get(_ACTIVATED_BY)
    if policy is not None:
        digest = _digest(template) if claims.is_lazy(policy) else ""
        if not digest or "placement" not in spec or seen not in (None, digest):
            spec = _without(spec, *_FROM_POLICY, "placement", "suspension") | _from_policy(policy["spec"], spec)
        spec = _without(spec, "replicas", "replicaRequirements") | template_needs.replica_fields(template)
        used = template_needs.dependencies(template) if spec.get("propagateDeps") else []
        notes = {_ACTIVATED_BY: digest, DEPENDENCIES: json.dumps(used) if used else ""}
    elif "placement" in spec:
        notes = {_ACTIVATED_BY: seen or _digest(template)}
    if "placement" not in spec:
        if not users:
            return [Delete(kind, namespace, name, meta.uid_of(old))] if old and "requiredBy" in spec else []
        spec |= _from_users(users)
    spec.pop("requiredBy", None)
    if users:
        spec["requiredBy"] = [
            {"namespace": namespace, "name": meta.name_of(user), "clusters": _with_copies(user)} for user in users
        ]
    spec["resource"] = meta.object_reference(template)
    del spec["resource"]["resourceVersion"]  # it changes with each status that is gathered
    fresh = {"name": name, "namespace": namespace} if namespace else {"name": name}
    head = old or {"apiVersion": names.API_VERSIONS[kind], "kind": kind.partition(".")[0], "metadata": fresh}
    changes: Object = claims.claim_changes(head, policy) | {"ownerReferences": [meta.owner_reference(template)]}
    for note, text in notes.items():
        if text != meta.annotations_of(head).get(note, ""):
            changes.setdefault("annotations", {})[note] = text or None
    new = {**head, "metadata": merge(head["metadata"], changes), "spec": spec}
    return [Create(new)] if old is None else [Update(new)] * (new != old)


def _with_copies(binding: Object) -> list[Object]:
    """Returns the binding's targets, and the clusters in which an evicted copy still runs and needs its claims."""
    targets = binding["spec"].get("clusters", [])
    tasks = binding["spec"].get("gracefulEvictionTasks") or ()
    evicted = {task["fromCluster"] for task in tasks if task.get("purgeMode") != "Directly"}
    return [*targets, *({"name": name} for name in sorted(evicted - {each["name"] for each in targets}))]


def _without(spec: Object, *fields: str) -> Object:
    return {field: value for field, value in spec.items() if field not in fields}


def _digest(template: Object) -> str:
    """Returns a text that changes with what users write in a template, and not with its status or its claim."""
    stated = [
        {key: value for key, value in entries.items() if ".karmada.io/" not in key}
        for entries in (meta.labels_of(template), meta.annotations_of(template))
    ]
    content = json.dumps([stated, _without(template, "metadata", "status")], sort_keys=True)
    return hashlib.sha256(content.encode()).hexdigest()[:16]


def _from_policy(policy: Object, old: Object) -> Object:
    fields = {field: policy[field] for field in _FROM_POLICY if field in policy}
    placement = policy.get("placement", {})
    if (division := placement.get("replicaScheduling", {})).get("replicaSchedulingType") == "Divided":
        placement = placement | {"replicaScheduling": {"replicaDivisionPreference": "Weighted", **division}}
    suspension = policy.get("suspension", {})
    if old.get("suspension", {}).get("scheduling"):  # only the binding has this switch
        suspension = suspension | {"scheduling": True}
    return fields | {"placement": placement} | ({"suspension": suspension} if suspension else {})


def _from_users(users: list[Object]) -> Object:
    """Returns the settings of a dependency without a policy of its own. One user that asks for either is enough."""
    overwrite = any(user["spec"].get("conflictResolution") == "Overwrite" for user in users)
    preserve = any(user["spec"].get("preserveResourcesOnDeletion") for user in users)
    return {"conflictResolution": "Overwrite" if overwrite else "Abort", "preserveResourcesOnDeletion": preserve}


def _key_of(reference: Object) -> str:
    return f"{kind_key(reference)}/{reference.get('namespace', '')}/{reference['name']}"


def depends_on(binding: Object) -> list[str]:
    """Returns the keys of the objects that go with a binding's template. It is an index."""
    try:
        listed = json.loads(meta.annotations_of(binding).get(DEPENDENCIES, "[]"))
        keys = [_key_of(each) for each in listed if kind_key(each) in KINDS]
    except ValueError, TypeError, KeyError, AttributeError, RecursionError:  # it was edited; the next write mends it
        return []
    return [key for key in keys if key.split("/")[1] == meta.namespace_of(binding)]


def _more_kinds(kind: str, obj: Object) -> list[str]:
    if kind in BINDINGS:
        kinds = (key.partition("/")[0] for key in (_key_of(obj["spec"]["resource"]), *depends_on(obj)))
        return [each for each in kinds if is_propagated(each)]
    return claims.selected_kinds(obj) if kind in claims.POLICIES else []


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    for obj in (each for each in (old, new) if each is not None):
        if kind in BINDINGS:
            if fields_changed(old, new, "spec", "metadata.labels", "metadata.annotations"):
                yield from (_key_of(obj["spec"]["resource"]), *depends_on(obj))
        elif kind in claims.POLICIES:
            yield from _selected_by(view, obj)
        elif kind in claims.OVERRIDES:
            for policy in (each for listed in claims.POLICIES for each in view.list(listed)):
                if meta.name_of(obj) in policy["spec"].get("dependentOverrides", ()):
                    yield from _selected_by(view, policy)
        else:
            yield f"{kind}/{meta.namespace_of(obj)}/{meta.name_of(obj)}"


def _selected_by(view: View, policy: Object) -> Iterator[str]:
    for kind in claims.selected_kinds(policy):
        for template in view.list(kind, meta.namespace_of(policy) or None):
            if claims.selects(policy, template) or claims.holder([policy], template):
                yield f"{kind}/{meta.namespace_of(template)}/{meta.name_of(template)}"
