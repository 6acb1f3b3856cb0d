"""Decides which policy places an object of the hub (a template), and how that claim is written on the object."""

from collections.abc import Iterable

from cluster.api import meta
from cluster.api.kinds import kind_key
from cluster.api.meta import Object
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers.namespaces import SKIP, goes_everywhere
from cluster.federation.controllers.selection import is_propagated, is_reserved, selector_priority

POLICIES = (names.PROPAGATION_POLICY, names.CLUSTER_PROPAGATION_POLICY)
OVERRIDES = (names.OVERRIDE_POLICY, names.CLUSTER_OVERRIDE_POLICY)
_MADE_BY_EACH_CLUSTER = (
    ("ConfigMap", "kube-root-ca.crt"),
    ("Namespace", "default"),
    ("Service", "default/kubernetes"),
)
"""Each entry has a kind, and a name or a key. A copy would fight with the member's own controller."""
_PREFIXES = ("propagationpolicy.karmada.io/", "clusterpropagationpolicy.karmada.io/")


def title(policy: Object) -> str:
    return f"{policy['kind']} {meta.key_of(policy)}"


def never_placed(template: Object) -> str:
    """Returns why no policy may claim the object, or "" if one may."""
    kind = kind_key(template)
    namespace = meta.name_of(template) if kind == "Namespace" else meta.namespace_of(template)
    if not is_propagated(kind):
        return f"objects of the kind {template['kind']} are never propagated"
    name = meta.name_of(template)
    if any((kind, each) in _MADE_BY_EACH_CLUSTER for each in (name, meta.key_of(template))):
        return f"each cluster makes its own {kind} {name}"
    if kind == "CustomResourceDefinition" and names.BUILT_IN in meta.annotations_of(template):
        return f"the federation installs the definition {name} wherever it is needed"
    if kind == "Namespace" and goes_everywhere(template):  # a move would delete all that runs in it
        return f"the namespace {name} goes to every member unless it has the label {SKIP}=true"
    return f"the namespace {namespace} is reserved for the hub" if is_reserved(namespace) else ""


def selects(policy: Object, template: Object) -> int:
    """Returns the implicit priority with which the policy selects the template, or 0."""
    if meta.deleting(policy) or meta.namespace_of(policy) not in ("", meta.namespace_of(template)):
        return 0
    return selector_priority(policy["spec"]["resourceSelectors"], template)


def candidates(view: View, template: Object) -> list[Object]:
    """Returns the policies that select the template, the strongest first."""
    if never_placed(template):
        return []
    namespace = meta.namespace_of(template)
    near = view.list(names.PROPAGATION_POLICY, namespace) if namespace else []
    found = [policy for policy in (*near, *view.list(names.CLUSTER_PROPAGATION_POLICY)) if selects(policy, template)]
    return sorted(found, key=lambda policy: (*_rank(policy), -selects(policy, template), meta.name_of(policy)))


def _rank(policy: Object) -> tuple[bool, int]:
    return not meta.namespace_of(policy), -policy["spec"].get("priority", 0)


def holder(policies: Iterable[Object], obj: Object) -> Object | None:
    """Returns the policy among these whose claim is written on the object."""
    ids = [meta.labels_of(obj).get(f"{prefix}permanent-id") for prefix in _PREFIXES]
    return next((policy for policy in policies if meta.uid_of(policy) in ids), None)


def claimant(view: View, template: Object) -> Object | None:
    """Returns the policy that is to place the template.

    A policy keeps what it has claimed for as long as it selects it, unless a stronger one preempts it."""
    found = candidates(view, template)
    if (current := holder(found, template)) is None:
        return found[0] if found and not awaited(view, found[0], template) else None
    stronger = (policy for policy in found if _rank(policy) < _rank(current))
    preempting = (policy for policy in stronger if policy["spec"].get("preemption") == "Always")
    return next((policy for policy in preempting if not missing_overrides(view, policy)), current)


def is_lazy(policy: Object) -> bool:
    return bool(policy["spec"].get("activationPreference") == "Lazy")


def awaited(view: View, policy: Object, template: Object) -> str:
    """Returns what has to happen before the policy claims a template that has no claim, or "" if nothing has to."""
    if missing := missing_overrides(view, policy):
        return f"its dependentOverrides ({', '.join(missing)})"
    lazy = is_lazy(policy) and meta.revision_of(template) < meta.revision_of(policy)
    return "the template's next change, since its activationPreference is Lazy" if lazy else ""


def missing_overrides(view: View, policy: Object) -> list[str]:
    """Returns those of a policy's dependentOverrides that do not exist yet."""
    namespace = meta.namespace_of(policy)
    kind = names.OVERRIDE_POLICY if namespace else names.CLUSTER_OVERRIDE_POLICY
    return [name for name in policy["spec"].get("dependentOverrides", ()) if view.get(kind, namespace, name) is None]


def claim_changes(obj: Object, policy: Object | None) -> Object:
    """Returns the merge patch of metadata after which the object has this policy's claim and no other."""
    wanted: dict[str, dict[str, str]] = {"labels": {}, "annotations": {}}
    if policy is not None:
        prefix = _PREFIXES[POLICIES.index(kind_key(policy))]
        wanted["labels"][f"{prefix}permanent-id"] = meta.uid_of(policy)
        stated = policy["metadata"]
        wanted["annotations"] = {prefix + field: stated[field] for field in ("namespace", "name") if stated.get(field)}
    patch: Object = {}
    for part, entries in wanted.items():
        has = {key: value for key, value in (obj["metadata"].get(part) or {}).items() if key.startswith(_PREFIXES)}
        if has != entries:
            patch[part] = dict.fromkeys(has) | entries
    return patch


def selected_kinds(policy: Object) -> list[str]:
    return [kind for kind in dict.fromkeys(map(kind_key, policy["spec"]["resourceSelectors"])) if is_propagated(kind)]
