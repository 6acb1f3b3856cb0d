"""Finds the pods and Jobs of a workload's older templates, whose mistakes its manifest may no longer have."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from capstan.why.chain import Link, derived
from capstan.why.differences.inquiry import Comparison, Inquiry
from capstan.why.differences.jobs import compare_job
from capstan.why.differences.manifest import Place, place_of, value_at
from capstan.why.differences.pods import compare_pod
from capstan.why.indexes.objects import Object, subject
from capstan.why.words import title
from cluster.api import meta, views
from cluster.api.apps.strategy import TEMPLATE_GENERATION
from cluster.controllers.deployment import rollout

_OLDER = "as_in"
"""This fact of a root's step names the pod or the Job that still has the field's older value."""


def older_pods(inquiry: Inquiry, workload: Object, pods: Sequence[Object]) -> list[Object]:
    """Returns those of the pods that their controller counts as outdated."""
    status = workload.get("status") or {}
    if workload["kind"] == "Deployment":
        sets = [dict(each) for each in inquiry.objects.controlled_by(workload, "ReplicaSet")]
        new = rollout.find_new_replica_set(dict(workload), sets)
        return [pod for pod in pods if new is None or (meta.controller_of(pod) or {}).get("uid") != meta.uid_of(new)]
    if workload["kind"] == "StatefulSet":
        return _without_label(pods, "controller-revision-hash", status.get("updateRevision"))
    is_rolling = (status.get("updatedNumberScheduled") or 0) < (status.get("currentNumberScheduled") or 0)
    if workload["kind"] == "DaemonSet" and is_rolling:
        return _without_label(pods, "pod-template-generation", meta.annotations_of(workload).get(TEMPLATE_GENERATION))
    return []


def _without_label(pods: Sequence[Object], key: str, value: str | None) -> list[Object]:
    return [pod for pod in pods if meta.labels_of(pod).get(key) != value]


def compare_pod_of_revision(inquiry: Inquiry, pod: Object) -> Comparison:
    comparison, place = compare_pod(inquiry, pod), place_of(inquiry, pod)
    if place.owner["kind"] == "CronJob" and (job := inquiry.objects.controller_of(pod)):
        return _of_copy(inquiry, job, comparison)
    if not comparison.parts or not older_pods(inquiry, place.owner, [pod]):
        return comparison
    return _of_copy(inquiry, pod, comparison)


def compare_job_of_revision(inquiry: Inquiry, job: Object) -> Comparison:
    return _of_copy(inquiry, job, compare_job(inquiry, job))


def _of_copy(inquiry: Inquiry, copy: Object, comparison: Comparison) -> Comparison:
    """`copy` is the pod or the Job that was made from a template."""
    place = place_of(inquiry, copy)
    reworded = partial(_in_older_template, inquiry, copy, place)
    parts = [replace(part, root=reworded(part.root), route=reworded(part.route)) for part in comparison.parts]
    return comparison._replace(parts=parts)


def _in_older_template(inquiry: Inquiry, copy: Object, place: Place, link: Link | None) -> Link | None:
    """Rewords a root whose field has been changed in the workload since the copy was created."""
    name = title(subject(copy))
    if link is None or link.root is None or link.root.subject != subject(place.owner):
        return link
    field = link.root.field
    if not field.startswith(place.prefix) or _OLDER in link.step.facts:
        return link
    if _agrees(value_at(place.owner, field), value_at(copy, field.removeprefix(place.prefix)), field):
        return link
    text = f"{name} still has an older template, in which {link.root.text}"
    if copy["kind"] == "Job":
        text += ", and only a new Job gets the new one"
    elif _waits_for_deletion(place.owner, copy):
        text += f", and {name} gets the new one only when you delete it"
    history = inquiry.causes.indexes.changes.named(subject(copy), inquiry.at)
    created = history.writes[0].time if history else link.step.time
    words = f"wrote {field} of {place} as {name} has it, and changed it later"
    step = replace(link.step, time=created, text=words, facts={**link.step.facts, _OLDER: subject(copy)})
    return replace(derived(step, origin="request"), root=replace(link.root, text=text))


def _agrees(of_template: Any, of_copy: Any, field: str) -> bool:
    if field.endswith("metadata.labels"):  # a controller adds labels of its own
        return bool((of_template or {}).items() <= (of_copy or {}).items())
    return bool(of_template == of_copy)


def _waits_for_deletion(workload: Object, pod: Object) -> bool:
    spec = workload["spec"]
    is_ordered = workload["kind"] == "StatefulSet" and spec.get("podManagementPolicy") != "Parallel"
    return (spec.get("updateStrategy") or {}).get("type") == "OnDelete" or (is_ordered and not views.pod_ready(pod))
