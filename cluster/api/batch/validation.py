"""Validation of Jobs and CronJobs (Kubernetes: pkg/apis/batch/validation)."""

import re

from cluster.api.apps.validation import is_malformed
from cluster.api.batch import cron
from cluster.api.batch.status_rules import has_condition, parse_indexes
from cluster.api.core.pod_formats import prefixed_path
from cluster.api.core.pod_validation import check_template as pod_template
from cluster.api.meta import Object, labels_of, name_of, uid_of
from cluster.api.selectors import from_label_selector
from cluster.api.validation import formats
from cluster.api.validation.field_errors import ROOT, Errors, MapKey, Path, at
from cluster.api.validation.field_validation import IMMUTABLE

_SPEC = at(ROOT, "spec")
MAX_PARALLELISM = 100_000
"""Of an Indexed Job, so that the list of finished numbers in its status stays short."""
MAX_CRON_JOB_NAME = 52
"""Characters: the names of its Jobs have 11 more."""
UID, NAME = "controller-uid", "job-name"
PREFIX = "batch.kubernetes.io/"
_MANY_COMPLETIONS, _LIMIT_WITH_MANY = 100_000, 10_000
_SCHEDULING = ("nodeSelector", "tolerations", "schedulingGates")
_ZONE = re.compile(r"[A-Za-z0-9._+-]{1,14}(/[A-Za-z0-9._+-]{1,14})*")


def expected_labels(name: str, uid: str) -> dict[str, str]:
    """The labels that the server gives to the pods of a Job, for which its selector looks."""
    return {prefix + key: value for prefix in ("", PREFIX) for key, value in ((UID, uid), (NAME, name))}


