"""Compares a HorizontalPodAutoscaler with one that can scale its target, by the conditions that it reports."""

from collections.abc import Sequence
from dataclasses import replace

from capstan.why.chain import Link, Part
from capstan.why.differences import generic
from capstan.why.differences.inquiry import Comparison, Inquiry
from capstan.why.differences.manifest import (
    Place,
    container_of,
    in_namespace,
    missing,
    root_at,
    template_of,
    value_at,
)
from capstan.why.indexes.objects import Object, subject
from capstan.why.states.objects import latest_change
from capstan.why.words import title
from cluster.api import meta

_FIRST_METRICS = 60.0
_WINDOW = "stabilizationWindowSeconds"
_BEHAVIORS = {
    "ScaleDownStabilized": (
        "scaleDown",
        _WINDOW,
        "it keeps the highest recommendation of {window}, so it shrinks later",
    ),
    "ScaleUpStabilized": ("scaleUp", _WINDOW, "it keeps the lowest recommendation of {window}, so it grows later"),
    "ScaleDownLimit": ("scaleDown", "policies", "its policies let it shrink only step by step"),
    "ScaleUpLimit": ("scaleUp", "policies", "its policies let it grow only step by step"),
}
"""Maps the reason of a condition to the direction and the field that hold the autoscaler back, and to the words."""


def compare_autoscaler(inquiry: Inquiry, autoscaler: Object) -> Comparison:
    place, reference = Place(autoscaler), autoscaler["spec"]["scaleTargetRef"]
    name = in_namespace(reference["kind"], autoscaler, reference["name"])
    target, cannot = inquiry.objects.named(name), f"{place} cannot scale {title(name)}"
    if manager := inquiry.without_manager(f"act on {place}", autoscaler):
        return Comparison(cannot, [Part("to scale", "no controller", manager)])
    if (able := meta.condition(autoscaler, "AbleToScale") or {}).get("status") == "False":
        part = generic.reported(inquiry, autoscaler, able)
        if target is None:
            part = missing(inquiry, place, "spec.scaleTargetRef", name, "no target", part.links)
        return Comparison(cannot, [part])
    if (active := meta.condition(autoscaler, "ScalingActive") or {}).get("status") == "False":
        part = generic.reported(inquiry, autoscaler, active)
        root = target and _lacking_setting(inquiry, autoscaler, target)
        if not root and (of_target := inquiry.parts_of([target])):
            return Comparison(cannot, [replace(each, links=[*each.links, *part.links]) for each in of_target])
        if not root:
            part = replace(part, links=[*_restarts_of(inquiry, autoscaler, name), *part.links])
        text = f"its metric cannot be read ({active.get('message', '')})"
        return Comparison(cannot, [replace(part, root=root or root_at(inquiry, place, "spec.metrics", text))])
    wanted = (autoscaler.get("status") or {}).get("desiredReplicas") or 0
    text, limited = f"{place} keeps {title(name)} at {wanted}", meta.condition(autoscaler, "ScalingLimited") or {}
    parts = inquiry.parts_of([target])
    if parts:
        text += ", but not all of these are ready"
    if limited.get("status") == "True" and limited.get("reason") == "TooManyReplicas":
        root = root_at(
            inquiry, place, "spec.maxReplicas", f"its maxReplicas is {wanted}, although the load asks for more"
        )
        parts.append(replace(generic.reported(inquiry, autoscaler, limited), root=root))
    return Comparison(text, [*parts, *_held_back(inquiry, autoscaler, able), *_held_back(inquiry, autoscaler, limited)])


def _restarts_of(inquiry: Inquiry, autoscaler: Object, target: str) -> Sequence[Link]:
    """Returns why the target's pods have just become ready, since such pods have no metrics of resources yet."""
    is_of_pods = all(metric.get("type") == "Resource" for metric in autoscaler["spec"].get("metrics") or ())
    changes = inquiry.causes.indexes.changes
    readinesses = (pod.last(inquiry.at, "ready") for pod in changes.descendants(target, inquiry.at))
    is_recent = any(write is not None and inquiry.at < write.time + _FIRST_METRICS for write in readinesses)
    return latest_change(inquiry.causes, target, "", inquiry.at).history if is_of_pods and is_recent else ()


def _held_back(inquiry: Inquiry, autoscaler: Object, condition: Object) -> list[Part]:
    """Returns the behavior that delays a scaling. At its minReplicas, an autoscaler has no reason to scale down."""
    if condition.get("status") != "True" or condition.get("reason") not in _BEHAVIORS:
        return []
    direction, field, words = _BEHAVIORS[condition["reason"]]
    wanted, spec = (autoscaler.get("status") or {}).get("desiredReplicas") or 0, autoscaler["spec"]
    if wanted == (spec.get("minReplicas", 1) if direction == "scaleDown" else spec["maxReplicas"]):
        return []
    path = f"spec.behavior.{direction}.{field}"
    seconds = value_at(autoscaler, path)
    window = f"the last {seconds} s" if isinstance(seconds, int) else "its stabilization window"
    root = root_at(inquiry, Place(autoscaler), path, words.format(window=window))
    return [replace(generic.reported(inquiry, autoscaler, condition), root=root)]


def _lacking_setting(inquiry: Inquiry, autoscaler: Object, target: Object) -> Link | None:
    """Returns the root in the target's manifest: it has no replicas, or no request of which a share could be taken."""
    if target["spec"].get("replicas") == 0:
        return root_at(inquiry, Place(target), "spec.replicas", f"{Place(target)} is scaled to 0, which turns it off")
    place = template_of(inquiry, target)
    containers = ((target["spec"].get("template") or {}).get("spec") or {}).get("containers") or ()
    for metric in autoscaler["spec"].get("metrics") or ():
        resource = metric.get("resource") or {}
        if (resource.get("target") or {}).get("type") != "Utilization":
            continue
        for number, container in enumerate(containers):
            amounts = container.get("resources") or {}
            if resource["name"] not in {**(amounts.get("limits") or {}), **(amounts.get("requests") or {})}:
                text = (
                    f"{container_of(place, container)} requests no {resource['name']}, so its utilization is undefined"
                )
                field = f"spec.containers[{number}].resources.requests"
                return root_at(inquiry, place, field, text, subject(autoscaler))
    return None
