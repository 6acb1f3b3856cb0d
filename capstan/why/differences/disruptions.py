"""Why an eviction is refused: what a budget allows, and which pods keep a node from being drained."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice

from capstan.why.causes import MAX_ALIKE
from capstan.why.chain import Link, Part
from capstan.why.differences.inquiry import Comparison, Inquiry
from capstan.why.differences.manifest import Place, missing, place_of, root_at
from capstan.why.differences.stale_taints import awaiting_removal
from capstan.why.differences.waits import named_or_stand_in
from capstan.why.indexes.changes import Write, kind_of
from capstan.why.indexes.objects import Object, subject
from capstan.why.states.objects import object_state
from capstan.why.words import title
from cluster.api import meta, views
from cluster.api.policy import disruption
from cluster.base.wording import counted, listed
from cluster.config.node_hosts import CONTROL_PLANE_ROLE, kubelet_of

_REFUSED = "eviction-refused"
_WORKLOADS = ("Deployment", "StatefulSet", "ReplicaSet", "ReplicationController", "DaemonSet")
_RETRIED_WITHIN = 30.0
"""Seconds for which a refusal counts without a cordon, which would show that a drain goes on."""


def refused_eviction(inquiry: Inquiry, pod: Object) -> list[Part]:
    causes = inquiry.causes
    refusal = causes.indexes.decisions.last(subject(pod), inquiry.at, _REFUSED)
    if refusal is None or meta.deleting(pod):
        return []
    node = inquiry.objects.get("Node", "", views.pod_node(pod)) or {}
    if not views.node_unschedulable(node) and inquiry.at > refusal.time + _RETRIED_WITHIN:
        return []
    facts, link = refusal.decision.facts, causes.decided(refusal)
    budgets = [named_or_stand_in(inquiry, name) for name in facts["budgets"]]
    link = replace(link, step=replace(link.step, waits=True))
    if len(budgets) > 1:
        text = f"{listed([title(name) for name in facts['budgets']])} all select it, and an eviction allows only one"
        root = root_at(inquiry, Place(budgets[-1]), "spec.selector", text, facts["budgets"][0])
        return [Part("its eviction", "a refusal", [link], root, is_certain=True)]
    status = budgets[0].get("status") or {"desiredHealthy": facts["needs"], "expectedPods": facts["expected"]}
    if status.get("disruptionsAllowed"):
        return []
    return _exhausted(inquiry, budgets[0], status, facts["field"], [pod], [link])


def _exhausted(
    inquiry: Inquiry, budget: Object, status: Object, field: str, pods: Sequence[Object], links: Sequence[Link]
) -> list[Part]:
    """The budget is the root if it would allow nothing even with all its pods ready."""
    needs, expected = status.get("desiredHealthy") or 0, status.get("expectedPods") or 0
    wants, has = "an eviction", "none that is allowed"
    if manager := inquiry.without_manager(f"count the pods of {Place(budget)}", budget):
        return [Part(wants, has, [*manager, *links])]
    owners = {subject(owner): owner for owner in (place_of(inquiry, pod).owner for pod in pods)}
    if needs < expected:
        parts = inquiry.parts_of(list(owners.values())[:MAX_ALIKE])
        return [replace(part, links=[*part.links, *links]) for part in parts] or [Part(wants, has, links)]
    text = f"{Place(budget)} needs {counted(needs, 'healthy pod')} of {expected}, and so never allows an eviction"
    root = root_at(inquiry, Place(budget), f"spec.{field}", text)
    histories = (inquiry.causes.indexes.changes.named(owner, inquiry.at) for owner in list(owners)[:MAX_ALIKE])
    scalings = inquiry.causes.written(*(history.last(inquiry.at, "spec") for history in histories if history))
    return [Part(wants, has, links, root, is_certain=True, context=scalings)]


def compare_budget(inquiry: Inquiry, budget: Object) -> Comparison:
    status, place = budget.get("status") or {}, Place(budget)
    pods = [
        pod for pod in inquiry.objects.list("Pod", meta.namespace_of(budget)) if disruption.matches_pod(budget, pod)
    ]
    if not pods:
        return Comparison(f"{place} protects nothing", _without_pods(inquiry, budget))
    if allowed := status.get("disruptionsAllowed"):
        return Comparison(f"{place} allows {counted(allowed, 'eviction')}")
    refusals = (inquiry.causes.indexes.decisions.last(subject(pod), inquiry.at, _REFUSED) for pod in pods)
    links = [inquiry.causes.decided(refusal) for refusal in refusals if refusal is not None][:MAX_ALIKE]
    field = disruption.limiting_field(budget)
    return Comparison(f"{place} allows no eviction", _exhausted(inquiry, budget, status, field, pods, links))


def _without_pods(inquiry: Inquiry, budget: Object) -> list[Part]:
    """The selector is the root only if it matches the template of no workload, not even of one that was deleted."""
    wants, has = "pods to protect", "none"
    if workloads := _protected(inquiry, budget):
        scaled = f"{Place(workloads[0])} is scaled to 0"
        idle = Part(wants, has, (), root_at(inquiry, Place(workloads[0]), "spec.replicas", scaled))
        return inquiry.parts_of(workloads) or [idle if workloads[0]["spec"].get("replicas") == 0 else Part(wants, has)]
    for removal in islice(_removed_workloads(inquiry), MAX_ALIKE):
        before = inquiry.earlier(removal.time)
        if before and removal.change.subject in map(subject, _protected(before, budget)):
            return [missing(inquiry, Place(budget), "spec.selector", removal.change.subject, has)]
    return [Part(wants, has, (), root_at(inquiry, Place(budget), "spec.selector", "its selector matches no pod"))]


def _removed_workloads(inquiry: Inquiry) -> Iterator[Write]:
    """Yields the removals of workloads that had no owner, the latest first."""
    for write in reversed(inquiry.causes.indexes.changes.writes):
        is_own_workload = kind_of(write.change.subject) in _WORKLOADS and not write.change.owner
        if is_own_workload and write.time <= inquiry.at and write.touches(("removed",)):
            yield write


def _protected(inquiry: Inquiry, budget: Object) -> list[Object]:
    """Returns the workloads whose pods the budget would select."""
    namespace, found = meta.namespace_of(budget), []
    for workload in (each for kind in _WORKLOADS for each in inquiry.objects.list(kind, namespace)):
        pod = {"metadata": {**(workload["spec"]["template"].get("metadata") or {}), "namespace": namespace}}
        if meta.controller_of(workload) is None and disruption.matches_pod(budget, pod):
            found.append(workload)
    return found


def refusals_of(inquiry: Inquiry, budget: str) -> list[Part]:
    """Returns what a budget has refused, for a record that does not have the budget itself."""
    refusals = (noted.decision for noted in inquiry.causes.indexes.decisions.all if noted.decision.rule == _REFUSED)
    pods = dict.fromkeys(decision.subject for decision in refusals if budget in decision.facts["budgets"])
    return [part for pod in filter(None, map(inquiry.objects.named, pods)) for part in refused_eviction(inquiry, pod)]


def _only_stale_taints(inquiry: Inquiry, node: Object) -> list[Link]:
    """Returns why no manager opens a node that nothing else keeps closed. A master always has its role's taint."""
    keys = dict.fromkeys(taint["key"] for taint in views.taints(node) if taint["key"] != CONTROL_PLANE_ROLE)
    waits = [awaiting_removal(inquiry, node, key) for key in keys]
    is_sound = views.node_ready(node) and not views.node_unschedulable(node)
    if not is_sound or not all(waits) or inquiry.causes.blocked(kubelet_of(meta.name_of(node)), inquiry.at):
        return []
    return waits[0] if waits else []


def compare_node(inquiry: Inquiry, node: Object) -> Comparison:
    state, name = object_state(inquiry.causes, subject(node), inquiry.at), meta.name_of(node)
    if stale := _only_stale_taints(inquiry, node):
        return Comparison(state.text, [Part("to take new pods", "a taint whose reason is over", stale)])
    if not views.node_unschedulable(node) or not views.node_ready(node):
        return Comparison(state.text)
    pods = [pod for pod in inquiry.objects.list("Pod") if views.pod_node(pod) == name]
    staying = {meta.name_of(pod): parts for pod in pods if (parts := refused_eviction(inquiry, pod))}
    stopping = [pod for pod in pods if meta.deleting(pod)][:MAX_ALIKE]
    staying |= {meta.name_of(pod): parts for pod in stopping if (parts := inquiry.parts_of([pod]))}
    if not staying:
        return Comparison(state.text)
    text = f"{name} is not drained, and keeps {listed(list(staying))}"
    return Comparison(text, [part for parts in staying.values() for part in parts])
