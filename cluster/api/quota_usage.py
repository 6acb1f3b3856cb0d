"""How much of a ResourceQuota an object uses: counts, compute resources and storage (Kubernetes: pkg/quota/v1)."""

from collections.abc import Iterable, Mapping
from fractions import Fraction
from typing import Any

from cluster.api import quantity
from cluster.api.kind import Kind
from cluster.api.meta import parse_time
from cluster.api.views import (
    containers,
    init_containers,
    pod_limits,
    pod_requests,
    pod_terminal,
    qos_class,
    storage_class_name,
)

Object = Mapping[str, Any]
Amounts = dict[str, Fraction]

COUNTED = (
    *("pods", "services", "replicationcontrollers", "resourcequotas", "secrets", "configmaps"),
    "persistentvolumeclaims",
)
"""A quota for `pods` is the same as one for `count/pods`, and so on."""
_REQUIRED = ("cpu", "memory", "requests.cpu", "requests.memory", "limits.cpu", "limits.memory")
_OF_CLASS = ".storageclass.storage.k8s.io/"


def object_usage(kind: Kind, obj: Object) -> Amounts:
    """The amounts by every name under which a quota can limit them."""
    used: Amounts = {f"count/{kind.group_resource}": Fraction(1)}
    if not kind.group and kind.plural in COUNTED:
        used[kind.plural] = Fraction(1)
    match kind.key:
        case "Pod":
            return _pod(obj, used)
        case "Service":
            return used | _service(obj)
        case "PersistentVolumeClaim":
            return used | _claim(obj)
    return used


def _pod(pod: Object, used: Amounts) -> Amounts:
    if pod_terminal(pod):
        del used["pods"]
        return used
    for prefix, resources in (("requests.", pod_requests(pod)), ("limits.", pod_limits(pod))):
        for name, number in resources.items():
            amount = Fraction(number, 1000) if name == "cpu" else Fraction(number)
            used[prefix + name] = amount
            if prefix == "requests." and (name in ("cpu", "memory", "ephemeral-storage") or name.startswith("huge")):
                used[name] = amount
    return used


def _service(service: Object) -> Amounts:
    spec = service.get("spec") or {}
    ports, kind = len(spec.get("ports") or ()), spec.get("type", "ClusterIP")
    if kind == "NodePort":
        return {"services.nodeports": Fraction(ports)}
    if kind == "LoadBalancer":
        nodeports = ports if spec.get("allocateLoadBalancerNodePorts") is not False else 0
        return {"services.nodeports": Fraction(nodeports), "services.loadbalancers": Fraction(1)}
    return {}


def _claim(claim: Object) -> Amounts:
    spec = claim.get("spec") or {}
    requested = quantity.parse(((spec.get("resources") or {}).get("requests") or {}).get("storage", 0))
    used = {"requests.storage": requested}
    name = storage_class_name(claim)
    if name:
        used |= {
            f"{name}{_OF_CLASS}requests.storage": requested,
            f"{name}{_OF_CLASS}persistentvolumeclaims": Fraction(1),
        }
    return used


def matches_scopes(quota: Object, kind: Kind, obj: Object) -> bool:
    """Returns whether the quota counts the object. A quota with scopes counts only pods, or only claims."""
    spec = quota.get("spec") or {}
    wanted = [(scope, "Exists", ()) for scope in spec.get("scopes") or ()]
    for each in (spec.get("scopeSelector") or {}).get("matchExpressions") or ():
        wanted.append((each.get("scopeName"), each.get("operator"), tuple(each.get("values") or ())))
    if not wanted:
        return True
    if kind.key == "PersistentVolumeClaim":
        return all(scope == "VolumeAttributesClass" and _of_class(obj, how, values) for scope, how, values in wanted)
    return kind.key == "Pod" and all(_in_scope(obj, *each) for each in wanted)


def _of_class(claim: Object, operator: str, values: tuple[str, ...]) -> bool:
    """A claim counts for the class that it asks for, and for the one that its volume still has."""
    status = claim.get("status") or {}
    names = {(claim.get("spec") or {}).get("volumeAttributesClassName"), status.get("currentVolumeAttributesClassName")}
    return any(_selects(name, operator, values) for name in names - {None, ""} or {""})


def _selects(name: str | None, operator: str, values: tuple[str, ...]) -> bool:
    holds = {"In": name in values, "NotIn": name not in values, "Exists": bool(name), "DoesNotExist": not name}
    return holds.get(operator, False)


