"""Validation of Deployment, ReplicaSet, StatefulSet, DaemonSet and ControllerRevision (Kubernetes: pkg/apis/apps)."""

from cluster.api.core.pod_validation import pod_template_spec
from cluster.api.meta import Object, labels_of
from cluster.api.schemas.schema import REGISTRY
from cluster.api.selectors import from_label_selector
from cluster.api.validation.field_errors import ROOT, Errors, Path, at
from cluster.api.validation.field_validation import at_most_100_percent, check_immutable, is_zero, replica_counts

_SPEC = at(ROOT, "spec")
_STATEFUL_SET_UPDATES = (
    "replicas",
    "ordinals",
    "template",
    "updateStrategy",
    "revisionHistoryLimit",
    "persistentVolumeClaimRetentionPolicy",
    "minReadySeconds",
)


def is_malformed(selector: Object | None) -> bool:
    errors = Errors()
    REGISTRY.struct("LabelSelector").check(selector or {}, ROOT, errors)
    return bool(errors.found)


def _selector_and_template(obj: Object, template: Object, kind: str, errors: Errors) -> None:
    """The selector is not empty, and the pods made from the template match it. Messages name the `kind`."""
    selector, place = obj["spec"].get("selector"), at(_SPEC, "template")
    if errors.found and is_malformed(selector):
        if kind != "DaemonSet":
            errors.invalid(at(_SPEC, "selector"), selector, "invalid label selector")
            errors.discard(place)
            return
    elif selector is None or not from_label_selector(selector).matches(labels_of(template)):
        why = "`selector` does not match template `labels`"
        errors.invalid(at(place, "metadata", "labels"), labels_of(template), why)
    elif not selector.get("matchLabels") and not selector.get("matchExpressions"):
        errors.invalid(at(_SPEC, "selector"), selector, f"empty selector is invalid for {obj['kind'].lower()}")
    pod_template_spec(template, kind, place, errors)


def selector_update(new: Object, old: Object, errors: Errors) -> None:
    """A workload's selector is fixed: with another one it would lose its pods."""
    check_immutable(new["spec"].get("selector"), old["spec"].get("selector"), at(_SPEC, "selector"), errors)


