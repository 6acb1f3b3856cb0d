"""Divides a simulated application into parts that cannot affect each other, so that each gets runs of its own.

A change of one workload then leaves the runs of the other parts as they were. Their results do not move by chance, and
need not be computed again.
"""

from __future__ import annotations

import zlib
from collections.abc import Collection, Iterator
from dataclasses import replace

from cluster._kubernetes.api import views
from cluster._kubernetes.api.meta import Object, namespace_of
from cluster._survive.application import placement, stand_ins
from cluster._survive.application.model import BUDGET, CLAIM, Application, Ref
from cluster._survive.application.setup import Setup
from cluster._survive.application.staging import stage_for

_MOST_PARTS = 6
"""Each part pays for the start of a cluster in every run. If there are more, several share one."""
_ONLY_IF_USED = ("ConfigMap", "Secret", "ServiceAccount", CLAIM)


def components(application: Application) -> list[frozenset[Ref]]:
    """Returns the smallest groups of workloads and Jobs that have nothing to do with each other."""
    groups = {ref: frozenset([ref]) for ref, _ in application.templates()}
    for tied in _ties(application):
        joined = frozenset[Ref]().union(*{groups[ref] for ref in tied})
        groups.update(dict.fromkeys(joined, joined))
    return sorted(set(groups.values()), key=min)


def _ties(application: Application) -> Iterator[Collection[Ref]]:
    templates = dict(application.templates())
    if application.objects("Node"):
        yield templates
    for quota in application.objects("ResourceQuota"):
        yield [ref for ref in templates if ref.namespace == namespace_of(quota)]
    for kind in ("Service", BUDGET):
        yield from (_selected_by(application, obj) for obj in application.objects(kind))
    users: dict[object, list[Ref]] = {}
    for ref, template in templates.items():
        claims = (need for need in stand_ins.needs_of(application, ref, template["spec"]) if need.kind == CLAIM)
        for shared in (*claims, *("a port of the nodes" for _ in views.host_ports(template))):
            users.setdefault(shared, []).append(ref)
        for rule in placement.topology_rules(template["spec"]):
            if rule.get("namespaces") or "namespaceSelector" in rule:
                yield templates
            else:
                yield [ref, *application.selected_by(rule.get("labelSelector"), ref.namespace)]
    yield from users.values()


def _selected_by(application: Application, obj: Object) -> list[Ref]:
    selector = obj["spec"].get("selector")
    if obj["kind"] == "Service":
        selector = {"matchLabels": selector} if selector else None
    return application.selected_by(selector, namespace_of(obj))


def split(setup: Setup, wanted: Collection[Ref]) -> list[Setup]:
    """Returns setups in which each of the `wanted` workloads runs once, with all that it has to do with.

    Real programs call each other, so there the only part is the whole."""
    if setup.is_real:
        return [setup]
    everything = components(setup.application)
    groups = [set(group) for group in everything if not group.isdisjoint(wanted)]
    if len(groups) > _MOST_PARTS:
        groups = _merged(groups)
    if len(everything) == len(groups) == 1:
        return [setup]
    for group in everything if groups else ():
        if _may_only_block(setup, group):
            groups[0] |= group
    return [_part(setup, group) for group in groups]


def _merged(groups: list[set[Ref]]) -> list[set[Ref]]:
    """Joins the groups by their names alone, so that a new or changed one disturbs only one part."""
    merged: dict[int, set[Ref]] = {}
    for group in groups:
        merged.setdefault(zlib.crc32("/".join(min(group)).encode()) % _MOST_PARTS, set()).update(group)
    return list(merged.values())


def _may_only_block(setup: Setup, group: frozenset[Ref]) -> bool:
    """Returns whether no fault is aimed at these workloads, and a budget of theirs could still stop a drain."""
    workloads = [setup.application.workloads[ref] for ref in group if ref in setup.application.workloads]
    has_clients = any(setup.asked_services(workload.ref) for workload in workloads)
    return bool(setup.questions) and not has_clients and any(map(setup.application.budgets, workloads))


def _part(setup: Setup, owners: set[Ref]) -> Setup:
    whole = setup.application
    used = set(owners)
    for ref, template in whole.templates():
        if ref in owners:
            used.update(stand_ins.needs_of(whole, ref, template["spec"]))
    for kind in ("Service", BUDGET):
        used.update(Ref.of(obj) for obj in whole.objects(kind) if owners.intersection(_selected_by(whole, obj)))
    optional = {ref for ref, _ in whole.templates()}
    optional.update(ref for ref in whole.manifests if ref.kind in ("Service", BUDGET, *_ONLY_IF_USED))
    application = whole.without(optional - used)
    first = min(owners.intersection(whole.workloads), default=min(owners))
    name = whole.distinct_name_of(first)
    stage = stage_for(application, setup.options, f"{name}.{setup.stage.file}", setup.stage.topology)
    questions = {ref: question for ref, question in setup.questions.items() if ref in used}
    return replace(setup, application=application, stage=stage, questions=questions, part=name)
