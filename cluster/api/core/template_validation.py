"""Validates ReplicationControllers and PodTemplates."""

from cluster.api.core.pod_validation import check_template, pod_template_spec
from cluster.api.meta import Object, labels_of
from cluster.api.validation.field_errors import ROOT, Errors, at

_SPEC = at(ROOT, "spec")


def replication_controller(obj: Object, errors: Errors) -> None:
    spec, place = obj["spec"], at(_SPEC, "template")
    selector, template = spec.get("selector") or {}, spec.get("template")
    if not selector:
        errors.required(at(_SPEC, "selector"))
    if template is None:
        errors.required(place)
        return
    labels = labels_of(template)
    if selector and not selector.items() <= labels.items():
        errors.invalid(at(place, "metadata", "labels"), labels, "`selector` does not match template `labels`")
    pod_template_spec(template, "ReplicationController", place, errors)


def pod_template(obj: Object, errors: Errors) -> None:
    check_template(obj.get("template") or {}, at(ROOT, "template"), errors)
