"""Chooses the answers that say why a condition does not hold, for a run's explanation and for `Cluster.wait`. Pure."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import islice
from typing import Any

from capstan.history.run import AskedCondition
from capstan.why.answer import Answer, Root, Step
from capstan.why.explainer import Explainer
from cluster.api import meta, views
from cluster.api.pod_selectors import parse_pods
from cluster.base.errors import UsageError
from cluster.journal.decisions.values import subject_of

Objects = Callable[[str], Iterable[Mapping[str, Any]]]
"""Returns the objects of a kind as they were when the condition failed."""

MAX_ASKED = 100
"""Pods or nodes of one condition that are explained. One that looks well may be the one that waits."""
_WORKLOADS = ("Deployment", "StatefulSet", "DaemonSet", "Job", "ReplicaSet")
_KINDS = {kind.lower(): kind for kind in (*_WORKLOADS, "Pod")} | {"endpoints": "Service"}


def is_explained(condition: AskedCondition) -> bool:
    """Returns whether the condition is about objects that the explainer knows."""
    return condition.subject in (*_KINDS, "pods", "node", "nodes", "object", "event")


def answers_to(explainer: Explainer, condition: AskedCondition, objects: Objects, at: float | None) -> list[Answer]:
    """Returns the answers about those subjects of the condition that are not as wanted.

    If there is none, the condition may expect what no manifest asks for. The answer about the object that it names is
    then returned, which says that all is as wanted."""
    named = list(answers_about(explainer, _named(condition, objects), at))
    others = answers_about(explainer, _counted(condition, objects), at)
    return [answer for answer in (*named, *others) if is_unsettled(answer)] or named[:1]


def answers_about(explainer: Explainer, subjects: Iterable[str], at: float | None) -> Iterator[Answer]:
    """Yields an answer for each of the subjects about which reasons are recorded."""
    for subject in islice(subjects, MAX_ASKED):
        try:
            answer = explainer.explain(subject, at=at)
        except UsageError:
            continue  # a condition may name an object that never came to exist
        if answer.origin != "no reasons":
            yield answer


def is_unsettled(answer: Answer) -> bool:
    """Returns whether the subject lacks something, or a component waits before its next step with it."""
    return bool(answer.differences) or any(_is_own_wait(answer, step) for step in answer.steps[-1:])


def with_new_roots(answers: Iterable[Answer]) -> list[Answer]:
    """Leaves out each answer whose roots earlier ones have named, as a pod's are named by its Deployment's."""
    found: list[Answer] = []
    named: set[Root] = set()
    for answer in answers:
        is_repeated = bool(answer.roots) and named.issuperset(answer.roots)
        if not is_repeated and answer not in found:
            found.append(answer)
            named.update(answer.roots)
    return found


def waits_of_pods(answers: Iterable[Answer]) -> list[Step]:
    """Returns what the pods among the subjects wait for, which a headline leaves out since it names the root.

    Of the pods that wait alike for the same roots, the first stands for all."""
    found: dict[tuple[str, tuple[Root, ...]], Step] = {}
    for answer in answers:
        if not answer.subject.startswith("Pod/"):
            continue
        latest = {step.rule: step for step in answer.steps if _is_own_wait(answer, step)}
        for rule, step in latest.items():
            found.setdefault((rule, answer.roots), step)
    return list(found.values())


def as_sentence(step: Step) -> str:
    return f"{step.host} {step.text.rstrip('.')}."


def _is_own_wait(answer: Answer, step: Step) -> bool:
    return step.waits and step.subject == answer.subject


def _named(condition: AskedCondition, objects: Objects) -> Iterator[str]:
    """Yields the object that a condition names. For one on pods these are the workloads that make such pods."""
    name = condition.name
    if kind := _KINDS.get(condition.subject):
        yield f"{kind}/{name}" if "/" in name else f"{kind}/default/{name}"
    elif condition.subject == "object":
        yield name  # it begins with the kind
    elif condition.subject == "event" and condition.where:
        yield condition.where
    elif condition.subject == "node" and not _is_role(name):
        yield f"Node/{name}"
    elif condition.subject == "pods" and name:
        yield from _workloads(name, objects)


def _workloads(labels: str, objects: Objects) -> Iterator[str]:
    """The templates tell, because a workload may have failed to create any pod."""
    selector = parse_pods(labels, "default")
    for kind in _WORKLOADS:
        for workload in objects(kind):
            if kind == "ReplicaSet" and meta.controller_of(workload):
                continue  # its Deployment stands for it
            template = (workload.get("spec") or {}).get("template") or {}
            if selector.selects(meta.namespace_of(workload), meta.labels_of(template)):
                yield subject_of(kind, workload)


def _counted(condition: AskedCondition, objects: Objects) -> list[str]:
    """Returns the pods or the nodes that a condition may have looked at, those first that are not ready."""
    if condition.subject == "pods":
        selector = parse_pods(condition.name, "default" if condition.name else "")
        pods = sorted(filter(selector.matches, objects("Pod")), key=views.pod_ready)
        return [subject_of("Pod", pod) for pod in pods]
    # The record does not say which nodes a role or a target has meant.
    if condition.subject == "nodes" or (condition.subject == "node" and _is_role(condition.name)):
        return [subject_of("Node", node) for node in sorted(objects("Node"), key=views.node_ready)]
    return []


def _is_role(name: str) -> bool:
    return ":" in name