def deployment(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    _selector_and_template(obj, spec["template"], "ReplicaSet", errors)
    strategy, place = spec.get("strategy") or {}, at(_SPEC, "strategy")
    rolling = strategy.get("rollingUpdate")
    if strategy.get("type") != "RollingUpdate" and rolling is not None:
        errors.discard(at(place, "rollingUpdate"))
        if strategy.get("type") == "Recreate":
            errors.forbidden(at(place, "rollingUpdate"), "may not be specified when strategy `type` is 'Recreate'")
    elif rolling is not None:
        place = at(place, "rollingUpdate", "maxUnavailable")
        if is_zero(rolling.get("maxUnavailable")) and is_zero(rolling.get("maxSurge")):
            errors.invalid(place, rolling["maxUnavailable"], "may not be 0 when `maxSurge` is 0")
        at_most_100_percent(rolling.get("maxUnavailable"), place, errors)
    deadline = spec.get("progressDeadlineSeconds")
    if deadline is not None and deadline <= spec.get("minReadySeconds", 0):
        errors.invalid(at(_SPEC, "progressDeadlineSeconds"), deadline, "must be greater than minReadySeconds")


def replica_set(obj: Object, errors: Errors) -> None:
    _selector_and_template(obj, obj["spec"]["template"], "ReplicaSet", errors)


def daemon_set(obj: Object, errors: Errors) -> None:
    _selector_and_template(obj, obj["spec"]["template"], "DaemonSet", errors)
    strategy, place = obj["spec"].get("updateStrategy") or {}, at(_SPEC, "updateStrategy", "rollingUpdate")
    rolling = strategy.get("rollingUpdate")
    if strategy.get("type") != "RollingUpdate" or rolling is None:
        errors.discard(place)
        return
    unavailable, surge = rolling.get("maxUnavailable", 1), rolling.get("maxSurge", 0)
    if is_zero(unavailable) and is_zero(surge):
        errors.required(at(place, "maxUnavailable"), "cannot be 0 when maxSurge is 0")
    elif not is_zero(unavailable) and not is_zero(surge):
        errors.invalid(at(place, "maxSurge"), surge, "may not be set when maxUnavailable is non-zero")
    at_most_100_percent(unavailable, at(place, "maxUnavailable"), errors)
    at_most_100_percent(surge, at(place, "maxSurge"), errors)


def stateful_set(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    _stateful_set_strategy(spec.get("updateStrategy") or {}, at(_SPEC, "updateStrategy"), errors)
    template = _as_pods_have_it(spec)
    errors.discard(at(_SPEC, "template"))
    REGISTRY.struct("PodTemplateSpec").check(template, at(_SPEC, "template"), errors)
    _selector_and_template(obj, template, "StatefulSet", errors)


def _as_pods_have_it(spec: Object) -> Object:
    """Returns a StatefulSet's template without the fields that its controller sets, and with a volume for each claim
    in place of one of the same name."""
    template = spec["template"]
    pod = {name: value for name, value in template["spec"].items() if name not in ("hostname", "subdomain")}
    if claims := spec.get("volumeClaimTemplates"):
        names = dict.fromkeys((claim.get("metadata") or {}).get("name", "") for claim in claims)
        own = [volume for volume in pod.get("volumes") or () if volume["name"] not in names]
        pod["volumes"] = [*({"name": name, "persistentVolumeClaim": {"claimName": name}} for name in names), *own]
    return {**template, "spec": pod}


def _stateful_set_strategy(strategy: Object, path: Path, errors: Errors) -> None:
    rolling, path = strategy.get("rollingUpdate"), at(path, "rollingUpdate")
    if rolling is None:
        return
    if strategy.get("type") != "RollingUpdate":
        errors.discard(path)
        if strategy.get("type") == "OnDelete":
            errors.invalid(path, rolling, "only allowed for updateStrategy 'RollingUpdate'")
        return
    unavailable = rolling.get("maxUnavailable")
    if unavailable is not None:
        if is_zero(unavailable):
            errors.invalid(at(path, "maxUnavailable"), unavailable, "cannot be 0")
        at_most_100_percent(unavailable, at(path, "maxUnavailable"), errors)


def stateful_set_update(new: Object, old: Object, errors: Errors) -> None:
    fixed = [{k: v for k, v in obj["spec"].items() if k not in _STATEFUL_SET_UPDATES} for obj in (new, old)]
    if fixed[0] != fixed[1]:
        words = [f"'{name}'" for name in _STATEFUL_SET_UPDATES]
        text = f"{', '.join(words[:-1])} and {words[-1]}"
        errors.forbidden(_SPEC, f"updates to statefulset spec for fields other than {text} are forbidden")


def controller_revision_update(new: Object, old: Object, errors: Errors) -> None:
    check_immutable(new.get("data"), old.get("data"), at(ROOT, "data"), errors)


def controller_revision(obj: Object, errors: Errors) -> None:
    if type(obj.get("data")) is not dict:
        errors.required(at(ROOT, "data"), "data is mandatory, and must be a JSON object")


def status_update(new: Object, old: Object, errors: Errors) -> None:
    now, before = ((obj.get("status") or {}).get("collisionCount") for obj in (new, old))
    if before is not None and (now is None or now < before):
        errors.invalid(at(ROOT, "status", "collisionCount"), now or 0, "cannot be decremented")


RULES = {
    "DeploymentStatus": replica_counts("updatedReplicas"),
    "ReplicaSetStatus": replica_counts("fullyLabeledReplicas"),
    "StatefulSetStatus": replica_counts("currentReplicas", "updatedReplicas"),
}