def _in_scope(pod: Object, scope: str, operator: str, values: tuple[str, ...]) -> bool:
    spec = pod.get("spec") or {}
    if scope == "PriorityClass":
        return _selects(spec.get("priorityClassName") or "", operator, values)
    terminating = spec.get("activeDeadlineSeconds") is not None
    match scope:
        case "Terminating":
            return terminating
        case "NotTerminating":
            return not terminating
        case "BestEffort":
            return qos_class(pod) == "BestEffort"
        case "NotBestEffort":
            return qos_class(pod) != "BestEffort"
        case "CrossNamespacePodAffinity":
            return _crosses(spec.get("affinity") or {})
    return False


def _crosses(affinity: Object) -> bool:
    for kind in ("podAffinity", "podAntiAffinity"):
        rules = affinity.get(kind) or {}
        terms = list(rules.get("requiredDuringSchedulingIgnoredDuringExecution") or ())
        weighted = rules.get("preferredDuringSchedulingIgnoredDuringExecution") or ()
        terms += [each.get("podAffinityTerm") or {} for each in weighted]
        if any(term.get("namespaces") or term.get("namespaceSelector") is not None for term in terms):
            return True
    return False


def missing_resources(hard: Iterable[str], pod: Object) -> str:
    """Resources that the quota limits and a container does not specify: "limits.cpu for: main; requests.memory for:
    main". "" if there are none (Kubernetes: podEvaluator.Constraints)."""
    missing: list[str] = []
    for name in sorted({*hard} & {*_REQUIRED}):
        which, _, resource = name.rpartition(".")
        lacking = sorted(
            str(each.get("name", ""))
            for each in (*containers(pod), *init_containers(pod))
            if resource not in (((each.get("resources") or {}).get(which or "requests")) or {})
        )
        if lacking:
            missing.append(f"{name} for: {','.join(lacking)}")
    return "; ".join(missing)


def counted_kinds(hard: Iterable[str], kinds: Iterable[Kind]) -> list[str]:
    """The keys of the kinds that a quota with these names counts, sorted."""
    names = [*hard]
    plain = {name.partition(".")[0] for name in names}
    found = []
    for kind in kinds:
        counted = f"count/{kind.group_resource}" in names or (not kind.group and kind.plural in plain)
        if kind.key == "Pod":
            counted |= any(
                name in _REQUIRED or name.startswith(("requests.", "limits.", "hugepages-")) for name in names
            )
            counted |= "ephemeral-storage" in names
        elif kind.key == "PersistentVolumeClaim":
            counted |= any(_OF_CLASS in name or name == "requests.storage" for name in names)
        if kind.namespaced and counted:
            found.append(kind.key)
    return sorted(found)


# ── amounts and their text ────────────────────────────────────────────────────────────────────────────────────────


def parse_amounts(quantities: Mapping[str, Any] | None) -> Amounts:
    return {name: quantity.parse(value) for name, value in (quantities or {}).items()}


def format_amounts(found: Mapping[str, Fraction]) -> dict[str, str]:
    """As in a quota's status, sorted by name."""
    return {name: format_amount(name, found[name]) for name in sorted(found)}


def format_amount(name: str, amount: Fraction) -> str:
    base = name.removeprefix("requests.").removeprefix("limits.").rpartition("/requests.")[2]
    if base == "cpu":
        return quantity.format_cpu(-(-amount * 1000 // 1))
    return quantity.format_resource(base, -(-amount // 1))


def overdue_time(pod: Object) -> float | None:
    """When a terminating pod stops counting, because it should be gone: at its deletionTimestamp, which includes its
    grace period, plus the grace period once more, as in Kubernetes. None: it is not terminating, or never."""
    metadata = pod.get("metadata") or {}
    stamp, grace = metadata.get("deletionTimestamp"), metadata.get("deletionGracePeriodSeconds")
    return None if not stamp or grace is None else parse_time(stamp) + float(grace)


def recalculated_status(quota: Object, objects: Iterable[tuple[Kind, Object]], now: float = 0.0) -> dict[str, Any]:
    """The quota's status, where `objects` are all objects of its namespace. `now`: for pods that should be gone."""
    hard = parse_amounts((quota.get("spec") or {}).get("hard"))
    used = dict.fromkeys(hard, Fraction(0))
    for kind, obj in objects:
        due = overdue_time(obj) if kind.key == "Pod" else None
        if due is not None and due < now:
            continue  # the kubelet of a lost node will not confirm its end, and its successor needs the room
        if matches_scopes(quota, kind, obj):
            for name, amount in object_usage(kind, obj).items():
                if name in used:
                    used[name] += amount
    return {"hard": format_amounts(hard), "used": format_amounts(used)}