def job(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    selector = spec.get("selector")
    labels = labels_of(spec["template"])
    is_usable = selector is not None and not (errors.found and is_malformed(selector))
    if selector is not None and not spec.get("manualSelector"):
        _generated(obj, labels, is_usable, errors)
    if labels_of(obj) == labels == expected_labels(name_of(obj), uid_of(obj)):
        errors.discard(at(ROOT, "metadata", "labels"))  # they are a copy of the template's, which are reported
    job_spec(spec, _SPEC, errors)
    if selector is None:
        errors.required(at(_SPEC, "selector"))
    if selector is None or (is_usable and not from_label_selector(selector).matches(labels)):
        why = "`selector` does not match template `labels`"
        errors.invalid(at(_SPEC, "template", "metadata", "labels"), labels, why)
    if spec.get("completionMode") == "Indexed" and spec.get("completions", 0) > 0:
        longest = f"{name_of(obj)}-{spec['completions'] - 1}"
        if formats.dns_label(longest):
            errors.invalid(
                at(ROOT, "metadata", "name"),
                name_of(obj),
                f"will not able to create pod with invalid DNS label: {longest}",
            )


def _generated(obj: Object, labels: dict[str, str], is_usable: bool, errors: Errors) -> None:
    """Without `manualSelector`, the labels and the selector must be those that the server generated."""
    expected = expected_labels(name_of(obj), uid_of(obj))
    for key, value in expected.items():
        place = (at(_SPEC, "template", "metadata", "labels"), MapKey(key))
        if key not in labels:
            errors.required(place, f"must be '{value}'")
        elif labels[key] != value:
            errors.invalid(place, labels[key], f"must be '{value}'")
    if is_usable and not from_label_selector(obj["spec"]["selector"]).matches(expected):
        errors.invalid(at(_SPEC, "selector"), obj["spec"]["selector"], "`selector` not auto-generated")


def job_spec(spec: Object, path: Path, errors: Errors) -> None:
    """The spec of a Job, or of a CronJob's template, which has no selector yet."""
    if spec.get("maxFailedIndexes") is not None and spec.get("backoffLimitPerIndex") is None:
        errors.required(at(path, "backoffLimitPerIndex"), "when maxFailedIndexes is specified")
    if spec.get("completionMode") == "Indexed":
        _indexed(spec, path, errors)
    else:
        errors.discard(at(path, "successPolicy"))
        is_known = spec.get("completionMode", "NonIndexed") == "NonIndexed"
        for name in ("backoffLimitPerIndex", "maxFailedIndexes", "successPolicy") if is_known else ("successPolicy",):
            if spec.get(name) is not None:
                errors.invalid(at(path, name), spec[name], "requires indexed completion mode")
    managed = spec.get("managedBy")
    if managed is not None:
        if not managed:
            errors.required(at(path, "managedBy"))
        elif wrong := prefixed_path(managed):
            errors.invalid(at(path, "managedBy"), managed, wrong)
        if len(managed) > 63:
            errors.too_long(at(path, "managedBy"), "may not be more than 63 bytes")
    if spec.get("podFailurePolicy") is not None:
        _failure_policy(spec, at(path, "podFailurePolicy", "rules"), errors)
        if spec.get("podReplacementPolicy", "Failed") != "Failed":
            errors.unsupported(at(path, "podReplacementPolicy"), spec["podReplacementPolicy"], ["Failed"])
    _template(spec, at(path, "template"), errors)


def _indexed(spec: Object, path: Path, errors: Errors) -> None:
    completions, most = spec.get("completions"), spec.get("maxFailedIndexes")
    if completions is None:
        errors.required(at(path, "completions"), "when completion mode is Indexed")
    if spec.get("parallelism", 0) > MAX_PARALLELISM:
        text = f"must be less than or equal to {MAX_PARALLELISM} when completion mode is Indexed"
        errors.invalid(at(path, "parallelism"), spec["parallelism"], text)
    if completions is not None and most is not None and most > completions:
        errors.invalid(at(path, "maxFailedIndexes"), most, "must be less than or equal to completions")
    if most is not None and most > MAX_PARALLELISM:
        errors.invalid(at(path, "maxFailedIndexes"), most, f"must be less than or equal to {MAX_PARALLELISM}")
    if (completions or 0) > _MANY_COMPLETIONS and "backoffLimitPerIndex" in spec:
        when = f"when completions is above {_MANY_COMPLETIONS} and backoffLimitPerIndex is set"
        if most is None:
            errors.required(at(path, "maxFailedIndexes"), f"must be specified {when}")
        for name in ("parallelism", "maxFailedIndexes"):
            if spec.get(name, 0) > _LIMIT_WITH_MANY:
                errors.invalid(at(path, name), spec[name], f"must be less than or equal to {_LIMIT_WITH_MANY} {when}")
    for index, rule in enumerate(
        spec["successPolicy"]["rules"] if "successPolicy" in spec and completions is not None else ()
    ):
        _success_rule(rule, spec["completions"], at(path, "successPolicy", "rules", index), errors)


def _success_rule(rule: Object, completions: int, path: Path, errors: Errors) -> None:
    text, count, most = rule.get("succeededIndexes"), rule.get("succeededCount"), completions
    if text is None and count is None:
        errors.required(path, "at least one of succeededCount or succeededIndexes must be specified")
    if text is not None:
        try:
            most = sum(len(each) for each in parse_indexes(text, completions))
        except ValueError as error:
            errors.invalid(at(path, "succeededIndexes"), text, f"error parsing succeededIndexes: {error}")
            most = 0
    if count is not None and count > most:
        why = f"must be less than or equal to {most}, the number of indexes that can succeed"
        errors.invalid(at(path, "succeededCount"), count, why)


def _template(spec: Object, path: Path, errors: Errors) -> None:
    """The template must describe pods that end."""
    pod_template(spec["template"], path, errors)
    policy = (spec["template"].get("spec") or {}).get("restartPolicy", "Always")
    place = at(path, "spec", "restartPolicy")
    if policy == "Always":
        errors.required(place, 'valid values: "OnFailure", "Never"')
    elif spec.get("podFailurePolicy") is not None and policy == "OnFailure":
        errors.invalid(place, policy, 'only "Never" is supported when podFailurePolicy is specified')


def _failure_policy(spec: Object, path: Path, errors: Errors) -> None:
    pod = spec["template"].get("spec") or {}
    names = [c["name"] for which in ("containers", "initContainers") for c in pod.get(which) or ()]
    for index, rule in enumerate(spec["podFailurePolicy"].get("rules") or ()):
        place = at(path, index)
        codes, conditions = rule.get("onExitCodes"), rule.get("onPodConditions")
        if rule["action"] == "FailIndex" and spec.get("backoffLimitPerIndex") is None:
            errors.invalid(at(place, "action"), "FailIndex", "requires the backoffLimitPerIndex to be set")
        if codes is not None and conditions:
            errors.invalid(place, rule, "specifying both OnExitCodes and OnPodConditions is not supported")
        if codes is None and not conditions:
            errors.invalid(place, rule, "specifying one of OnExitCodes and OnPodConditions is required")
        if codes is not None:
            _exit_codes(codes, names, at(place, "onExitCodes"), errors)


def _exit_codes(codes: Object, names: list[str], path: Path, errors: Errors) -> None:
    container, values = codes.get("containerName"), codes.get("values") or []
    if container is not None and container not in names:
        text = "must be one of the container or initContainer names in the pod template"
        errors.invalid(at(path, "containerName"), container, text)
    if not values:
        errors.invalid(at(path, "values"), values, "at least one value is required")
    for index, value in enumerate(values):
        if codes["operator"] == "In" and value == 0:
            errors.invalid(at(path, "values", index), value, "must not be 0 for the In operator")
    if values != sorted(values):
        errors.invalid(at(path, "values"), values, "must be ordered")


def job_update(new: Object, old: Object, errors: Errors) -> None:
    spec, was = new["spec"], old["spec"]
    for name in (
        "selector",
        "completionMode",
        "podFailurePolicy",
        "backoffLimitPerIndex",
        "managedBy",
        "successPolicy",
    ):
        if spec.get(name) != was.get(name):
            errors.invalid(at(_SPEC, name), spec.get(name), IMMUTABLE)
    completions = spec.get("completions")
    if spec.get("completionMode") != "Indexed":
        if completions != was.get("completions"):
            errors.invalid(at(_SPEC, "completions"), completions, IMMUTABLE)
    elif completions not in (None, was.get("completions"), spec.get("parallelism")):
        errors.invalid(at(_SPEC, "completions"), completions, "can only be modified in tandem with spec.parallelism")
    status = old.get("status") or {}
    rests = was.get("suspend") and not status.get("active")
    template, before = spec["template"], was["template"]
    if rests and (not status.get("startTime") or has_condition(status, "Suspended")):
        template, before = _fixed(template), _fixed(before)
    if template != before:
        errors.invalid(at(_SPEC, "template"), spec["template"], IMMUTABLE)


def _fixed(template: Object) -> Object:
    """Returns the part of a template that cannot change even while its Job is suspended."""
    spec = {name: value for name, value in template["spec"].items() if name not in _SCHEDULING}
    spec["affinity"] = {name: value for name, value in spec.get("affinity", {}).items() if name != "nodeAffinity"}
    for which in ("containers", "initContainers"):
        spec[which] = [{**container, "resources": None} for container in spec.get(which, ())]
    metadata = {k: v for k, v in (template.get("metadata") or {}).items() if k not in ("labels", "annotations")}
    return {"metadata": metadata, "spec": spec}


def cron_job(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    schedule, place = spec["schedule"], at(_SPEC, "schedule")
    try:
        cron.parse(schedule)
    except ValueError as error:
        if schedule and "TZ" not in schedule:
            errors.invalid(place, schedule, str(error))
    if "TZ" in schedule:
        errors.invalid(place, schedule, "cannot use TZ or CRON_TZ in schedule, use timeZone field instead")
    if (wrong := time_zone(spec.get("timeZone"))) is not None:
        errors.invalid(at(_SPEC, "timeZone"), spec["timeZone"], wrong)
    inner, place = spec["jobTemplate"]["spec"], at(_SPEC, "jobTemplate", "spec")
    job_spec(inner, place, errors)
    if "selector" in inner:
        errors.discard(at(place, "selector"))
        errors.invalid(at(place, "selector"), inner["selector"], "`selector` will be auto-generated")
    if inner.get("manualSelector"):
        errors.unsupported(at(place, "manualSelector"), True, ["nil", "false"])
    if len(name_of(obj)) > MAX_CRON_JOB_NAME:
        text = f"must be no more than {MAX_CRON_JOB_NAME} characters"
        errors.invalid(at(ROOT, "metadata", "name"), name_of(obj), text)


def time_zone(name: str | None) -> str | None:
    """Returns what is wrong with a CronJob's time zone, None if nothing."""
    if name is None:
        return None
    if not name:
        return "timeZone must be nil or non-empty string"
    if name.lower() == "local":
        return "timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones"
    if not _ZONE.fullmatch(name) or ".." in name or name[0] == "-" or cron.find_zone(name) is None:
        return f"unknown time zone {name}"
    return None
