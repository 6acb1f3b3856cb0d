"""Completes new pods, PersistentVolumes and claims before admission and defaults."""

from typing import Any

from cluster.api.core.security_rules import APP_ARMOR, profile_of
from cluster.api.meta import Object, deep_copy, dict_or_empty, list_or_empty

PV_PROTECTION, PVC_PROTECTION = "kubernetes.io/pv-protection", "kubernetes.io/pvc-protection"


def prepare_volume(obj: Object, now: str) -> None:
    obj["status"] = {"phase": "Pending", "lastPhaseTransitionTime": now}


def complete_volume(new: Object, old: Object) -> None:
    """A status that keeps the phase keeps the time of its last change too."""
    status, was = new.get("status"), old.get("status") or {}
    if status and "lastPhaseTransitionTime" in was and status.get("phase") == was.get("phase"):
        status.setdefault("lastPhaseTransitionTime", was["lastPhaseTransitionTime"])


def prepare_claim(obj: Object, now: str) -> None:
    obj["status"] = {"phase": "Pending"}


def prepare_pod(obj: Object, now: str) -> None:
    """Writes into a pod's spec what its labels and its AppArmor annotations imply."""
    spec, metadata = dict_or_empty(obj.get("spec")), obj["metadata"]
    annotations = dict_or_empty(metadata.get("annotations"))
    has_profiles = any(str(key).startswith(APP_ARMOR) for key in annotations) if annotations else False
    if not has_profiles and "affinity" not in spec and "topologySpreadConstraints" not in spec:
        return
    spec = obj["spec"] = deep_copy(spec)
    labels = dict_or_empty(metadata.get("labels"))
    for term in _terms(spec):
        _narrow_selector(dict_or_empty(term), labels)
    if has_profiles and dict_or_empty(spec.get("os")).get("name") != "windows":
        _profiles_from_annotations(spec, annotations)


def _terms(spec: Object) -> list[Any]:
    found = list(list_or_empty(spec.get("topologySpreadConstraints")))
    for which in ("podAffinity", "podAntiAffinity"):
        affinity = dict_or_empty(dict_or_empty(spec.get("affinity")).get(which))
        found += list_or_empty(affinity.get("requiredDuringSchedulingIgnoredDuringExecution"))
        preferred = list_or_empty(affinity.get("preferredDuringSchedulingIgnoredDuringExecution"))
        found += [dict_or_empty(each).get("podAffinityTerm") for each in preferred]
    return found


def _narrow_selector(term: Object, labels: Object) -> None:
    selector = term.get("labelSelector")
    more = [
        {"key": key, "operator": operator, "values": [labels[key]]}
        for name, operator in (("matchLabelKeys", "In"), ("mismatchLabelKeys", "NotIn"))
        for key in list_or_empty(term.get(name))
        if type(key) is str and key in labels
    ]
    if more and type(selector) is dict and type(had := selector.get("matchExpressions") or []) is list:
        selector["matchExpressions"] = [*had, *more]


def _profiles_from_annotations(spec: Object, annotations: Object) -> None:
    of_pod = dict_or_empty(spec.get("securityContext")).get("appArmorProfile")
    for container in (*list_or_empty(spec.get("initContainers")), *list_or_empty(spec.get("containers"))):
        profile = profile_of(str(annotations.get(f"{APP_ARMOR}{dict_or_empty(container).get('name')}")))
        if profile is None or profile == of_pod or type(container) is not dict:
            continue
        file, context = profile.get("localhostProfile", "any"), container.get("securityContext") or {}
        if file and file == file.strip() and type(context) is dict and context.get("appArmorProfile") is None:
            container["securityContext"] = {**context, "appArmorProfile": profile}
