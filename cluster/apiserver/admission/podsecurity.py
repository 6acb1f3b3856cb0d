"""PodSecurity: the levels of the Pod Security Standards that a namespace's labels enforce, audit or warn about.

The checks are in `pod_security_checks.py`. Source: Kubernetes, staging/src/k8s.io/pod-security-admission.
"""

import re
from collections.abc import Mapping
from typing import NamedTuple

from cluster.api.meta import Object, labels_of, name_of
from cluster.api.pod_templates import TEMPLATES
from cluster.api.validation.field_errors import FieldError
from cluster.api.validation.validate import invalid_error
from cluster.apiserver.admission import pod_security_checks
from cluster.apiserver.admission.review import CREATE, UPDATE, Plugin, Review, Sources

PREFIX = "pod-security.kubernetes.io/"
MODES = ("enforce", "audit", "warn")
LEVELS = ("privileged", "baseline", "restricted")
_VERSION = re.compile(r"latest|v1\.\d+")
MAX_PODS_TO_CHECK = 3000
"""In a namespace whose level is raised (Kubernetes: namespaceMaxPodsToCheck)."""


class LevelVersion(NamedTuple):
    level: str = "privileged"
    version: str = "latest"

    def __str__(self) -> str:
        return f"{self.level}:{self.version}"


def policy_of(namespace: Object | None, mode: str) -> LevelVersion:
    """An unknown level counts as restricted, an unknown version as latest (Kubernetes: PolicyToEvaluate)."""
    labels = labels_of(namespace or {})
    level = labels.get(PREFIX + mode)
    if level is None and mode == "warn" and labels.get(PREFIX + "enforce") in LEVELS:
        level, enforced = policy_of(namespace, "enforce")  # so that a Deployment warns of pods that will be refused
        labels = {f"{PREFIX}warn-version": enforced, **labels}
    if level is None:
        return LevelVersion()
    version = labels.get(f"{PREFIX}{mode}-version", "latest")
    return LevelVersion(
        level if level in LEVELS else "restricted", version if _VERSION.fullmatch(version) else "latest"
    )


def violations(pod: Object, policy: LevelVersion) -> str:
    """ "" for none: 'privileged (container "a" must not set ...), host namespaces (hostPID=true)'."""
    if policy.level == "privileged":
        return ""
    spec = pod.get("spec")
    meta = pod.get("metadata")
    found = pod_security_checks.evaluate(
        meta if type(meta) is dict else {}, spec if type(spec) is dict else {}, policy.level
    )
    return ", ".join(found)


def check(review: Review, sources: Sources) -> None:
    namespace = sources.find("Namespace", review.namespace)
    if namespace is None or not any(label.startswith(PREFIX) for label in labels_of(namespace)):
        return
    is_pod = review.kind.kind == "Pod"
    pod = review.current
    if review.operation == UPDATE and is_pod and not _affects_policy(pod, review.old or {}):
        return
    for step in () if is_pod else TEMPLATES[review.kind.kind]:
        inner = pod.get(step)
        if type(inner) is not dict:
            return
        pod = inner
    seen: dict[LevelVersion, str] = {}

    def found(mode: str) -> tuple[LevelVersion, str]:
        policy = policy_of(namespace, mode)
        if policy not in seen:
            seen[policy] = violations(pod, policy)
        return policy, seen[policy]

    if is_pod:
        policy, wrong = found("enforce")
        review.annotations[PREFIX + "enforce-policy"] = str(policy)
    else:
        wrong = ""
    audit, text = found("audit")
    if text:
        review.annotations[PREFIX + "audit-violations"] = f'would violate PodSecurity "{audit}": {text}'
    if wrong:
        text = f'violates PodSecurity "{policy}": {wrong}'
        raise review.forbidden(text, field="spec", rule=f"Namespace/{review.namespace}")
    warn, text = found("warn")
    if text:
        review.warn(f'would violate PodSecurity "{warn}": {text}')


def _affects_policy(new: Object, old: Object) -> bool:
    """Of a pod, images and ephemeral containers can change; every other field that the checks read cannot."""
    spec, had = new.get("spec") or {}, old.get("spec") or {}
    return any(spec.get(f) != had.get(f) for f in ("containers", "initContainers", "ephemeralContainers"))


# ── namespaces ───────────────────────────────────────────────────────────────────────────────────────────────


def check_namespace(review: Review, sources: Sources) -> None:
    """Refuse labels with unknown values; warn about existing pods that violate a new level."""
    errors = list(_label_errors(labels_of(review.current)))
    old_errors = list(_label_errors(labels_of(review.old or {})))
    if errors and not old_errors:
        raise invalid_error(review.kind, review.name, errors)
    if review.operation != UPDATE:
        return
    new, had = policy_of(review.current, "enforce"), policy_of(review.old, "enforce")
    if new == had or LEVELS.index(new.level) <= LEVELS.index(had.level) and new.version == had.version:
        return
    pods = list(sources.in_namespace("Pod", review.name))[:MAX_PODS_TO_CHECK]
    by_text: dict[str, list[str]] = {}
    for pod in pods:
        if text := violations(pod, new):
            by_text.setdefault(text, []).append(name_of(pod))
    if not by_text:
        return
    review.warn(f'existing pods in namespace "{review.name}" violate the new PodSecurity enforce level "{new}"')
    for text, names in by_text.items():
        more = len(names) - 1
        others = "" if not more else f" (and {more} other pod{'s' if more > 1 else ''})"
        review.warn(f"{min(names)}{others}: {text}")


def _label_errors(labels: Mapping[str, str]) -> list[FieldError]:
    found = []
    for mode in MODES:
        level, version = labels.get(PREFIX + mode), labels.get(f"{PREFIX}{mode}-version")
        if level is not None and level not in LEVELS:
            found.append(_wrong(PREFIX + mode, level, f"must be one of {', '.join(LEVELS)}"))
        if version is not None and not _VERSION.fullmatch(version):
            found.append(_wrong(f"{PREFIX}{mode}-version", version, 'must be "latest" or "v1.x"'))
    return found


def _wrong(label: str, value: str, why: str) -> FieldError:
    return FieldError(f"metadata.labels[{label}]", "FieldValueInvalid", f'Invalid value: "{value}": {why}')


_KINDS = ("Pod", *TEMPLATES)
PLUGIN = Plugin(
    "PodSecurity", {CREATE: _KINDS, UPDATE: _KINDS}, validate=check, subresources=("", "ephemeralcontainers")
)
NAMESPACES = Plugin("PodSecurity", {CREATE: ("Namespace",), UPDATE: ("Namespace",)}, validate=check_namespace)
